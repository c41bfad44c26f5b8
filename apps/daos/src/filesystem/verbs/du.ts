import { objectIdToString } from '@daos/common';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import { DfsFile } from '@daos/dfs';

import { pathBelow, resolvePlace } from '../../place.js';
import { entriesOf, entryFor, handleOf, humanSize, openFolder, shown, type Entry } from '../entries.js';
import { failPlace, forEachWord } from '../failure.js';
import { withMounts } from '../mounts.js';
import { wordsOf } from '../words.js';

const KIB = 1024n;

/** `daos filesystem du`: the bytes that are stored, or with `-b` the apparent sizes. Replicas and parity are not counted. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const usage = new Usage(context);
  let total = 0n;
  await withMounts(context, 'ro', (mounts) =>
    forEachWord(context, wordsOf(context), async (word) => {
      const place = resolvePlace(word, 'entry');
      const files = await mounts.at(place);
      const entry = await entryFor(files, place, 'entry').catch(failPlace(word));
      total += await usage.add(files.container.uuid, entry, word, 0).catch(failPlace(word));
    }),
  );
  if (context.options.total === true) usage.print(total, 'total');
  return { json: usage.json };
}

class Usage {
  readonly json: { path: string; size: bigint }[] = [];
  /** Files with several hard links count once. */
  private readonly linked = new Set<string>();

  constructor(private readonly context: VerbContext) {}

  /** The bytes of an entry and all below it; a directory is printed after its contents. */
  async add(container: string, entry: Entry, path: string, depth: number): Promise<bigint> {
    const { all, summarize, maxDepth = Number.POSITIVE_INFINITY } = this.context.options;
    this.context.signal.throwIfAborted();
    if (entry.stat.nlink > 1) {
      const key = `${container}/${objectIdToString(entry.inode.oid)}`;
      if (this.linked.has(key)) return 0n;
      this.linked.add(key);
    }
    let bytes = 0n;
    if (entry.stat.isDirectory()) {
      await using folder = openFolder(entry);
      for (const child of await entriesOf(folder)) bytes += await this.add(container, child, pathBelow(path, child.name), depth + 1);
    } else bytes = await this.sizeOf(entry);
    const isListed = depth === 0 || all === true || entry.stat.isDirectory();
    if (isListed && depth <= (summarize === true ? 0 : (maxDepth as number))) this.print(bytes, path);
    return bytes;
  }

  print(bytes: bigint, path: string): void {
    const { humanReadable, bytes: inBytes } = this.context.options;
    this.json.push({ path, size: bytes });
    const size = humanReadable === true ? humanSize(bytes) : String(inBytes === true ? bytes : (bytes + KIB - 1n) / KIB);
    this.context.io.print(`${size}\t${shown(path)}\n`);
  }

  private async sizeOf(entry: Entry): Promise<bigint> {
    const { size, content } = entry.stat;
    if (this.context.options.bytes === true) return size;
    if (content.storedBytes !== undefined) return content.storedBytes;
    await using handle = handleOf(entry, 'r');
    return handle instanceof DfsFile ? await handle.storedBytes(size) : size;
  }
}
