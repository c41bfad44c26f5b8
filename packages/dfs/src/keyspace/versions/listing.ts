import { forEachLimit } from '@daos/gurt';

import { unless } from '../../error.js';
import type { FileSystem } from '../../file_system.js';
import { Access, permits, type Permissions, type User } from '../../rules/access.js';
import type { KeyInfo } from '../annotation.js';
import { fromByteString, toByteString, type ByteString } from '../key.js';
import { END, ListingPage, commonPrefixOf, type ListRequest, type ListResult } from '../listing.js';
import type { NameIndex } from '../name_index.js';
import type { Paths } from '../paths.js';
import { identified } from './chain.js';
import { KeyScanner } from './key_tree.js';
import { positionOf, readVersions, type KeyCursor, type ListedVersion } from './key_versions.js';
import { historyTop, versioningOf, type Versioning } from './status.js';
import { NULL_VERSION } from './version_id.js';

const BATCH_KEYS_MAX = 256;
const PROBES_IN_FLIGHT = 32;

export interface VersionListRequest extends ListRequest {
  /** The listing continues within the key `after`, below this version, which need not exist. */
  readonly afterVersion?: string | undefined;
  /** The user sees all of the history, whatever its permissions are. They still apply to current files. */
  readonly ownsHistory?: boolean | undefined;
}

export interface VersionListResult {
  /** By key, and newest first. */
  readonly versions: readonly ListedVersion[];
  readonly prefixes: readonly string[];
  /** For the next page; undefined at the end. */
  readonly next: { readonly after: string; readonly afterVersion: string | undefined } | undefined;
}

/** A key or common prefix that the namespace has, or the history, or both. */
interface Candidate {
  readonly name: ByteString;
  readonly isPrefix: boolean;
  readonly isCurrent: boolean;
  readonly info?: KeyInfo;
  readonly hasHistory: boolean;
  readonly below?: bigint | undefined;
}

/**
 * One page of versions: a merge of the namespace with the history. The versions of a key that has a history are read in one transaction, so
 * one that moves between the two is listed once.
 */
export class VersionPage {
  private readonly prefix: ByteString;
  private readonly delimiter: ByteString;
  private readonly users: readonly User[];
  /** One more than the limit shows that there is another page. */
  private readonly found: (ListedVersion | ByteString)[] = [];

  constructor(
    private readonly fs: FileSystem,
    private readonly index: NameIndex,
    private readonly paths: Paths,
    private readonly user: User,
    private readonly request: VersionListRequest,
  ) {
    this.prefix = toByteString(request.prefix);
    this.delimiter = toByteString(request.delimiter);
    this.users = [user, ...(request.others ?? [])];
  }

  /** EACCES when the directory of the prefix is not readable. */
  async read(): Promise<VersionListResult> {
    const { fs, index, paths, user, request } = this;
    const history = await paths.read(async (walk) => {
      const versioning = await versioningOf(walk);
      return versioning && { versioning, top: (await historyTop(walk, 'keys')).object };
    });
    if (history && request.limit > 0) return this.merge(history.versioning, () => new KeyScanner(fs, index, history.top));
    const { keys, prefixes, next } = await new ListingPage(fs, index, user, request).read(paths);
    const versions = keys.map((info) => sole({ ...info, version: { id: NULL_VERSION, isMarker: false } }));
    return { versions, prefixes, next: next === undefined ? undefined : { after: next, afterVersion: NULL_VERSION } };
  }

  private async merge(versioning: Versioning, newScanner: () => KeyScanner): Promise<VersionListResult> {
    const { found, request } = this;
    const current = this.currentCandidates();
    // A key that is deleted meanwhile moves from the namespace to the history, so they are read in this order.
    const first = await current.next();
    const scanner = newScanner();
    const candidates = merged(first, current, this.historyCandidates(scanner));
    let batch = await this.resumedKey();
    for (let isLast = false; found.length <= request.limit && (batch.length > 0 || !isLast);) {
      while (!isLast && batch.length < Math.min(BATCH_KEYS_MAX, request.limit + 1 - found.length)) {
        const { done, value } = await candidates.next();
        if (done) isLast = true;
        else batch.push(value);
      }
      batch = await this.resolve(batch, versioning, scanner);
    }
    const page = found.slice(0, request.limit);
    const last = found.length > request.limit ? page.at(-1) : undefined;
    const next =
      typeof last === 'string'
        ? { after: fromByteString(last), afterVersion: undefined }
        : last && { after: last.info.key, afterVersion: last.cursor };
    const prefixes = page.filter((item) => typeof item === 'string').map(fromByteString);
    return { versions: page.filter((item) => typeof item !== 'string'), prefixes, next };
  }

  /** Adds the items of the first candidates to the page, and returns those that are not finished. */
  private async resolve(batch: readonly Candidate[], versioning: Versioning, scanner: KeyScanner): Promise<Candidate[]> {
    const { found, request } = this;
    const cursors = batch.filter(({ isPrefix, hasHistory }) => hasHistory && !isPrefix).map(({ name, below }) => cursorOf(name, below));
    const read = await readVersions(this.fs, this.paths, cursors, request.limit + 1 - found.length);
    const shown = new Set<Candidate>();
    const doubted = batch.filter(({ isPrefix, isCurrent }) => isPrefix && !isCurrent);
    await forEachLimit(doubted, PROBES_IN_FLIGHT, async (one) => (await this.hasVersionBelow(one.name, scanner)) && shown.add(one));
    for (const [i, candidate] of batch.entries()) {
      const { name, isPrefix, isCurrent, hasHistory, info } = candidate;
      if (isPrefix && (isCurrent || shown.has(candidate))) found.push(name);
      if (info && !hasHistory) found.push(sole(identified(info, versioning)));
      if (isPrefix || !hasHistory) continue;
      const own = read.shift();
      if (!own) return batch.slice(i);
      found.push(...own.versions.filter((version) => this.isVisible(version.info)));
      if (own.below !== undefined) return [{ ...candidate, below: own.below }, ...batch.slice(i + 1)];
    }
    return [];
  }

  private async resumedKey(): Promise<Candidate[]> {
    const { after, afterVersion } = this.request;
    const name = toByteString(after);
    if (afterVersion === undefined || !name.startsWith(this.prefix) || this.commonPrefixOf(name) !== undefined) return [];
    return [
      { name, isPrefix: false, isCurrent: false, hasHistory: true, below: await positionOf(this.fs, this.paths, after, afterVersion) },
    ];
  }

  private async *currentCandidates(): AsyncGenerator<Candidate> {
    const { fs, index, paths, user, request } = this;
    for (let after: string | undefined = request.after; after !== undefined;) {
      const reading: Promise<ListResult> = new ListingPage(fs, index, user, { ...request, after, limit: request.limit + 1 }).read(paths);
      const { keys = [], prefixes = [], next } = (await unless(request.ownsHistory ? ['EACCES'] : [], reading)) ?? {};
      yield* [
        ...keys.map((info) => ({ name: toByteString(info.key), isPrefix: false, isCurrent: true, hasHistory: false, info })),
        ...prefixes.map((prefix) => ({ name: toByteString(prefix), isPrefix: true, isCurrent: true, hasHistory: false })),
      ].sort((a, b) => (a.name < b.name ? -1 : 1));
      after = next;
    }
  }

  private async *historyCandidates(scanner: KeyScanner): AsyncGenerator<Candidate> {
    const after = toByteString(this.request.after);
    const range = { prefix: this.prefix, after, isLeaf: (key: ByteString) => this.commonPrefixOf(key) !== undefined };
    for await (const key of scanner.keys(range)) {
      const common = this.commonPrefixOf(key);
      if (common !== undefined) range.after = common + END;
      if ((common ?? key) > after) yield { name: common ?? key, isPrefix: common !== undefined, isCurrent: false, hasHistory: true };
    }
  }

  /** The first version usually decides. */
  private async hasVersionBelow(prefix: ByteString, scanner: KeyScanner): Promise<boolean> {
    const depth = depthOf(prefix.slice(0, -1)) + 1;
    for await (const name of scanner.keys({ prefix, after: '', isLeaf: () => false })) {
      for (let cursor: KeyCursor | undefined = cursorOf(name, undefined), count = 1; cursor; count = BATCH_KEYS_MAX) {
        const [own] = await readVersions(this.fs, this.paths, [cursor], count);
        if (own?.versions.some(({ info }) => this.isVisible(info, depth))) return true;
        cursor = own?.below === undefined ? undefined : cursorOf(name, own.below);
      }
    }
    return false;
  }

  /** As a listing of the namespace would show it, both now and when it was replaced. Only its first `depth` directories count. */
  private isVisible({ above, version }: KeyInfo, depth = Infinity): boolean {
    if (this.request.ownsHistory && version?.retiredMs !== undefined) return true;
    const start = depthOf(this.prefix);
    const admits = (user: User, directories: readonly Permissions[]): boolean =>
      directories.every((one, i) => i >= depth || permits(user, one, i < start ? Access.SEARCH : Access.READ | Access.SEARCH));
    return this.users.some((user) => admits(user, above) && admits(user, version?.formerAbove ?? []));
  }

  private commonPrefixOf(key: ByteString): ByteString | undefined {
    return commonPrefixOf(key, this.prefix, this.delimiter);
  }
}

function sole(info: ListedVersion['info']): ListedVersion {
  return { info, isLatest: true, isOnly: true, cursor: info.version.id };
}

function cursorOf(name: ByteString, below: bigint | undefined): KeyCursor {
  return { key: fromByteString(name), below };
}

function depthOf(key: ByteString): number {
  return key.split('/').length - 1;
}

/** Of two sorted sequences. `first` was already taken from `current`. */
async function* merged(
  first: IteratorResult<Candidate>,
  current: AsyncIterator<Candidate>,
  history: AsyncIterable<Candidate>,
): AsyncGenerator<Candidate, undefined> {
  let own = first;
  for await (const kept of history) {
    for (; !own.done && own.value.name < kept.name; own = await current.next()) yield own.value;
    if (own.done || own.value.name !== kept.name) yield kept;
    else {
      yield { ...own.value, hasHistory: true };
      own = await current.next();
    }
  }
  for (; !own.done; own = await current.next()) yield own.value;
}
