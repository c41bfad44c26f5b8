import type { DaosObject } from '@daos/client';
import { forEachLimit } from '@daos/gurt';

import type { FileSystem } from '../file_system.js';
import { FileLink } from '../namespace/lookup.js';
import { Access, permits, requireAccess, type User } from '../rules/access.js';
import { NO_CONTENT, infoOf, type KeyInfo, type Location } from './annotation.js';
import { queued } from './blocks.js';
import { mayList } from './cache/cached_key.js';
import type { EntryFact } from './cache/facts.js';
import type { KeyCache } from './cache/key_cache.js';
import { fetchEntry, fetchListed, kindOf, type Entry } from './entries.js';
import { KEY_BYTES_MAX, fromByteString, isName, toByteString, type ByteString } from './key.js';
import { lowerBound, type NameIndex } from './name_index.js';
import type { Paths } from './paths.js';
import { currentInfo } from './sizes.js';
import { holdsKey } from './trees.js';

/** Sorts after every key that starts with what precedes it: UTF-8 has no such byte. */
export const END = '\xff';
const BATCH_NAMES_MIN = 16;
/** Batches start small, because their first subdirectory may fill the page. */
const FIRST_BATCH_NAMES_MAX = 32;
/** A page takes several batches, so that the servers work on one while the client decodes another. */
const BATCH_NAMES_MAX = 256;
const DIRECTORIES_AHEAD = 8;
const PROBES_AHEAD = 32;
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
  /** The subdirectories that these users can read are listed too. */
  readonly others?: readonly User[];
}

export interface ListResult {
  readonly keys: readonly KeyInfo[];
  readonly prefixes: readonly string[];
  /** `after` for the next page; undefined at the end. */
  readonly next: string | undefined;
}

/** A directory, with its key and the entries from the root down to its own. */
interface Place {
  readonly object: DaosObject;
  readonly key: ByteString;
  readonly above: readonly Entry[];
}

interface Child {
  readonly key: ByteString;
  readonly entry: Entry;
  readonly parent: Pick<Place, 'object' | 'above'>;
  /** Of a cached file, as it was together with its entry. */
  readonly stat?: EntryFact['stat'] | undefined;
}

interface Start {
  readonly place: Place;
  readonly own: Child | undefined;
}

interface Contents extends Place {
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
  /** Whether the directories that would be common prefixes hold a key. */
  private readonly probes = new Map<Child, Promise<boolean>>();

  constructor(
    private readonly fs: FileSystem,
    private readonly index: NameIndex,
    private readonly user: User,
    private readonly request: ListRequest,
    private readonly cache?: KeyCache,
  ) {
    this.prefix = toByteString(request.prefix);
    this.delimiter = toByteString(request.delimiter);
    this.after = toByteString(request.after);
  }

  /** EACCES when the directory of the prefix is not readable. Those below it that are not are left out. */
  async read(paths: Paths): Promise<ListResult> {
    const { prefix, request } = this;
    const names = prefix.split('/');
    const namePrefix = names.pop() ?? '';
    const key = prefix.slice(0, prefix.length - namePrefix.length);
    const start = names.every(isName) ? await this.startOf(paths, names, key, key !== '' && namePrefix === '') : undefined;
    if (start && request.limit > 0) {
      if (start.own) this.add(start.own);
      await this.visit(await this.contentsOf(start.place), namePrefix);
    }
    const page = this.found.slice(0, request.limit);
    const last = this.isFull ? page.at(-1) : undefined;
    return {
      keys: (await Promise.all([...this.sized, this.infosOf(this.unsized)])).flat(),
      prefixes: page.filter((item) => typeof item === 'string').map(fromByteString),
      next: last === undefined ? undefined : fromByteString(typeof last === 'string' ? last : last.key),
    };
  }

  /** The directory with this key, and with `isListed` its own key if it is one. */
  private async startOf(paths: Paths, names: readonly ByteString[], key: ByteString, isListed: boolean): Promise<Start | undefined> {
    const { fs, user, request, cache } = this;
    const start = (above: readonly Entry[], object: DaosObject, entry: Entry | undefined): Start => ({
      place: { object, key, above },
      own: isListed && entry?.annotation ? { key, entry, parent: { object: entry.holder, above: above.slice(0, -1) } } : undefined,
    });
    const cached = cache?.path(names);
    const last = cached?.at(-1);
    if (cached && last && mayList(user, cached)) return start(cached, fs.openDirectoryObject(last.inode.oid), last);
    const found = await paths.read(async (walk) => {
      const { directory, above, missing } = await walk.to(names, user, request.prefix);
      if (missing.length > 0) return undefined;
      requireAccess(user, directory.entry, Access.READ, request.prefix);
      const { holder, dkey } = directory.entry;
      return start(above, directory.object, isListed ? await fetchEntry(fs, holder, dkey, walk.tx) : undefined);
    });
    for (const directory of found?.place.above ?? []) cache?.missed(directory);
    return found;
  }

  private get isFull(): boolean {
    return this.found.length > this.request.limit;
  }

  /**
   * The index is sorted by name, but a directory sorts as `name/`: after `name.txt`, and before `name0`. So a directory waits until the
   * names have passed its key. Each one that is added sorts before those that wait already.
   */
  private async visit(contents: Contents, namePrefix: ByteString): Promise<void> {
    const waiting: Child[] = [];
    const enterUpTo = async (limit: ByteString): Promise<void> => {
      for (let next = waiting.at(-1); next && next.key < limit && !this.isFull; next = waiting.at(-1)) {
        waiting.pop();
        await this.enter(next);
      }
    };
    for await (const children of contents.children ? [contents.children] : this.batches(contents, namePrefix)) {
      const directories = children.filter((child) => this.isDescendedInto(child));
      const prefixes = children.filter(({ key }) => key.endsWith('/') && this.commonPrefixOf(key) !== undefined);
      let [passed, probed] = [0, 0];
      for (const child of children) {
        const isDirectory = child.key.endsWith('/');
        if (waiting.length > 0) await enterUpTo(isDirectory ? child.key.slice(0, -1) : child.key);
        if (this.isFull) return;
        if (child === directories[passed]) this.readAhead(directories.slice(passed, passed++ + DIRECTORIES_AHEAD));
        if (child === prefixes[probed])
          for (const next of this.withinPage(prefixes.slice(probed, probed++ + PROBES_AHEAD))) void this.probe(next);
        if (isDirectory) waiting.push(child);
        else if (!this.rollUp(child.key)) this.add(child);
      }
    }
    await enterUpTo(END);
  }

  /** The children that can have keys after `after`, which advances meanwhile. The next batch is requested early if the page has room for it. */
  private async *batches(contents: Contents, namePrefix: ByteString): AsyncGenerator<Child[]> {
    const { key, names } = contents;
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
      return batch.length === 0 ? undefined : { count, children: queued(this.childrenOf(contents, batch)) };
    };
    for (let batch = request(0); batch;) {
      const next = request(batch.count);
      yield await batch.children;
      batch = next ?? request(0);
    }
  }

  /** Leaves out names that are gone, or have no key. */
  private async childrenOf(parent: Place, names: readonly ByteString[]): Promise<Child[]> {
    const { cache } = this;
    const facts = names.map((name) => cache?.entry(parent.object.oid, name));
    const dkeys = names.filter((_, i) => !facts[i]).map((name) => Buffer.from(name, 'latin1'));
    const fetched = (await fetchListed(this.fs, parent.object, dkeys, FileLink.STAT)).values();
    const children: Child[] = [];
    names.forEach((name, i) => {
      const [entry, path] = [facts[i]?.entry ?? fetched.next().value, parent.key + name];
      const kind = entry && kindOf(entry);
      if (!entry || kind === 'other') return;
      if (!facts[i]) cache?.missed(entry);
      children.push({ key: kind === 'directory' ? `${path}/` : path, entry, parent, stat: facts[i]?.stat });
    });
    return children;
  }

  private async contentsOf(place: Place): Promise<Contents> {
    return { ...place, names: await this.index.namesOf(place.object, this.request.listing) };
  }

  private placeOf({ key, entry, parent }: Child): Place {
    return { object: this.fs.openDirectoryObject(entry.inode.oid), key, above: [...parent.above, entry] };
  }

  /** Without this, a tree of small directories would take two round trips for each, one after another. */
  private readAhead(directories: readonly Child[]): void {
    const read = async (place: Place): Promise<Contents | undefined> => {
      const names = await this.index.fewNamesOf(place.object);
      if (!names || names.length > FIRST_BATCH_NAMES_MAX) return names && { ...place, names };
      return { ...place, names, children: await this.childrenOf(place, names) };
    };
    for (const child of this.withinPage(directories)) if (!this.ahead.has(child)) this.ahead.set(child, queued(read(this.placeOf(child))));
  }

  private probe(child: Child): Promise<boolean> {
    let probe = this.probes.get(child);
    if (!probe) this.probes.set(child, (probe = queued(holdsKey(this.fs, child.entry))));
    return probe;
  }

  private withinPage(children: readonly Child[]): Child[] {
    return children.slice(0, this.request.limit + 1 - this.found.length);
  }

  private isDescendedInto({ key, entry, parent }: Child): boolean {
    if (!key.endsWith('/') || key.length > KEY_BYTES_MAX || key + END <= this.after) return false;
    const canList = (user: User): boolean =>
      permits(user, entry, Access.READ | Access.SEARCH) && parent.above.every((directory) => permits(user, directory, Access.SEARCH));
    return this.commonPrefixOf(key) === undefined && [this.user, ...(this.request.others ?? [])].some(canList);
  }

  private async enter(child: Child): Promise<void> {
    const { key, entry } = child;
    const early = this.ahead.get(child);
    const isWanted = key.length <= KEY_BYTES_MAX && key + END > this.after;
    const isPrefix = this.commonPrefixOf(key) !== undefined;
    if (isWanted && isPrefix && (await this.probe(child))) this.rollUp(key);
    this.ahead.delete(child);
    this.probes.delete(child);
    if (!isWanted || isPrefix) return;
    if (entry.annotation) this.add(child);
    if (this.isFull || !this.isDescendedInto(child)) return;
    await this.visit((await early) ?? (await this.contentsOf(this.placeOf(child))), '');
  }

  private commonPrefixOf(key: ByteString): ByteString | undefined {
    return commonPrefixOf(key, this.prefix, this.delimiter);
  }

  private add(child: Child): void {
    if (child.key <= this.after || child.key.length > KEY_BYTES_MAX) return;
    this.found.push(child);
    if (this.isFull) return;
    if (this.unsized.push(child) === BATCH_NAMES_MAX) this.sized.push(queued(this.infosOf(this.unsized.splice(0))));
  }

  /** True when the key belongs to a common prefix. All other keys of that prefix are skipped from then on. */
  private rollUp(key: ByteString): boolean {
    const common = this.commonPrefixOf(key);
    if (common === undefined) return false;
    if (common > this.after) this.found.push(common);
    if (common + END > this.after) this.after = common + END;
    return true;
  }

  /** Sizes that did not come with their entries take one RPC per target. A file that may have been replaced since its entry was read is read again with it. */
  private async infosOf(children: readonly Child[]): Promise<KeyInfo[]> {
    const { fs } = this;
    const files = children.filter(({ entry, stat }) => !stat && !entry.small && kindOf(entry) === 'file');
    // Targets report the present state of an object, which is not that of a snapshot.
    const states = fs.isSnapshot ? [] : await fs.container.leaseSession().statesOf(files.map(({ entry }) => entry.inode.oid));
    const doubted: [number, Child][] = [];
    let file = 0;
    const infos = children.map((child, i): KeyInfo | undefined => {
      const { entry } = child;
      if (child.stat || kindOf(entry) === 'directory') return infoOf(locationOf(child), entry, child.stat ?? NO_CONTENT);
      const state = entry.small ? undefined : states[file++];
      const stat = entry.small ?? (state && fs.openFileArray(entry.inode, 'ro').statOf(state));
      const info = stat && infoOf(locationOf(child), entry, stat);
      if (!info || info.isAnnotationStale || (info.size === 0 && info.epoch !== 0n)) doubted.push([i, child]);
      return info;
    });
    await forEachLimit(doubted, STATS_IN_FLIGHT, async ([i, child]) => {
      infos[i] = await fs.read(async (tx) => {
        const entry = await fetchEntry(fs, child.parent.object, child.entry.named.name, tx);
        return entry && kindOf(entry) === 'file' ? currentInfo(fs, locationOf(child), entry, tx) : undefined;
      });
    });
    return infos.filter((info) => info !== undefined);
  }
}

export function commonPrefixOf(key: ByteString, prefix: ByteString, delimiter: ByteString): ByteString | undefined {
  const at = delimiter === '' ? -1 : key.indexOf(delimiter, prefix.length);
  return at < 0 ? undefined : key.slice(0, at + delimiter.length);
}

function locationOf({ key, parent }: Child): Location {
  return { key: fromByteString(key), above: parent.above };
}

/** The names that sort before `rest`, but as directories would contain it or sort after it. */
function leadingNames(rest: ByteString): ByteString[] {
  const names: ByteString[] = [];
  for (let length = 1; length < rest.length && rest[length - 1] !== '/'; length++) {
    if (rest.charAt(length) <= '/') names.push(rest.slice(0, length));
  }
  return names;
}
