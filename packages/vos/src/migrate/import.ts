import { DaosError, IodType, type Epoch, type UnitOid } from '@daos/common';
import type { VeaReservation } from '@daos/vea';

import { stateOf } from '../container.js';
import type { Container } from '../container_state.js';
import { DtxState, type ActiveDtx } from '../dtx/active_dtx.js';
import { dtxIdText } from '../dtx/dtx_id.js';
import { EMPTY, ownCopy } from '../layout/bytes.js';
import type { AkeyHead, DkeyHead, Head, ObjectHead } from '../layout/head.js';
import { VosFlag } from '../ops/flags.js';
import { reserveValue, type PlacedPart } from '../ops/space/placement.js';
import { SPACE_PER_UPDATE_BYTES, SPACE_PER_VALUE_BYTES } from '../space.js';
import type { KeyFlavours, VosContainer } from '../types.js';
import { ValueRecord, type RecordState } from '../value/value_record.js';
import {
  partSlices,
  type AkeyRow,
  type CopiedLog,
  type DkeyRow,
  type ObjectRow,
  type PartRow,
  type PartSlice,
  type ValueRow,
  type VosShardPart,
} from './part.js';

export interface VosImported {
  /** Values that were not there yet. */
  readonly records: number;
  readonly bytes: number;
  /** Log entries that were missing or wrong. */
  readonly changes: number;
}

/** Begins a piece of work, of a millisecond or so, when this target may do it; ends with it. */
export type InTurn = <T>(work: () => Promise<T>) => Promise<T>;

/**
 * Adds a part of an object to one of this shard, beside what is there: what it has already stays as it is, so a part may come again. Resolves
 * when it is durable. The shard serves no readers until it has all parts: then its history is that of the other one.
 * Writes of a transaction in doubt stay undecided here, and `onDoubt` is called.
 *
 * DER_INPROGRESS when an undecided transaction is in the way, DER_UPDATE_AGAIN while the object is being discarded, DER_OVERLOAD_RETRY: try
 * again. DER_NOSPACE, DER_NVME_IO.
 */
export function vosShardImport(
  container: VosContainer,
  oid: UnitOid,
  part: VosShardPart,
  inTurn: InTurn = (work) => work(),
  onDoubt?: () => void,
): Promise<VosImported> {
  return importPart(container, oid, part, inTurn, { onDoubt });
}

/** As `vosShardImport`, but a value replaces a committed one of the same version, which may be corrupt. */
export function vosShardOverwrite(container: VosContainer, oid: UnitOid, part: VosShardPart): Promise<VosImported> {
  return importPart(container, oid, part, (work) => work(), { overwrites: true });
}

interface ImportMode {
  readonly overwrites?: boolean;
  readonly onDoubt?: (() => void) | undefined;
}

export async function importPart(
  container: VosContainer,
  oid: UnitOid,
  part: VosShardPart,
  inTurn: InTurn,
  mode: ImportMode,
): Promise<VosImported> {
  const beside = part.data.values();
  const total = { records: 0, bytes: 0, changes: 0 };
  for (const slice of partSlices(part.rows)) {
    const { records, bytes, changes } = await inTurn(async () => new Import(stateOf(container), oid, slice, beside, mode).run());
    total.records += records;
    total.bytes += bytes;
    total.changes += changes;
  }
  await stateOf(container).store.umem.durable();
  return total;
}

/** A value with its bytes, and its place in the data file if it goes there. */
interface Arrival {
  /** Of a value for the data file only when it is written there with the record. */
  readonly data: Uint8Array;
  readonly pieces: readonly PlacedPart[] | undefined;
}

/** The import of one slice. */
class Import {
  private readonly arrivals = new Map<ValueRow, Arrival>();
  private readonly reserved = new Set<VeaReservation>();
  private flavours: KeyFlavours = { dkey: 'hashed', akey: 'hashed' };
  private object: ObjectHead | undefined;
  private dkey: DkeyHead | undefined;
  private dkeyName: Uint8Array = EMPTY;
  /** What the other shard says of the dkey. */
  private dkeyLog: CopiedLog = { entries: [], isCorrupted: false };
  private akey: AkeyHead | undefined;
  private noted: { readonly dkey: DkeyHead | undefined; readonly epoch: Epoch } | undefined;
  private oldest: Epoch | undefined;
  private newest: Epoch = 0n;
  private records = 0;
  private bytes = 0;
  private changes = 0;

  constructor(
    private readonly container: Container,
    private readonly oid: UnitOid,
    private readonly slice: PartSlice,
    /** The part's remaining values that stand beside its rows. */
    private readonly beside: Iterator<Uint8Array, undefined>,
    private readonly mode: ImportMode,
  ) {}

  async run(): Promise<VosImported> {
    const { container, reserved } = this;
    const { umem, data } = container.store;
    const writes = this.writeData();
    try {
      if (writes.length > 0) {
        await Promise.all([...writes, data.flush()]);
        container.checkOpen();
        // small values are still to be written
        data.checkDevice(this.slice.bytes);
      }
      umem.touch();
      try {
        for (const row of this.slice.rows) this.apply(row);
      } finally {
        this.end();
      }
    } finally {
      // a block may be handed out again only when nothing is on its way to it
      await Promise.allSettled(writes);
      data.cancel([...reserved]);
    }
    const { records, bytes, changes } = this;
    return { records, bytes, changes };
  }

  /** Finds room for all values, and starts to write the larger ones for the data file. Small ones need no flush: the log has them, too. */
  private writeData(): Promise<void>[] {
    const { data, space } = this.container.store;
    const { slice, beside } = this;
    const values = slice.rows.filter((row): row is ValueRow => row.kind === 'value');
    space.steerValues();
    let indexBytes = SPACE_PER_UPDATE_BYTES + slice.bytes + SPACE_PER_VALUE_BYTES * slice.rows.length;
    let fileBytes = 0;
    const large: [ValueRow, Uint8Array][] = [];
    for (const row of values) {
      const bytes = row.isBeside ? beside.next().value : row.record.data;
      if (bytes?.length !== row.record.dataBytes) {
        throw new DaosError('PROTO', `${bytes?.length ?? 0} bytes were received for a value of ${row.record.dataBytes} bytes`);
      }
      if (bytes.length > 0 && data.takes(bytes.length)) {
        fileBytes += bytes.length;
        large.push([row, bytes]);
      } else {
        if (row.isBeside) indexBytes += bytes.length;
        this.arrivals.set(row, { data: bytes, pieces: undefined });
      }
    }
    space.checkUpdate(indexBytes, fileBytes, VosFlag.REBUILD);
    if (fileBytes === 0) return [];
    data.checkDevice(fileBytes);
    const parts: PlacedPart[] = [];
    const logged = new Set<VeaReservation>();
    try {
      for (const [row, bytes] of large) {
        const first = parts.length;
        reserveValue(data, bytes, !row.record.isExtent, parts);
        const pieces = parts.slice(first);
        const { reservation } = pieces[0] as PlacedPart;
        const isLogged = pieces.length === 1 && data.isLogged(reservation, bytes.length);
        if (isLogged) logged.add(reservation);
        this.arrivals.set(row, { data: isLogged ? bytes : EMPTY, pieces });
      }
    } catch (error) {
      data.cancel(parts.map(({ reservation }) => reservation));
      throw error;
    }
    for (const { reservation } of parts) this.reserved.add(reservation);
    return parts.flatMap(({ reservation, bytes }) => (logged.has(reservation) ? [] : [data.write(reservation, bytes)]));
  }

  private apply(row: PartRow): void {
    switch (row.kind) {
      case 'object':
        return this.applyObject(row);
      case 'dkey':
        return this.applyDkey(row);
      case 'akey':
        return this.applyAkey(row);
      case 'value':
        return this.applyValue(row);
    }
  }

  private applyObject(row: ObjectRow): void {
    const { flavours, maxWrite } = row;
    const { container, oid } = this;
    const { heads } = container;
    this.flavours = flavours;
    let object = heads.findObject(container.no, oid);
    if (object && container.holds.isDiscarding(object.no)) throw new DaosError('UPDATE_AGAIN', 'the object is being discarded');
    if (!object) {
      object = heads.newObject(container.no, oid);
      container.objectMade();
      heads.modified(object);
    }
    container.ledger.mark(object);
    this.object = object;
    this.dkey = this.akey = undefined;
    this.newest = maxWrite;
    this.merge(object, row);
  }

  private applyDkey(row: DkeyRow): void {
    const { key, log } = row;
    const { heads } = this.container;
    const { no } = above(this.object);
    this.dkey = heads.findDkey(no, key, this.flavours.dkey);
    if (!this.dkey) heads.modified((this.dkey = heads.newDkey(no, key, this.flavours.dkey)));
    this.dkeyLog = log;
    this.dkeyName = key;
    this.akey = undefined;
    this.merge(this.dkey, row);
  }

  private applyAkey(row: AkeyRow): void {
    const { key, type, log } = row;
    const { heads } = this.container;
    const dkey = above(this.dkey);
    this.akey = heads.findAkey(dkey.no, key, this.flavours.akey);
    if (!this.akey) heads.modified((this.akey = heads.newAkey(dkey.no, key, this.flavours.akey)));
    const { akey } = this;
    if (akey.kind === IodType.NONE && type !== IodType.NONE) {
      akey.kind = type;
      heads.modified(akey);
    }
    this.merge(akey, row);
    this.correctDkey(dkey, log);
  }

  /**
   * A punch of the last akey also punches the dkey. Before the fill began, this shard decided that without the older akeys. So wherever an
   * akey was punched, the dkey is punched exactly as on the source.
   */
  private correctDkey(dkey: DkeyHead, { entries }: CopiedLog): void {
    for (const { epoch, punchMinor } of entries) {
      if (punchMinor === 0) continue;
      const theirs = this.dkeyLog.entries.find((entry) => entry.epoch === epoch);
      if (dkey.log.at(epoch)?.punchMinor === theirs?.punchMinor || !dkey.log.dropPunch(epoch)) continue;
      if (theirs) dkey.log.merge(theirs);
      this.note(epoch);
      this.changes++;
      this.container.heads.modified(dkey);
    }
  }

  private applyValue(row: ValueRow): void {
    const { singles, extents } = this.container.store;
    const akey = above(this.akey);
    const { record } = row;
    this.met(record.epoch);
    const present = record.isExtent ? extents.find(akey, record) : singles.recordAt(akey, record.epoch);
    if (present && !this.isLeftOver(present.owner) && !(this.mode.overwrites && present.owner === 0)) return;
    const { epoch, minor, lo, hi, isExtent } = record;
    const owner = this.ownerAt(row, epoch);
    const stored = owner === 0 ? this.stored(row) : this.stored(row).with({ owner });
    if (owner !== 0) this.container.dtx.record(owner, { kind: isExtent ? 'extent' : 'single', place: akey, epoch, minor, lo, hi });
    if (record.isExtent) extents.write(akey, stored);
    else singles.write(akey, stored);
    this.container.heads.modified(akey);
    this.note(epoch);
    this.records++;
    this.bytes += record.dataBytes;
  }

  /** The record as it stands here: with own copies of its bytes, or at its place in the data file. */
  private stored(row: ValueRow): ValueRecord {
    const { epoch, minor, size, wholeSize, lo, hi, isExtent, checksums, isCorrupted } = row.record;
    const { data, pieces } = this.arrivals.get(row) as Arrival;
    const sums = checksums && { ...checksums, bytes: ownCopy(checksums.bytes) };
    for (const { reservation } of pieces ?? []) {
      if (data.length > 0) void this.container.store.data.writeAlongside(reservation, data);
      this.container.store.data.publish(reservation);
      this.reserved.delete(reservation);
    }
    const block = pieces?.[0]?.reservation.offset ?? -1;
    const places =
      pieces && pieces.length > 1 && pieces.map(({ reservation: { offset }, bytes }) => ({ block: offset, bytes: bytes.length }));
    const state: RecordState | undefined =
      isCorrupted || places || wholeSize !== undefined
        ? { wholeSize, ...(isCorrupted && { isCorrupted }), ...(places && { pieces: places }) }
        : undefined;
    const inIndex = pieces || data.length === 0 ? EMPTY : ownCopy(data);
    return new ValueRecord(epoch, minor, size, lo, hi, isExtent, block, sums, inIndex, false, state);
  }

  private merge(head: Head, row: ObjectRow | DkeyRow | AkeyRow): void {
    const { entries, isCorrupted } = row.log;
    const { log } = head;
    const { version } = log;
    for (const entry of entries) {
      this.met(entry.epoch);
      const own = log.at(entry.epoch);
      const owner = own?.owner === 0 ? 0 : this.ownerAt(row, entry.epoch, entry.punchMinor > 0);
      if (own && own.owner !== 0 && own.owner !== owner) {
        if (!this.isLeftOver(own.owner)) throw this.undecided(own.owner);
        log.abort(entry.epoch, own.owner);
      }
      if (!log.merge(entry, owner)) continue;
      if (row.kind !== 'object' || entry.punchMinor > 0) this.note(entry.epoch);
      this.changes++;
      if (owner !== 0) this.container.dtx.record(owner, { kind: 'log', place: head, epoch: entry.epoch, minor: 0, lo: 0n, hi: 0n });
      // at once: a later entry may have to wait, and a retry skips this one
      this.container.heads.modified(head);
    }
    if (isCorrupted && log.markCorrupted()) this.changes++;
    if (log.version !== version) this.container.heads.modified(head);
  }

  /** The local owner of what a row has at an epoch; 0: it is committed. The creation of an object locks nothing. */
  private ownerAt({ kind, doubts }: PartRow, epoch: Epoch, isPunch = false): number {
    const dtx = doubts?.find((one) => one.epoch === epoch);
    if (!dtx) return 0;
    const { oid } = this;
    const dkey = kind === 'object' ? undefined : this.dkeyName;
    const owner = this.container.dtx.adopt(dtx, oid, dkey || isPunch ? { oid, dkey } : undefined);
    this.mode.onDoubt?.();
    return owner;
  }

  /** Logs a change of the current dkey, or of the object before the first one. */
  private note(epoch: Epoch): void {
    const { dkey, noted } = this;
    if (noted?.epoch === epoch && noted.dkey === dkey) return;
    this.noted = { dkey, epoch };
    this.container.changes.note(epoch, above(this.object), dkey);
  }

  private met(epoch: Epoch): void {
    if (epoch > this.newest) this.newest = epoch;
    if (this.oldest === undefined || epoch < this.oldest) this.oldest = epoch;
  }

  /** The rows of an object are made. */
  private end(): void {
    const { object, container, newest, oldest } = this;
    if (!object) return;
    if (object.wrote(newest)) container.heads.modified(object);
    container.wrote(newest);
    if (oldest !== undefined) container.cameIn(oldest);
    this.object = undefined;
  }

  /** Written by a transaction that is not there any more, or was aborted. */
  private isLeftOver(owner: number): boolean {
    if (owner === 0) return false;
    const dtx = this.open(owner);
    return !dtx || dtx.state === DtxState.ABORTED;
  }

  private undecided(owner: number): DaosError {
    const dtx = this.open(owner);
    return new DaosError('INPROGRESS', `transaction ${dtx ? dtxIdText(dtx.id) : owner} is not decided yet`);
  }

  private open(owner: number): ActiveDtx | undefined {
    return this.container.dtx.byOwner(owner);
  }
}

/** What a row is below. DER_PROTO when that did not come before it. */
function above<H extends Head>(head: H | undefined): H {
  if (!head) throw new DaosError('PROTO', 'a migrated shard part does not begin with its object');
  return head;
}
