import { EPOCH_MAX, IodType, QueryFlag, isDaosError, type Epoch, type Iod, type UnitOid } from '@daos/common';
import type { ShardPlace } from '@daos/placement';
import {
  vosHistoryRows,
  vosShardCopy,
  vosShardDigests,
  vosShardExport,
  vosShardImport,
  type VosContainer,
  type VosShardExport,
} from '@daos/vos';
import { vosShardOverwrite } from '@daos/vos/internal';

import { DcObject, DcTx, dcObjFetch, dcObjListAkeys, dcObjListDkeys, dcObjQueryKey } from '../../src/dc/index.js';
import { RestoredShard } from '../../src/ds/index.js';
import { outdatedDkeys } from '../../src/ds/internal.js';
import { mergeDkey, type MergedDkey, type MergedGroup } from '../../src/ds/merge/merge_dkey.js';
import type { EcSystem } from '../ec/ec_system.js';
import { ARRAY, CELL_RECORDS, DKEY, RECORDS, SINGLE, byteOf, type Operation, type State } from './operations.js';

const IODS: Iod[] = [
  { akey: ARRAY, type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: BigInt(RECORDS) }] },
  { akey: SINGLE, type: IodType.SINGLE, size: 0, recxs: [] },
];

/** An object whose shards leave and return without a change of the pool map, so that each object can lose another one. */
class PlacedObject extends DcObject {
  absent: readonly number[] = [];
  filling: readonly number[] = [];

  override placesOf(group: number): readonly ShardPlace[] {
    const present = super.placesOf(group).filter(({ shard }) => !this.absent.includes(shard));
    return present.map((place) => (this.filling.includes(place.shard) ? { ...place, rebuilding: true } : place));
  }
}

/** One object of one redundancy group, beside its model. Shards are named by their cells. */
export class Group {
  /** After each transaction, and before the first. */
  readonly states: State[] = [{}];
  readonly cells: readonly number[];
  private readonly obj: PlacedObject;
  private readonly ranks: readonly number[];
  /** Of all shards when the rebuild began. A copy lowers it. */
  private aggregatedTo = 0n;

  constructor(
    private readonly system: EcSystem,
    className: string,
  ) {
    const { cont, oid } = system.open(className, CELL_RECORDS);
    this.obj = new PlacedObject(cont, oid, true);
    this.ranks = this.obj.placesOf(0).map(({ rank }) => rank);
    this.cells = this.ranks.map((_, cell) => cell);
  }

  get object(): DcObject {
    return this.obj;
  }

  /** A transaction with a punch reads first, which only the shards in service check. */
  async commit(operations: readonly Operation[]): Promise<void> {
    const { obj, states } = this;
    const tx = operations.length > 1 ? new DcTx(obj.cont) : undefined;
    if (tx && operations.some(({ name }) => name.startsWith('punch'))) await dcObjFetch(obj, DKEY, IODS.slice(1), [], { tx });
    let state = states.at(-1) as State;
    for (const [position, operation] of operations.entries()) {
      const byte = byteOf(operations, position, states.length);
      await operation.run(obj, byte, tx);
      state = operation.apply(state, byte);
    }
    await tx?.commit();
    states.push(state);
  }

  /** The shards get no more modifications. */
  leave(cells: readonly number[]): void {
    this.obj.absent = cells.map((cell) => this.shardOf(cell));
  }

  async discardAfter(cells: readonly number[], epoch: Epoch): Promise<void> {
    for (const shard of cells.map((cell) => this.shardOf(cell)))
      await this.vos(shard).discard({ lo: epoch + 1n, hi: EPOCH_MAX }, this.unit(shard));
  }

  async wipe(): Promise<void> {
    for (const shard of this.obj.absent) await this.vos(shard).objectDelete(this.unit(shard));
  }

  /** The absent shards get modifications again, but no reads. */
  beginRebuild(): void {
    this.obj.filling = [...this.obj.filling, ...this.obj.absent];
    this.obj.absent = [];
    this.aggregatedTo = this.vos(0).query().hae;
  }

  /** Fills them as a rebuild of this epoch does. Returns the number of values that were copied. */
  async finishRebuild(epoch: Epoch, snapshots: readonly Epoch[], infersPunches = true): Promise<number> {
    const { obj } = this;
    const { flavours } = obj;
    const shards = obj.placesOf(0).flatMap(({ shard, rebuilding }) => (rebuilding ? [] : [shard]));
    const read = (shard: number, request: Omit<VosShardExport, 'oid' | 'flavours'>) =>
      vosShardExport(this.vos(shard), { ...request, oid: this.unit(shard), flavours });
    let copied = 0;
    for (const shard of obj.filling) {
      const [vos, unit, source] = [this.vos(shard), this.unit(shard), shards[0] as number];
      const copy = { oid: unit, flavours, epoch, settled: 0n, retry: (error: unknown) => Promise.reject(error as Error) };
      if (!obj.erasure) {
        const digests = (request: object) =>
          vosShardDigests(this.vos(source), { epr: { lo: 0n, hi: epoch }, ...request, oid: this.unit(source), flavours });
        copied += (await vosShardCopy(vos, { ...copy, read: (request) => read(source, request), digests })).records;
        continue;
      }
      const lost = { unit, flavours, cellRecords: CELL_RECORDS, shards, read, ...(infersPunches && { snapshots: async () => snapshots }) };
      const open = () => new RestoredShard({ ...lost, inTurn: (work) => work() });
      const [restored, outline, aggregatedTo] = [open(), open(), this.aggregatedTo];
      const outdated = () =>
        outdatedDkeys({
          ...{ unit, cellRecords: CELL_RECORDS, snapshots, aggregatedTo, epoch },
          own: (request) => read(shard, request),
          current: (request) => outline.read(request),
        });
      copied += (await vosShardCopy(vos, { ...copy, read: (request) => restored.read(request), outdated })).records;
    }
    obj.filling = [];
    return copied;
  }

  /** Takes over what `vosShardExport` has returned for each shard. */
  async load(shards: readonly Uint8Array[], state: State): Promise<void> {
    for (const [shard, rows] of shards.entries()) await vosShardImport(this.vos(shard), this.unit(shard), { rows, data: [] });
    this.states.push(state);
  }

  /** As `daos container check --repair`. */
  repair(now: Epoch, aggregatedTo: Epoch, snapshots: readonly Epoch[] = []): Promise<MergedDkey> {
    const { flavours } = this.obj;
    const refuse = () => Promise.reject(new Error('this repair deletes nothing'));
    const group: MergedGroup = {
      ...{ unit: this.unit(0), flavours, cellRecords: CELL_RECORDS, snapshots, repairsUpTo: now },
      shards: this.cells.map((shard) => ({ shard, moment: EPOCH_MAX, isComplete: false, aggregatedTo })),
      read: (shard, request) => vosShardExport(this.vos(shard), { ...request, oid: this.unit(shard), flavours }),
      write: async (shard, part) => void (await vosShardOverwrite(this.vos(shard), this.unit(shard), part)),
      discardAfter: refuse,
      deleteAkey: refuse,
    };
    return mergeDkey(group, DKEY);
  }

  /** For each cell, all that it stores up to a point, as text. `points` lie between the transactions, and stand for their epochs. */
  async stored(points: readonly Epoch[]): Promise<((point: number) => string)[]> {
    const all = [];
    for (const cell of this.cells) {
      const shard = this.shardOf(cell);
      const where = { oid: this.unit(shard), flavours: this.obj.flavours, epr: { lo: 0n, hi: EPOCH_MAX } };
      const facts: { point: number; text: string }[] = [];
      const add = (epoch: Epoch, text: string): void => {
        const point = points.findIndex((one) => one >= epoch);
        facts.push({ point, text: `${point} ${text}` });
      };
      let name = '';
      for (const row of vosHistoryRows(await vosShardExport(this.vos(shard), where))) {
        if (row.kind === 'value') {
          const { epoch, minor, recx, size, data, isDamaged } = row.version;
          if (isDamaged) throw new Error(`cell ${cell} has a damaged value`);
          add(epoch, `${name} ${minor} ${recx?.idx} ${recx?.nr} ${size} ${data.subarray(0, RECORDS).join()} ${data.at(-1)}`);
          continue;
        }
        name = row.kind === 'akey' ? String.fromCharCode(...row.key) : row.kind;
        for (const { epoch, updateMinor, punchMinor } of row.marks) add(epoch, `${name} ${updateMinor} ${punchMinor}`);
      }
      all.push((upTo: number) => facts.flatMap(({ point, text }) => (point <= upTo ? [text] : [])).join());
    }
    return all;
  }

  /** What a client reads from these cells alone, in the form of `describe`. */
  async read(cells: readonly number[], epoch: Epoch): Promise<string> {
    const obj = new PlacedObject(this.obj.cont, this.obj.oid, false);
    obj.absent = this.cells.flatMap((cell) => (cells.includes(cell) ? [] : [this.shardOf(cell)]));
    const [array, single] = await dcObjFetch(obj, DKEY, IODS, [Buffer.alloc(RECORDS)], { epoch });
    const akeys = (await dcObjListAkeys(obj, DKEY, { epoch })).items.map((key) => Buffer.from(key).toString());
    const dkeys = (await dcObjListDkeys(obj, { epoch })).items.length;
    const last = await dcObjQueryKey(obj, QueryFlag.MAX | QueryFlag.RECX, { dkey: DKEY, akey: ARRAY }, { epoch }).catch(
      (error: unknown) => {
        if (!isDaosError(error, 'NONEXIST')) throw error;
      },
    );
    const end = last?.recx ? last.recx.idx + last.recx.nr : 0;
    return textOf(dkeys, akeys, [...(array?.data ?? [])], Number(end), `${single?.size} x ${[...new Set(single?.data)].join()}`);
  }

  private shardOf(cell: number): number {
    return this.obj.erasure?.memberOf(DKEY, cell) ?? cell;
  }

  private vos(shard: number): VosContainer {
    return this.system.targets.at(this.ranks[shard] as number).container;
  }

  private unit(shard: number): UnitOid {
    return { oid: this.obj.oid, shard, layoutVersion: this.obj.cont.objectVersion };
  }
}

export function describe({ array, single }: State): string {
  const akeys = [...(array ? [String(ARRAY)] : []), ...(single ? [String(SINGLE)] : [])];
  const bytes = array ?? Array<number>(RECORDS).fill(0);
  return textOf(Math.min(1, akeys.length), akeys, bytes, bytes.findLastIndex(Boolean) + 1, `${single?.size ?? 0} x ${single?.byte ?? ''}`);
}

function textOf(dkeys: number, akeys: string[], bytes: readonly number[], end: number, single: string): string {
  return `${dkeys} dkeys, akeys [${akeys.sort().join()}], array [${bytes.join()}] ends at ${end}, single ${single}`;
}
