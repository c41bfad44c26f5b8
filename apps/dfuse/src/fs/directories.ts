import { S_IFDIR } from '@daos/dfs';
import type { NodeId, Vfs } from '@daos/dfs/vfs';

import { Opcode } from '../protocol/opcodes.js';
import { listedBytes, listedEntry, listedName, openReply, type ListedName, type NodeEntry, type Validity } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { ErrnoError } from './errno.js';
import { Handles } from './handles.js';
import { FIRST_OFFSET, Listing, type DirectoryName } from './listing.js';
import type { Mounted } from './mounted.js';

const NAMES_MAX = 1024;
/** Says that the number of a file is not known; 0 would hide it. */
export const INO_UNKNOWN = 0xffff_ffffn;
const NOT_VALID: Validity = { nameMs: 0, attributesMs: 0 };
const DOT = 0x2e;

/** Mounts of earlier releases keep their unlinked open files under such names, which no listing shows. */
export function isLegacyOrphan(name: Buffer): boolean {
  return name[0] === DOT && /^\.dfuse-removed-[0-9a-f]{16}-\d+$/.test(name.toString('latin1'));
}

/** A name with its attributes, to which the kernel gets a reference. Undefined: it has to do without them. `gone`: it no longer exists. */
type Found = { readonly entry: NodeEntry; readonly validity: Validity } | 'gone' | undefined;

/** Whose directories are listed. */
export interface Lister {
  list(node: bigint): AsyncIterator<readonly DirectoryName[]>;
  lookup?(node: bigint, names: readonly Buffer[]): Promise<readonly Found[]>;
  /** The inode numbers of the directory and of its parent. */
  dotsOf?(node: bigint): readonly [bigint, bigint];
  forget?(node: bigint): void;
  sync?(node: bigint): Promise<void>;
}

/** Requests that list directories. */
export class DirectoryRequests {
  private readonly listings = new Handles<Listing>();

  constructor(private readonly lister: Lister) {}

  handlers(): [number, Handler][] {
    return [
      [Opcode.OPENDIR, (request) => this.open(request)],
      [Opcode.READDIR, (request) => this.read(request, false)],
      [Opcode.READDIRPLUS, (request) => this.read(request, true)],
      [Opcode.RELEASEDIR, (request) => void this.listings.take(request.u64())],
      [Opcode.FSYNCDIR, ({ node }) => this.lister.sync?.(node).then(() => undefined)],
    ];
  }

  private open(request: Request): Answer {
    const { node } = request;
    const handle = this.listings.add(new Listing(() => this.lister.list(node)));
    request.undo = () => void this.listings.take(handle);
    return openReply(handle, 0);
  }

  private async read(request: Request, isPlus: boolean): Promise<Answer> {
    const listing = this.listings.get(request.u64());
    if (!listing) throw new ErrnoError('EBADF', 'the directory is not open');
    let offset = request.u64();
    const size = request.u32();
    const first = offset < FIRST_OFFSET ? dots(this.lister.dotsOf?.(request.node), offset, isPlus) : [];
    for (;;) {
      let left = first.reduce((rest, part) => rest - part.length, size);
      const entries = await listing.peek(offset, Math.min(NAMES_MAX, Math.ceil(left / listedBytes(Buffer.of(DOT), isPlus))));
      const fitting = entries.filter(({ name }) => (left -= listedBytes(name, isPlus)) >= 0);
      const parts = [...first, ...(isPlus ? await this.withAttributes(request, fitting) : fitting.map(listedName))];
      const last = fitting.at(-1);
      // An empty reply is the end, which it is not where only these names are gone.
      if (parts.length > 0 || !last) return Buffer.concat(parts);
      offset = last.offset;
    }
  }

  private async withAttributes(request: Request, entries: readonly (DirectoryName & ListedName)[]): Promise<Buffer[]> {
    const { lister } = this;
    const names = entries.map(({ name }) => name);
    const found = (names.length > 0 && (await lister.lookup?.(request.node, names))) || [];
    request.undo = () => found.forEach((one) => typeof one === 'object' && lister.forget?.(one.entry.node));
    return entries.flatMap((listed, i) => {
      const one = found[i];
      if (one === 'gone') return [];
      return one
        ? listedEntry({ ...listed, ino: one.entry.ino, mode: one.entry.stat.mode }, one.entry, one.validity)
        : listedEntry(listed, undefined, NOT_VALID);
    });
  }
}

/** Lists the directories of a container. */
export function listerOf(mounted: Mounted): Lister {
  const { vfs, source } = mounted;
  return {
    async *list(node) {
      for await (const page of vfs.list(mounted.id(node))) {
        const shown = page.filter(({ name }) => !isLegacyOrphan(name));
        yield shown.map(({ name, oid, mode }) => ({ name, mode, ino: oid ? mounted.ino(oid) : INO_UNKNOWN }));
      }
    },
    async lookup(node, names) {
      // The kernel would ask again for what it may not cache.
      if (source.caching.nameMs === 0) return [];
      return (await vfs.lookupMany(mounted.id(node), names)).map((found): Found => {
        if (found?.node === undefined) return found && 'gone';
        if (!found.containerLink) return { entry: mounted.nodeEntry(found), validity: found };
        // A listing opens no containers.
        vfs.forget(found.node, 1);
        return undefined;
      });
    },
    dotsOf(node) {
      const { oid, parentOid = oid } = vfs.identify(mounted.id(node));
      return [mounted.ino(oid), mounted.ino(parentOid)];
    },
    forget: (node) => source.surroundings.forget(node, 1),
    sync: (node) => vfs.syncDirectory(mounted.id(node)),
  };
}

export async function isEmptyDirectory(vfs: Vfs, id: NodeId): Promise<boolean> {
  for await (const page of vfs.list(id)) if (page.length > 0) return false;
  return true;
}

/** `.` and `..`, which no container stores. */
function dots(numbers: readonly bigint[] | undefined, offset: bigint, isPlus: boolean): Buffer[] {
  return ['.', '..']
    .map((name, i) => ({ ino: numbers?.[i] ?? INO_UNKNOWN, offset: BigInt(i) + 1n, mode: S_IFDIR, name: Buffer.from(name) }))
    .filter((dot) => dot.offset > offset)
    .map((dot) => (isPlus ? listedEntry(dot, undefined, NOT_VALID) : listedName(dot)));
}
