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
export const UNKNOWN: Identity = { ino: INO_UNKNOWN, mode: 0 };
const NOT_VALID: Validity = { nameMs: 0, attributesMs: 0 };

/** Whose folders are listed. */
export interface Lister {
  listed(node: bigint): ListedFolder;
  /** Undefined where the name has to do without attributes. The kernel refers to what is found once more. */
  lookup(node: bigint, name: Buffer): Promise<NodeEntry | undefined>;
  /** Undefined: the name is gone. */
  identify?(node: bigint, name: Buffer): Promise<Identity | undefined>;
  /** The same, where the kernel has just been told of the name. Nothing is asked. */
  justSeen?(node: bigint, name: Buffer): Identity | undefined;
  /** Numbers of the folder and of the one above it. */
  dotsOf?(node: bigint): readonly [bigint, bigint];
  validityOf(stat: DfsStat): Validity;
  forget?(node: bigint): void;
}

/** Requests that list folders. */
export class FolderRequests {
  private readonly listings = new Handles<Listing>();
  /** As long as a listing keeps the name: after each `seekdir` the kernel asks for hundreds of names again. */
  private readonly identities = new WeakMap<Buffer, Identity>();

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
    if (!listing) throw new ErrnoError('EBADF', 'the directory is not open');
    let offset = request.u64();
    const room = request.u32();
    const first = offset < FIRST_OFFSET ? dots(this.lister.dotsOf?.(request.node), offset, isPlus) : [];
    for (;;) {
      let left = first.reduce((rest, part) => rest - part.length, room);
      const entries = await listing.peek(offset, isPlus ? AT_ONCE : NAMES_MAX);
      const fitting = entries.filter(({ rawName }) => (left -= listedBytes(rawName, isPlus)) >= 0);
      const named = await (isPlus ? this.plus(request, fitting) : this.plain(request.node, fitting));
      const parts = [...first, ...named.filter((part) => part !== undefined)];
      const last = fitting.at(-1);
      // an empty answer is the end, which it is not where only these names are gone
      if (parts.length > 0 || !last) return Buffer.concat(parts);
      offset = last.next;
    }
  }

  /** Undefined for names that turn out to be gone. */
  private async plain(node: bigint, entries: readonly ListedEntry[]): Promise<(Buffer | undefined)[]> {
    const early = entries.filter(({ next }) => next <= FIRST_OFFSET + IDENTIFIED_MAX);
    const found = await Promise.all(early.map(({ rawName }) => this.identify(node, rawName)));
    return entries.map(({ rawName, next }, i) => {
      const identity = i < found.length ? found[i] : UNKNOWN;
      return identity && listedName({ ino: identity.ino, offset: next, mode: identity.mode, name: rawName });
    });
  }

  /** As `plain`, with the attributes of those that have some. */
  private plus(request: Request, entries: readonly ListedEntry[]): Promise<(Buffer | undefined)[]> {
    const { lister } = this;
    const referred: bigint[] = [];
    request.undo = () => referred.forEach((node) => lister.forget?.(node));
    const listed = async ({ rawName: name, next: offset }: ListedEntry): Promise<Buffer | undefined> => {
      const seen = lister.justSeen?.(request.node, name);
      const entry = seen ? undefined : await lister.lookup(request.node, name);
      if (!entry) {
        const identity = seen ?? (await this.identify(request.node, name));
        return identity && listedEntry({ offset, name, ...identity }, undefined, NOT_VALID);
      }
      referred.push(entry.node);
      return listedEntry({ ino: entry.ino, offset, mode: entry.stat.mode, name }, entry, lister.validityOf(entry.stat));
    };
    return Promise.all(entries.map(listed));
  }

  private async identify(node: bigint, name: Buffer): Promise<Identity | undefined> {
    if (!this.lister.identify) return UNKNOWN;
    const identity = this.identities.get(name) ?? this.lister.justSeen?.(node, name) ?? (await this.lister.identify(node, name));
    if (identity) this.identities.set(name, identity);
    return identity;
  }
}

/** `.` and `..`, which no container stores. */
function dots(numbers: readonly bigint[] | undefined, offset: bigint, isPlus: boolean): Buffer[] {
  return ['.', '..']
    .map((name, i) => ({ ino: numbers?.[i] ?? INO_UNKNOWN, offset: BigInt(i) + 1n, mode: S_IFDIR, name: Buffer.from(name) }))
    .filter((dot) => dot.offset > offset)
    .map((dot) => (isPlus ? listedEntry(dot, undefined, NOT_VALID) : listedName(dot)));
}
