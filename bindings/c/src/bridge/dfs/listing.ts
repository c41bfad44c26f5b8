import { S_IFDIR, S_IFMT, isDfsError, type DfsDirectory, type FoundEntry } from '@daos/dfs';
import { forEachLimit } from '@daos/gurt';

import type { DFS_LISTING } from '../../api/functions/dfs.js';
import type { Handlers } from '../../api/table.js';
import { DAOS_FS } from '../../api/types/daos_fs.js';
import { LIBC } from '../../api/types/wire.js';
import type { EntryFilter } from '../../wire/session.js';
import { StructView, structBytes } from '../../wire/struct.js';
import { oidBytes, wordBytes, type Anchor, type Cell } from '../../wire/values.js';
import { pageAt, setAnchorOfPart, splitAnchors } from '../daos/listing.js';
import { statBytes } from './attributes.js';
import { asDirectory, directoryOf } from './open.js';

const ENTRIES_IN_FLIGHT = 32;
const [FILTER_NAME, FILTER_NEWER, FILTER_INCLUDE_DIRECTORIES] = [2, 4, 8];
/** From the type bits of a mode to `d_type`. */
const TYPE_SHIFT = 12;

export const LISTING_HANDLERS: Handlers<typeof DFS_LISTING> = {
  async dfs_readdir(args) {
    const names = await withPage(directoryOf(args.dfs, args.obj), args, async (page) => page);
    args.dirs.write(Buffer.concat(names.map((name) => direntBytes(name))));
  },

  async dfs_readdirplus(args) {
    const directory = directoryOf(args.dfs, args.obj);
    const entries = await withPage(directory, args, (names) =>
      withEntries(directory, names, async (name, found) => {
        await using handle = directory.anyHandleOf(directory.entryPlace(name, 'readdir'), found, 'r');
        return { name, stat: await handle.statFrom(found.inode) };
      }),
    );
    args.dirs.write(Buffer.concat(entries.map(({ name, stat }) => direntBytes(name, stat.mode))));
    args.stbufs.write(Buffer.concat(entries.map(({ stat }) => statBytes(stat))));
  },

  dfs_dir_anchor_set: async ({ obj, name, anchor }) => anchor.resetTo(await asDirectory(obj.handle).anchorAt(name)),
  dfs_obj_anchor_split: (args) => splitAnchors(asDirectory(args.obj.handle).groupCount, args),
  dfs_obj_anchor_set: (args) => setAnchorOfPart(asDirectory(args.obj.handle).groupCount, args),

  dfs_pipeline_create({ predicate, flags, pipeline }) {
    const given = new StructView(DAOS_FS.structs.dfs_predicate_t, predicate.bytes);
    pipeline.set({
      name: flags & FILTER_NAME ? likePattern(given.text('dp_name')) : undefined,
      newerThanNs: flags & FILTER_NEWER ? given.bigint('dp_newer') * 1_000_000_000n : undefined,
      includesDirectories: (flags & FILTER_INCLUDE_DIRECTORIES) !== 0,
    });
  },

  dfs_pipeline_destroy: ({ pipeline }, { session }) => session.close(pipeline),

  async dfs_readdir_with_filter(args) {
    const directory = directoryOf(args.dfs, args.obj);
    const entries = await withPage(directory, args, (names) => {
      args.nr_scanned.set(names.length);
      return withEntries(directory, names, async (name, found) =>
        matches(args.pipeline, name, found) ? { name, ...found.inode } : undefined,
      );
    });
    args.dirs.write(Buffer.concat(entries.map(({ name, mode }) => direntBytes(name, mode))));
    args.oids.write(oidBytes(entries.map(({ oid }) => oid)));
    args.chunk_sizes.write(wordBytes(entries.map(({ chunkSize }) => BigInt(chunkSize))));
  },
};

/** What `use` makes of the next page of names. The anchor moves only once that has succeeded, so a retry misses no entry. */
async function withPage<T>(
  directory: DfsDirectory,
  { anchor, nr }: { anchor: Anchor; nr: Cell },
  use: (names: readonly Uint8Array[]) => Promise<readonly T[]>,
): Promise<readonly T[]> {
  if (nr.value === 0) return [];
  const { items, next } = await pageAt(anchor, nr.value, (options) => directory.readdirPage(options));
  const results = await use(items);
  anchor.moveTo(next);
  nr.set(results.length);
  return results;
}

/** What `use` makes of each entry, in the order of the names. An entry that was removed meanwhile is left out. */
async function withEntries<T>(
  directory: DfsDirectory,
  names: readonly Uint8Array[],
  use: (name: Uint8Array, found: FoundEntry) => Promise<T | undefined>,
): Promise<T[]> {
  const results: (T | undefined)[] = [];
  await forEachLimit([...names.entries()], ENTRIES_IN_FLIGHT, async ([i, name]) => {
    const found = await directory.find(name, 'readdir');
    try {
      results[i] = found && (await use(name, found));
    } catch (error) {
      // It was removed just now.
      if (!isDfsError(error, 'ESTALE')) throw error;
    }
  });
  return results.filter((result) => result !== undefined);
}

function direntBytes(name: Uint8Array, mode = 0): Buffer {
  return structBytes(LIBC.structs['struct dirent'], { d_name: name, d_type: (mode & S_IFMT) >> TYPE_SHIFT });
}

/** In SQL's LIKE, `%` stands for any text and `_` for one character. */
function likePattern(pattern: string): RegExp {
  const escaped = pattern.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  return new RegExp(`^${escaped.replace(/%+/g, '.*').replaceAll('_', '.')}$`, 's');
}

function matches(filter: EntryFilter, name: Uint8Array, { inode }: FoundEntry): boolean {
  if (filter.includesDirectories && (inode.mode & S_IFMT) === S_IFDIR) return true;
  return (
    (filter.name?.test(Buffer.from(name).toString()) ?? true) && (filter.newerThanNs === undefined || inode.ctimeNs >= filter.newerThanNs)
  );
}
