import { DaosError, objectIdClass, type Epoch, type EpochRange, type UnitOid } from '@daos/common';
import { isUnknownRpc } from '@daos/common/internal';
import { vosHistoryRows, type KeyFlavours, type VosExported, type VosHistoryRow, type VosMark, type VosShardExport } from '@daos/vos';

import { Erasure } from '../../../dc/ec/erasure.js';
import { objectIdClassBits } from '../../../key_flavours.js';
import { DkeyReader, historyOf, type Detail, type InTurn, type ReadMember } from './dkey_reader.js';
import { readLostPunches, withPunches, type AkeyPunches } from './lost_punches.js';
import { PartPacker } from './packer.js';
import { restoreDkey, restoreObjectMarks } from './restore.js';
import type { DkeyHistory } from './settled.js';

/** A shard that is lost, of an object with erasure code. */
export interface LostShard {
  readonly unit: UnitOid;
  readonly flavours: KeyFlavours;
  /** Records of a cell. */
  readonly cellRecords: number;
  /** Shards of its group that can be read: all there are. */
  readonly shards: readonly number[];
  /** `vosShardExport` of one of these. What passes is waited for; whatever this throws ends all. */
  readonly read: (shard: number, request: Omit<VosShardExport, 'oid' | 'flavours'>) => Promise<VosExported>;
  /** Runs what holds some MiB of each of these shards. */
  readonly inTurn: InTurn;
  /** A shard of parity has copies of whole stripes, too: see `restoreDkey`. */
  readonly isAllCopied?: boolean;
  /** Those of the container, without which `LostPunches` cannot be found. */
  readonly snapshots?: () => Promise<readonly Epoch[]>;
}

/** The same, with its place and those of the others in the group. */
interface LostMember {
  readonly erasure: Erasure;
  readonly flavours: KeyFlavours;
  readonly lost: number;
  readonly members: readonly number[];
  readonly read: ReadMember;
  readonly inTurn: InTurn;
  readonly isAllCopied: boolean;
  readonly snapshots: LostShard['snapshots'];
}

type Wanted = Pick<VosShardExport, 'epr' | 'withoutData' | 'isOutline' | 'dkeys' | 'anchor'>;

/** Dkeys that are read at a time. */
const DKEYS_MAX = 4;

/**
 * The shard of a lost member: answers `read` as `vosShardExport` would there, computed from the others of its group, a few dkeys at a time. Parts
 * are asked for one after the other.
 */
export class RestoredShard {
  private parts: AsyncGenerator<VosExported> | undefined;
  private count = 0;
  private failure: unknown;
  private readonly group: LostMember;
  private readonly first: number;

  /** DER_DATA_LOSS when too few of the others can be read. */
  constructor(lost: LostShard) {
    const { unit, flavours, cellRecords, shards, read, inTurn, isAllCopied = false, snapshots } = lost;
    const { oid, shard, layoutVersion } = unit;
    const objectClass = objectIdClass(oid);
    const erasure = new Erasure(objectIdClassBits(oid) >>> 24, objectClass, layoutVersion, cellRecords);
    this.first = shard - (shard % objectClass.groupSize);
    const { first } = this;
    const members = shards.map((one) => one - first).sort((a, b) => a - b);
    const readMember: ReadMember = (member, request) => read(first + member, request);
    this.group = { erasure, flavours, lost: shard - first, members, read: readMember, inTurn, isAllCopied, snapshots };
    if (members.length < erasure.dataCells.length) {
      throw new DaosError('DATA_LOSS', `only ${members.length} shards of a group remain, but ${erasure.dataCells.length} are needed`);
    }
  }

  async read({ epr, withoutData = false, isOutline = false, dkeys, anchor }: Wanted): Promise<VosExported> {
    if (!anchor) {
      this.parts = this.partsOf(epr, { withoutData, isOutline }, dkeys);
      this.count = 0;
      this.failure = undefined;
    }
    if (this.failure !== undefined) throw this.failure;
    try {
      if (!this.parts || (anchor && Buffer.from(anchor).readUInt32BE() !== this.count)) {
        throw new DaosError('MISC', 'parts of a restored shard were requested out of order');
      }
      const { value, done } = await this.parts.next();
      if (done) return { rows: new Uint8Array(0), data: [], records: 0, bytes: 0 };
      const next = Buffer.alloc(4);
      next.writeUInt32BE(++this.count);
      return { ...value, next };
    } catch (error) {
      this.failure = error;
      throw error;
    }
  }

  /** Whether a shard with a smaller number than this one has the object, too. */
  async hasEarlier(shard: number, epr: EpochRange): Promise<boolean> {
    const earlier = this.group.members.filter((other) => this.first + other < shard);
    const found = await Promise.all(earlier.map((other) => this.group.read(other, { epr, withoutData: true, bytesMax: 1 })));
    return found.some((part) => marksIn(vosHistoryRows(part)).length > 0);
  }

  private async *partsOf(epr: EpochRange, detail: Detail, dkeys: readonly Uint8Array[] | undefined): AsyncGenerator<VosExported> {
    const { members, read, flavours } = this.group;
    const firsts = await Promise.all(members.map((member) => read(member, { epr, withoutData: true, ...(dkeys && { dkeys: [] }) })));
    const marks = restoreObjectMarks(firsts.map((part) => marksIn(vosHistoryRows(part))));
    const packer = new PartPacker(flavours, detail.withoutData ? punchesOf(marks) : marks);
    let isEmpty = true;
    for (const [i, member] of (dkeys ? [undefined] : members).entries()) {
      for await (const keys of member === undefined ? [dkeys ?? []] : this.dkeysOf(member, firsts[i] as VosExported, epr)) {
        for await (const rows of this.restored(member, keys, epr, detail)) {
          if (rows.length > 0) isEmpty = false;
          yield* packer.add(rows);
        }
      }
    }
    if (!isEmpty || marks.some(({ punchMinor }) => punchMinor > 0)) yield packer.end();
  }

  /** Dkeys that a member has, page by page. */
  private async *dkeysOf(member: number, first: VosExported, epr: EpochRange): AsyncGenerator<Uint8Array[]> {
    let last: Uint8Array | undefined;
    for (let part: VosExported | undefined = first; part;) {
      const keys: Uint8Array[] = [];
      for (const row of vosHistoryRows(part)) {
        // one that goes on in the next part is named again there
        if (row.kind !== 'dkey' || (last && Buffer.compare(last, row.key) === 0)) continue;
        last = Uint8Array.from(row.key);
        keys.push(last);
      }
      yield keys;
      part = part.next && (await this.group.read(member, { epr, withoutData: true, anchor: part.next }));
    }
  }

  /** Rows of some dkeys, some of which are read ahead. `member` has listed them, unless the caller has named them. */
  private async *restored(
    member: number | undefined,
    keys: readonly Uint8Array[],
    epr: EpochRange,
    detail: Detail,
  ): AsyncGenerator<VosHistoryRow[]> {
    for (let from = 0; from < keys.length; from += DKEYS_MAX) {
      const begun = keys.slice(from, from + DKEYS_MAX).map((key) => {
        const rows = this.restoredDkey(member, key, epr, detail);
        const first = rows.next();
        first.catch(() => undefined);
        return { rows, first };
      });
      for (const { rows, first } of begun) {
        for (let next = await first; !next.done; next = await rows.next()) yield next.value;
      }
    }
  }

  /** Each dkey is on several members: nothing unless it is this one's turn. */
  private async *restoredDkey(
    member: number | undefined,
    key: Uint8Array,
    epr: EpochRange,
    detail: Detail,
  ): AsyncGenerator<VosHistoryRow[]> {
    const { withoutData, isOutline } = detail;
    const { erasure, lost, members, read, inTurn, isAllCopied } = this.group;
    const tellers = erasure.membersOf(key, erasure.parityCells).filter((one) => members.includes(one));
    const isOthers = (first: number | undefined): boolean => member !== undefined && first !== member;
    if (tellers.length > 0 && isOthers(tellers[0])) return;
    const heads = tellers.length > 0 ? undefined : await this.headsOf(key, epr);
    if (heads && !withoutData && isOthers(members[heads.findIndex(({ dkey }) => dkey.length > 0)])) return;
    // Without data, the epochs are those that no shard has aggregated.
    const punches = heads && !withoutData ? await this.lostPunches(key, heads, epr) : new Map<string, Epoch[]>();
    yield* new DkeyReader(read, members, key, detail, inTurn).read(epr, (histories) => {
      const byCell = new Map(
        histories.map((history, i): [number, DkeyHistory] => {
          const head = heads?.[i];
          const whole = head ? { ...withPunches(history, punches), object: head.object, dkey: head.dkey } : history;
          return [erasure.cellAt(key, members[i] as number), whole];
        }),
      );
      const rows = restoreDkey(erasure, erasure.cellAt(key, lost), byCell, key, { isAllCopied, isOutline });
      return withoutData ? punchesIn(rows) : rows;
    });
  }

  private async lostPunches(key: Uint8Array, heads: readonly DkeyHistory[], { hi }: EpochRange): Promise<AkeyPunches> {
    const { members, read, inTurn, snapshots } = this.group;
    async function* outline(index: number): AsyncGenerator<DkeyHistory> {
      const member = members[index] as number;
      let anchor: Uint8Array | undefined;
      do {
        const request = { epr: { lo: 0n, hi }, dkeys: [key], ...(anchor && { anchor }) };
        const part = await read(member, { ...request, isOutline: true }).catch((error: unknown) => {
          // An engine of 0.7.0 serves no outlines.
          if (!isUnknownRpc(error)) throw error;
          return read(member, request);
        });
        yield historyOf(vosHistoryRows(part));
        anchor = part.next;
      } while (anchor);
    }
    return snapshots ? inTurn(() => readLostPunches({ heads, outline, snapshots })) : new Map();
  }

  /** What became of the object and a dkey from the beginning, as each member has it. */
  private async headsOf(key: Uint8Array, { hi }: EpochRange): Promise<DkeyHistory[]> {
    const { members, read } = this.group;
    const epr = { lo: 0n, hi };
    const parts = await Promise.all(members.map((member) => read(member, { epr, dkeys: [key], withoutData: true, bytesMax: 1 })));
    return parts.map((part) => historyOf(vosHistoryRows(part)));
  }
}

function marksIn([first]: readonly VosHistoryRow[]): readonly VosMark[] {
  return first?.kind === 'object' ? first.marks : [];
}

function punchesOf(marks: readonly VosMark[]): VosMark[] {
  return marks.filter(({ punchMinor }) => punchMinor > 0).map((mark) => ({ ...mark, updateMinor: 0 }));
}

/** Without what was made: a shard that was written to knows that by itself. Keys of which nothing is left go. */
function punchesIn(rows: readonly VosHistoryRow[]): VosHistoryRow[] {
  const left: VosHistoryRow[] = [];
  for (const row of rows) {
    if (row.kind === 'value') left.push(row);
    else {
      dropEmpty(left, row.kind);
      left.push({ ...row, marks: punchesOf(row.marks) });
    }
  }
  dropEmpty(left, 'dkey');
  return left;
}

/** Heads at the end that say nothing, before another one of this kind. */
function dropEmpty(rows: VosHistoryRow[], before: VosHistoryRow['kind']): void {
  for (let last = rows.at(-1); last && last.kind !== 'value' && last.marks.length === 0; last = rows.at(-1)) {
    if (last.kind === 'dkey' && before === 'akey') return;
    rows.pop();
  }
}
