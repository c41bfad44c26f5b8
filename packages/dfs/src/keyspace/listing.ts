import type { DaosObject } from '@daos/client';
import { forEachLimit } from '@daos/gurt';

import type { FileSystem } from '../file_system.js';
import { NO_CONTENT, infoOf, type KeyInfo } from './annotation.js';
import { queued } from './blocks.js';
import { fetchEntry, fetchListed, kindOf, type Entry } from './entries.js';
import { KEY_BYTES_MAX, fromByteString, isName, toByteString, type ByteString } from './key.js';
import { lowerBound, type NameIndex } from './name_index.js';
import type { Paths } from './paths.js';
import { Access, permits, requireAccess, type User } from './permissions.js';
import { currentInfo } from './publish.js';

/** Sorts after every key that starts with what precedes it: UTF-8 has no such byte. */
const END = '\xff';
const BATCH_NAMES_MIN = 16;
/** Batches start small, because their first subdirectory may fill the page. */
const FIRST_BATCH_NAMES_MAX = 32;
/** A page takes several batches, so that the servers work on one while the client decodes another. */
const BATCH_NAMES_MAX = 256;
const DIRECTORIES_AHEAD = 8;
const STATS_IN_FLIGHT = 32;

export interface ListRequest {
  readonly prefix: string;
  /** Keys that contain it after the prefix are reported once, up to its end. Empty: none. */
  readonly delimiter: string;
  /** Only keys and common prefixes that sort after this, which need not exist. */
  readonly after: string;
  /** Of keys and common prefixes together. */
  readonly limit: number;
  /** The same for all pages of one listing, and for no other. Later pages may then miss keys that were added after the first. */
  readonly listing?: string;
}

export interface ListResult {
  readonly keys: readonly KeyInfo[];
  readonly prefixes: readonly string[];
  /** `after` for the next page; undefined at the end. */
  readonly next: string | undefined;
}

interface Child {
  readonly key: ByteString;
  readonly entry: Entry;
  readonly parent: DaosObject;
  readonly name: Buffer;
}

interface Contents {
  readonly object: DaosObject;
  readonly names: readonly ByteString[];
  /** Of all names, if they were read ahead. */
  readonly children?: readonly Child[];
}

/** One page of keys in byte order: a depth-first walk that reads the entries of little more than what it returns. */
export class ListingPage {
  private readonly prefix: ByteString;
  private readonly delimiter: ByteString;
  private after: ByteString;
  /** One more than the limit shows that there is another page. */
  private readonly found: (Child | ByteString)[] = [];
  /** The keys of the page, in order: those whose sizes were requested, and the rest. */
  private readonly sized: Promise<KeyInfo[]>[] = [];
  private readonly unsized: Child[] = [];
  private readonly ahead = new Map<Child, Promise<Contents | undefined>>();

  constructor(
    private readonly fs: FileSystem,
    private readonly index: NameIndex,
    private readonly user: User,
    private readonly request: ListRequest,
  ) {
    this.prefix = toByteString(request.prefix);
    this.delimiter = toByteString(request.delimiter);
    this.after = toByteString(request.after);
  }

  /** EACCES when the directory of the prefix is not readable. Those below it that are not are left out. */
  async read(paths: Paths): Promise<ListResult> {
    const { prefix, user, request } = this;
    const names = prefix.split('/');
    const namePrefix = names.pop() ?? '';
    const key = prefix.slice(0, prefix.length - namePrefix.length);
    const start = await paths.read(async (walk) => {
      if (!names.every(isName)) return undefined;
      const { directory, missing } = await walk.to(names, user, request.prefix);
      if (missing.length > 0) return undefined;
      requireAccess(user, directory.entry, Access.READ, request.prefix);
      const { holder: parent, dkey: name } = directory.entry;
      const entry = key !== '' && namePrefix === '' ? await fetchEntry(this.fs, parent, name, walk.tx) : undefined;
      return { object: directory.object, own: entry?.annotation && { key, entry, parent, name } };
    });
    if (start && request.limit > 0) {
      if (start.own) this.add(start.own);
      await this.visit(await this.contentsOf(start.object), key, namePrefix);
    }
    const page = this.found.slice(0, request.limit);
    const last = this.isFull ? page.at(-1) : undefined;
    return {
      keys: (await Promise.all([...this.sized, this.infosOf(this.unsized)])).flat(),
      prefixes: page.filter((item) => typeof item === 'string').map(fromByteString),
      next: last === undefined ? undefined : fromByteString(typeof last === 'string' ? last : last.key),
    };
  }

  private get isFull(): boolean {
    return this.found.length > this.request.limit;
  }

  /**
   * The index is sorted by name, but a directory sorts as `name/`: after `name.txt`, and before `name0`. So a directory waits until the
   * names have passed its key. Each one that is added sorts before those that wait already.
   */
  private async visit(contents: Contents, key: ByteString, namePrefix: ByteString): Promise<void> {
    const waiting: Child[] = [];
    const enterUpTo = async (limit: ByteString): Promise<void> => {
      for (let next = waiting.at(-1); next && next.key < limit && !this.isFull; next = waiting.at(-1)) {
        waiting.pop();
        await this.enter(next);
      }
    };
    for await (const children of contents.children ? [contents.children] : this.batches(contents, key, namePrefix)) {
      const directories = children.filter((child) => this.isDescendedInto(child));
      let passed = 0;
      for (const child of children) {
        const isDirectory = child.key.endsWith('/');
        if (waiting.length > 0) await enterUpTo(isDirectory ? child.key.slice(0, -1) : child.key);
        if (this.isFull) return;
        if (child === directories[passed]) this.readAhead(directories.slice(passed, passed++ + DIRECTORIES_AHEAD));
        if (isDirectory) waiting.push(child);
        else if (!this.rollUp(child.key)) this.add(child);
      }
    }
    await enterUpTo(END);
  }

  /** The children that can have keys after `after`, which advances meanwhile. The next batch is requested early if the page has room for it. */
  private async *batches({ object, names }: Contents, key: ByteString, namePrefix: ByteString): AsyncGenerator<Child[]> {
    const rest = (): ByteString => (this.after.startsWith(key) ? this.after.slice(key.length) : this.after < key ? '' : END);
    const end = lowerBound(names, namePrefix + END);
    const earlier = leadingNames(rest()).filter((name) => name.startsWith(namePrefix) && names[lowerBound(names, name)] === name);
    let [at, countMax] = [lowerBound(names, namePrefix), FIRST_BATCH_NAMES_MAX];
    const request = (requestedCount: number): { count: number; children: Promise<Child[]> } | undefined => {
      const wanted = this.request.limit + 1 - this.found.length - requestedCount;
      if (wanted <= 0) return undefined;
      at = Math.max(at, lowerBound(names, rest()));
      const count = Math.min(countMax, Math.max(BATCH_NAMES_MIN, wanted + 1));
      const batch = [...earlier.splice(0), ...names.slice(at, Math.min(end, at + count))];
      [at, countMax] = [at + count, Math.min(4 * countMax, BATCH_NAMES_MAX)];
      return batch.length === 0 ? undefined : { count, children: queued(this.childrenOf(object, key, batch)) };
    };
    for (let batch = request(0); batch;) {
      const next = request(batch.count);
      yield await batch.children;
      batch = next ?? request(0);
    }
  }

  /** Leaves out names that are gone, or have no key. */
  private async childrenOf(parent: DaosObject, key: ByteString, names: readonly ByteString[]): Promise<Child[]> {
    const dkeys = names.map((name) => Buffer.from(name, 'latin1'));
    const entries = await fetchListed(this.fs, parent, dkeys);
    const children: Child[] = [];
    dkeys.forEach((name, i) => {
      const [entry, path] = [entries[i], key + (names[i] ?? '')];
      const kind = entry && kindOf(entry);
      if (entry && kind !== 'other') children.push({ key: kind === 'directory' ? `${path}/` : path, entry, parent, name });
    });
    return children;
  }

  private async contentsOf(object: DaosObject): Promise<Contents> {
    return { object, names: await this.index.namesOf(object, this.request.listing) };
  }

  /** Without this, a tree of small directories would take two round trips for each, one after another. */
  private readAhead(directories: readonly Child[]): void {
    const read = async ({ key, entry }: Child): Promise<Contents | undefined> => {
      const object = this.fs.openDirectoryObject(entry.inode.oid);
      const names = await this.index.fewNamesOf(object);
      if (!names || names.length > FIRST_BATCH_NAMES_MAX) return names && { object, names };
      return { object, names, children: await this.childrenOf(object, key, names) };
    };
    for (const child of directories.slice(0, this.request.limit + 1 - this.found.length)) {
      if (!this.ahead.has(child)) this.ahead.set(child, queued(read(child)));
    }
  }

  private isDescendedInto({ key, entry }: Child): boolean {
    if (!key.endsWith('/') || key.length > KEY_BYTES_MAX || key + END <= this.after) return false;
    if (this.delimiter !== '' && key.includes(this.delimiter, this.prefix.length)) return false;
    return permits(this.user, entry, Access.READ | Access.SEARCH);
  }

  private async enter(child: Child): Promise<void> {
    const { key, entry } = child;
    const early = this.ahead.get(child);
    this.ahead.delete(child);
    if (key.length > KEY_BYTES_MAX || key + END <= this.after || this.rollUp(key)) return;
    if (entry.annotation) this.add(child);
    if (this.isFull || !this.isDescendedInto(child)) return;
    await this.visit((await early) ?? (await this.contentsOf(this.fs.openDirectoryObject(entry.inode.oid))), key, '');
  }

  private add(child: Child): void {
    if (child.key <= this.after || child.key.length > KEY_BYTES_MAX) return;
    this.found.push(child);
    if (this.isFull) return;
    if (this.unsized.push(child) === BATCH_NAMES_MAX) this.sized.push(queued(this.infosOf(this.unsized.splice(0))));
  }

  /** True when the key belongs to a common prefix. All other keys of that prefix are skipped from then on. */
  private rollUp(key: ByteString): boolean {
    const at = this.delimiter === '' ? -1 : key.indexOf(this.delimiter, this.prefix.length);
    if (at < 0) return false;
    const common = key.slice(0, at + this.delimiter.length);
    if (common > this.after) this.found.push(common);
    if (common + END > this.after) this.after = common + END;
    return true;
  }

  /** Sizes take one RPC per target. A file that may have been replaced since its entry was read is read again with it. */
  private async infosOf(children: readonly Child[]): Promise<KeyInfo[]> {
    const { fs } = this;
    const files = children.filter(({ entry }) => kindOf(entry) === 'file');
    const states = await fs.container.leaseSession().statesOf(files.map(({ entry }) => entry.inode.oid));
    const doubted: [number, Child][] = [];
    let file = 0;
    const infos = children.map((child, i): KeyInfo | undefined => {
      const { key, entry } = child;
      if (kindOf(entry) === 'directory') return infoOf(fromByteString(key), entry, NO_CONTENT);
      const state = states[file++];
      const info = state && infoOf(fromByteString(key), entry, fs.openFileArray(entry.inode, 'ro').statOf(state));
      if (!info || info.isAnnotationStale || (info.size === 0 && info.epoch !== 0n)) doubted.push([i, child]);
      return info;
    });
    await forEachLimit(doubted, STATS_IN_FLIGHT, async ([i, { key, parent, name }]) => {
      infos[i] = await fs.read(async (tx) => {
        const entry = await fetchEntry(fs, parent, name, tx);
        return entry && kindOf(entry) === 'file' ? currentInfo(fs, fromByteString(key), entry, tx) : undefined;
      });
    });
    return infos.filter((info) => info !== undefined);
  }
}

/** The names that sort before `rest`, but as directories would contain it or sort after it. */
function leadingNames(rest: ByteString): ByteString[] {
  const names: ByteString[] = [];
  for (let length = 1; length < rest.length && rest[length - 1] !== '/'; length++) {
    if (rest.charAt(length) <= '/') names.push(rest.slice(0, length));
  }
  return names;
}
