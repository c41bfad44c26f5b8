import { S_IFDIR, type DfsStat } from '@daos/dfs';

import { Opcode } from '../protocol/opcodes.js';
import { listedBytes, listedEntry, listedName, openReply, type ListedName, type NodeEntry, type Validity } from '../protocol/reply.js';
import type { Request } from '../protocol/request.js';
import type { Answer, Handler } from '../protocol/session.js';
import { ErrnoError } from './errno.js';
import { Handles } from './handles.js';
import { FIRST_OFFSET, Listing, type ListedEntry, type ListedFolder } from './listing.js';
import { isRemovedName } from './removed_files.js';

/** Names whose attributes are asked for at a time. */
const AT_ONCE = 64;
const NAMES_MAX = 1024;
/** Says that the number of a file is not known; 0 would hide it. */
const INO_UNKNOWN = 0xffff_ffffn;
/** So many names of a folder are listed with number and type. That costs a request for each, several times what the name costs. */
export const IDENTIFIED_MAX = 4096n;

/** Number and type of a file. */
export type Identity = Pick<ListedName, 'ino' | 'mode'>;
const UNKNOWN: Identity = { ino: INO_UNKNOWN, mode: 0 };

/** Whose folders are listed. */
export interface Lister {
  listed(node: bigint): ListedFolder;
  /** Undefined where the name has to do without attributes. The kernel refers to what is found once more. */
  lookup(node: bigint, name: Buffer): Promise<NodeEntry | undefined>;
  /** Undefined: that is not known. */
  identify?(node: bigint, name: Buffer): Promise<Identity | undefined>;
  /** Numbers of the folder and of the one above it. */
  dotsOf?(node: bigint): readonly [bigint, bigint];
  validityOf(stat: DfsStat): Validity;
  forget?(node: bigint): void;
}

/** Requests that list folders. */
export class FolderRequests {
  private readonly listings = new Handles<Listing>();

  constructor(private readonly lister: Lister) {}

  handlers(): [number, Handler][] {
    return [
      [Opcode.OPENDIR, (request) => this.open(request)],
      [Opcode.READDIR, (request) => this.read(request, false)],
      [Opcode.READDIRPLUS, (request) => this.read(request, true)],
      [Opcode.RELEASEDIR, (request) => void this.listings.take(request.u64())],
      [Opcode.FSYNCDIR, () => undefined],
    ];
  }

  private open(request: Request): Answer {
    const handle = this.listings.add(this.newListing(request.node));
    request.undo = () => void this.listings.take(handle);
    return openReply(handle, 0);
  }

  private newListing(node: bigint): Listing {
    return new Listing(this.lister.listed(node), (name) => !isRemovedName(name));
  }

  private async read(request: Request, isPlus: boolean): Promise<Answer> {
    const listing = this.listings.get(request.u64());
    if (!listing) throw new ErrnoError('EBADF', 'a folder that is not open');
    const offset = request.u64();
    const room = request.u32();
    const parts: Buffer[] = offset < FIRST_OFFSET ? dots(this.lister.dotsOf?.(request.node), offset, isPlus) : [];
    let left = parts.reduce((rest, part) => rest - part.length, room);
    const entries = await listing.peek(offset, isPlus ? AT_ONCE : NAMES_MAX);
    const fitting = entries.filter(({ rawName }) => (left -= listedBytes(rawName, isPlus)) >= 0);
    if (!isPlus) return Buffer.concat([...parts, ...(await this.plain(request.node, fitting))]);
    const found = await Promise.all(fitting.map(({ rawName }) => this.lister.lookup(request.node, rawName)));
    request.undo = () => found.forEach((entry) => entry && this.lister.forget?.(entry.node));
    return Buffer.concat([...parts, ...fitting.map((entry, i) => this.plus(entry, found[i]))]);
  }

  /** An entry that cannot be read keeps its name, by which it can be removed. */
  private async plain(node: bigint, entries: readonly ListedEntry[]): Promise<Buffer[]> {
    const early = entries.filter(({ next }) => next <= FIRST_OFFSET + IDENTIFIED_MAX);
    const found = await Promise.all(early.map(async ({ rawName }) => this.lister.identify?.(node, rawName)));
    return entries.map(({ rawName, next }, i) => {
      const { ino, mode } = found[i] ?? UNKNOWN;
      return listedName({ ino, offset: next, mode, name: rawName });
    });
  }

  /** An entry that is gone by now keeps its name: the next look will tell. */
  private plus({ rawName, next }: ListedEntry, entry: NodeEntry | undefined): Buffer {
    const listed = { ino: entry?.ino ?? INO_UNKNOWN, offset: next, mode: entry?.stat.mode ?? 0, name: rawName };
    return listedEntry(listed, entry, entry ? this.lister.validityOf(entry.stat) : { nameMs: 0, attributesMs: 0 });
  }
}

/** `.` and `..`, which no container stores. */
function dots(numbers: readonly bigint[] | undefined, offset: bigint, isPlus: boolean): Buffer[] {
  return ['.', '..']
    .map((name, i) => ({ ino: numbers?.[i] ?? INO_UNKNOWN, offset: BigInt(i) + 1n, mode: S_IFDIR, name: Buffer.from(name) }))
    .filter((dot) => dot.offset > offset)
    .map((dot) => (isPlus ? listedEntry(dot, undefined, { nameMs: 0, attributesMs: 0 }) : listedName(dot)));
}
