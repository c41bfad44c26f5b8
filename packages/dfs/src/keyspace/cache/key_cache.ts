import { LeaseLevel, type DaosObject, type LeaseHolder, type LeaseSession, type ObjectLease, type ObjectState } from '@daos/client';
import { objectIdEquals, objectIdToKey, type ObjectId } from '@daos/common';
import { errorMessage, forEachLimit, getLogger } from '@daos/gurt';

import type { FileSystem } from '../../file_system.js';
import { ROOT_NAME } from '../../layout.js';
import { kindOf, type Entry } from '../entries.js';
import type { ByteString } from '../key.js';
import { readFewNames } from '../name_index.js';
import type { CacheBudget, Charged } from './cache_budget.js';
import { FACT_BYTES, bytesOf, readFacts, type EntryFact, type NamesFact } from './facts.js';

const log = getLogger('dfs');

const ROOT = ROOT_NAME.toString('latin1');
/** No entry has this name. */
const NAMES = '';
const QUEUED_MAX = 4096;
const BATCH_SLOTS_MAX = 256;
const BATCH_BYTES_MAX = 4 << 20;
const DIRECTORIES_IN_FLIGHT = 16;
/** As long as targets refuse a lease that they have recalled. */
const REST_MS = 1000;

/** An entry, or the names of a directory: first as the trace of a read, then queued, then as a fact under leases. */
class Slot implements Charged, LeaseHolder {
  fact: EntryFact | NamesFact | undefined;
  /** The fact was read after this tick. */
  at = 0;
  leases: readonly ObjectLease[] = [];
  /** What the entry has named when it was last read. */
  file: ObjectId | undefined;
  contentBytes = 0;
  isLoading = false;
  restsUntilMs = 0;

  constructor(
    private readonly cache: KeyCache,
    readonly directory: DaosObject,
    readonly name: ByteString,
  ) {}

  recalled(): undefined {
    this.cache.rest(this);
  }

  evicted(): void {
    this.cache.remove(this);
  }
}

/**
 * What a keyspace reads repeatedly, under the leases that keep a mount's cache coherent: see docs/keyspace.md. Reads never wait for it. They
 * report what they had to fetch, and the second such report has it loaded in the background.
 */
export class KeyCache {
  private readonly directories = new Map<bigint, { readonly object: DaosObject; readonly slots: Map<ByteString, Slot> }>();
  /** An object has one lease, but a renamed file may have two slots. */
  private readonly byFile = new Map<bigint, Slot>();
  private readonly queue = new Set<Slot>();
  private isLoading = false;
  private isClosed = false;

  constructor(
    private readonly fs: FileSystem,
    private readonly leases: LeaseSession,
    private readonly budget: CacheBudget,
  ) {}

  /** Every fact that this and the next methods return is current, so those of one turn of the event loop are a consistent view. */
  entry(directory: ObjectId, name: ByteString): EntryFact | undefined {
    return this.factOf(directory, name) as EntryFact | undefined;
  }

  names(directory: ObjectId): readonly ByteString[] | undefined {
    return (this.factOf(directory, NAMES) as NamesFact | undefined)?.names;
  }

  /** The root and the directories with these names below it. */
  path(names: readonly ByteString[]): Entry[] | undefined {
    const above: Entry[] = [];
    for (const name of [ROOT, ...names]) {
      const entry = this.entry(above.at(-1)?.inode.oid ?? this.fs.shared.oid, name)?.entry;
      if (!entry || kindOf(entry) !== 'directory') return undefined;
      above.push(entry);
    }
    return above;
  }

  /** Reports an entry that was fetched, with so many bytes of content. */
  missed(entry: Entry, contentBytes = 0): void {
    const kind = kindOf(entry);
    if (kind === 'other' || entry.named.sharedId) return;
    this.report(entry.holder, entry.dkey.toString('latin1'), kind === 'file' ? entry.inode.oid : undefined, contentBytes);
  }

  missedNames(directory: DaosObject): void {
    this.report(directory, NAMES, undefined, 0);
  }

  close(): void {
    this.isClosed = true;
    for (const { slots } of this.directories.values()) for (const slot of slots.values()) this.remove(slot);
  }

  /** @internal Makes a slot a trace that is not loaded for a while. */
  rest(slot: Slot): void {
    if (!this.has(slot)) return;
    slot.restsUntilMs = performance.now() + REST_MS;
    this.release(slot);
    this.budget.traces.set(slot, true, FACT_BYTES + slot.contentBytes);
  }

  /** @internal */
  remove(slot: Slot): void {
    this.release(slot);
    const key = objectIdToKey(slot.directory.oid);
    const slots = this.directories.get(key)?.slots;
    if (slots?.delete(slot.name) && slots.size === 0) this.directories.delete(key);
  }

  private has(slot: Slot): boolean {
    return this.find(slot.directory.oid, slot.name) === slot;
  }

  private find(directory: ObjectId, name: ByteString): Slot | undefined {
    return this.directories.get(objectIdToKey(directory))?.slots.get(name);
  }

  private factOf(directory: ObjectId, name: ByteString): Slot['fact'] {
    const slot = this.find(directory, name);
    if (!slot?.fact || !this.isCovered(slot, slot.at)) return undefined;
    this.budget.facts.get(slot);
    return slot.fact;
  }

  private isCovered({ leases }: Slot, at: number): boolean {
    return leases.length > 0 && leases.every((lease) => this.leases.coversForMs(lease, at) > 0);
  }

  private report(directory: DaosObject, name: ByteString, file: ObjectId | undefined, contentBytes: number): void {
    if (this.isClosed) return;
    const known = this.find(directory.oid, name);
    const isSame = known && (known.file && file ? objectIdEquals(known.file, file) : known.file === file);
    if (known && !isSame) this.remove(known);
    if (!known || !isSame) {
      const slot = this.add(directory, name);
      [slot.file, slot.contentBytes] = [file, contentBytes];
      this.budget.traces.set(slot, true, FACT_BYTES + contentBytes);
      return;
    }
    // A download often follows a listing or a HEAD, and is still the first read of the content.
    if (contentBytes > 0 && known.contentBytes === 0) {
      known.contentBytes = contentBytes;
      if (this.budget.traces.has(known)) this.budget.traces.set(known, true, FACT_BYTES + contentBytes);
      return;
    }
    const fact = this.factOf(directory.oid, name);
    if (known.isLoading || (fact && (contentBytes === 0 || (fact as EntryFact).content))) return;
    known.contentBytes = Math.max(known.contentBytes, contentBytes);
    if (performance.now() < known.restsUntilMs || this.queue.size >= QUEUED_MAX || !this.leases.isHealthy) return;
    this.queue.add(known);
    if (!this.isLoading) void this.loadQueued();
  }

  private add(object: DaosObject, name: ByteString): Slot {
    const key = objectIdToKey(object.oid);
    let directory = this.directories.get(key);
    if (!directory) this.directories.set(key, (directory = { object, slots: new Map() }));
    const slot = new Slot(this, directory.object, name);
    directory.slots.set(name, slot);
    return slot;
  }

  private release(slot: Slot): void {
    if (slot.file && slot.leases.length > 0) this.byFile.delete(objectIdToKey(slot.file));
    for (const lease of slot.leases) this.leases.forget(lease);
    [slot.fact, slot.leases] = [undefined, []];
    this.queue.delete(slot);
    this.budget.facts.delete(slot);
    this.budget.traces.delete(slot);
  }

  /** One batch is in flight, and the next collects meanwhile. */
  private async loadQueued(): Promise<void> {
    this.isLoading = true;
    // What one read reports shares a batch.
    await Promise.resolve();
    while (this.queue.size > 0) {
      const batch: Slot[] = [];
      let bytes = 0;
      for (const slot of this.queue) {
        this.queue.delete(slot);
        slot.isLoading = true;
        if (batch.push(slot) === BATCH_SLOTS_MAX || (bytes += slot.contentBytes) >= BATCH_BYTES_MAX) break;
      }
      const begunAt = this.leases.tick();
      await this.load(batch).catch((error: unknown) => log.debug(`cannot fill the cache of keys: ${errorMessage(error)}`));
      for (const slot of batch) {
        slot.isLoading = false;
        if (!slot.fact || slot.at < begunAt) this.rest(slot);
      }
    }
    this.isLoading = false;
  }

  private async load(batch: readonly Slot[]): Promise<void> {
    const { fs, leases } = this;
    for (const slot of batch) this.register(slot);
    const wanted = batch.flatMap((slot) => slot.leases);
    const acquired = await leases.acquire(wanted, LeaseLevel.SHARED);
    const states = new Map<ObjectLease | undefined, ObjectState | undefined>(
      wanted.map((lease, i) => [lease, acquired[i]?.heldSince === lease.heldSince ? acquired[i] : undefined]),
    );
    const at = leases.tick();
    const groups = new Map<DaosObject | Slot, Slot[]>();
    for (const slot of batch.filter((one) => this.isCovered(one, at))) {
      const key = slot.name === NAMES ? slot : slot.directory;
      if (!groups.get(key)?.push(slot)) groups.set(key, [slot]);
    }
    await forEachLimit(groups.values(), DIRECTORIES_IN_FLIGHT, async (slots) => {
      const { directory, name } = slots[0] as Slot;
      const entries = slots.map((slot) => ({
        name: slot.name,
        file: slot.file,
        state: states.get(slot.leases[1]),
        contentBytesMax: slot.contentBytes,
      }));
      // A transaction waits for a change that was undecided when the leases were granted.
      const facts = await fs.read<Slot['fact'][]>(async (tx) => {
        if (name !== NAMES) return readFacts(fs, directory, entries, tx);
        const names = await readFewNames(directory, tx);
        return [names && { names }];
      });
      slots.forEach((slot, i) => this.install(slot, facts[i], at));
    });
  }

  private register(slot: Slot): void {
    const { directory, name, file } = slot;
    const other = file && this.byFile.get(objectIdToKey(file));
    if (other && other !== slot) this.rest(other);
    if (slot.leases.length > 0 || !this.has(slot)) return;
    if (file) this.byFile.set(objectIdToKey(file), slot);
    const own = this.leases.lease(directory.oid, name === NAMES ? undefined : Uint8Array.from(Buffer.from(name, 'latin1')), slot);
    slot.leases = file ? [own, this.leases.lease(file, undefined, slot)] : [own];
  }

  private install(slot: Slot, fact: Slot['fact'], at: number): void {
    const { facts, traces } = this.budget;
    if (!fact || !this.isCovered(slot, at) || bytesOf(fact) > facts.limit) return;
    [slot.fact, slot.at] = [fact, at];
    traces.delete(slot);
    facts.set(slot, true, bytesOf(fact));
  }
}
