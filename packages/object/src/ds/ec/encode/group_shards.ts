import { targetTag, type CallOptions, type CallResult, type Endpoint, type RpcDef } from '@daos/cart';
import { DaosError, type Epoch, type Uuid } from '@daos/common';
import type { Dtx, DtxOrder, DtxParticipant } from '@daos/dtx/ds';
import type { ShardPlace } from '@daos/placement';
import { DtxHandle, type DtxId, type VosContainer } from '@daos/vos';

import { OBJ_EC_AGGREGATE, OBJ_EC_CELLS, type ObjCodedArray } from '../../../rpc.js';
import type { PastCell } from './past_cells.js';
import { readCells, type ArrayPlace, type ReadCells, type WantedCell } from './read_cells.js';
import { restateCells, shardsOf, sumsOf, type ShardCell } from './shard_cells.js';

/** What the leader of a group needs of its target. */
export interface GroupHost {
  readonly pool: Uuid;
  readonly rank: number;
  readonly target: number;
  readonly dtx: Pick<Dtx, 'lead'>;
  now(): Epoch;
  call<Req, Rep>(to: Endpoint, rpc: RpcDef<Req, Rep>, input: Req, options: CallOptions): Promise<CallResult<Rep>>;
}

const CALL_TIMEOUT_MS = 10_000;

/** The shards of a group, all in service, as the one that encodes its stripes works with them. In one transaction. */
export class GroupShards {
  private readonly id: DtxId;
  /** Reads the group as of one moment. */
  readonly reader: DtxHandle;

  constructor(
    private readonly host: GroupHost,
    private readonly container: VosContainer,
    private readonly array: ArrayPlace,
    /** By cell of the dkey. */
    private readonly places: readonly ShardPlace[],
    client: Uuid,
  ) {
    const epoch = host.now();
    this.id = { uuid: client, hlc: epoch };
    this.reader = new DtxHandle({ id: this.id, epoch, modificationCount: 0, isLeader: false });
  }

  /** Copies that this target has of cells. Undefined when they are not whole. */
  readCopies(wanted: readonly WantedCell[]): Promise<ReadCells | undefined> {
    return readCells(this.container, this.array, wanted, this.reader);
  }

  /** Cells of data where they belong. */
  async readData(cell: number, wanted: readonly WantedCell[]): Promise<ReadCells | undefined> {
    const { host, array } = this;
    const place = this.places[cell] as ShardPlace;
    const recxs = wanted.map(({ own }) => own);
    if (this.isHere(place)) {
      const here = { ...array, oid: { ...array.oid, shard: place.shard } };
      return readCells(
        this.container,
        here,
        recxs.map((own) => ({ at: own, own })),
        this.reader,
      );
    }
    const cellRecords = Number(recxs[0]?.nr ?? 0n);
    const cells = recxs.map(({ idx }) => idx);
    const to = { rank: place.rank, tag: targetTag(place.target) };
    const { output, data } = await host.call(
      to,
      OBJ_EC_CELLS,
      { ...this.subject(this.reader.epoch), shard: place.shard, cells, cellRecords },
      { timeoutMs: CALL_TIMEOUT_MS },
    );
    const { size, epochs, checksumType: type, checksumChunk: chunkBytes, checksums } = output;
    if (size === 0) return undefined;
    const length = size * cellRecords;
    if (data.length !== length * cells.length || epochs.length !== cells.length || (type !== 0 && checksums.length !== cells.length))
      throw new DaosError('PROTO', 'the cells received do not have the requested length');
    return {
      size,
      cells: epochs.map((epoch, i) => ({
        epoch,
        bytes: data.subarray(i * length, (i + 1) * length),
        checksums: sumsOf(type, chunkBytes, checksums[i]),
      })),
    };
  }

  /** Has all shards add cells to their past, or none. */
  async write(version: number, size: number, past: readonly (readonly PastCell[])[]): Promise<void> {
    const { host, id, array, container, places } = this;
    const byTarget = new Map<string, { readonly participant: DtxParticipant; readonly cells: ShardCell[] }>();
    // this target leads
    const order = [...places.keys()].sort((a, b) => Number(this.isHere(places[b])) - Number(this.isHere(places[a])));
    for (const cell of order) {
      const { rank, target, shard } = places[cell] as ShardPlace;
      const name = `${rank}.${target}`;
      let one = byTarget.get(name);
      if (!one) byTarget.set(name, (one = { participant: { rank, target, shard }, cells: [] }));
      one.cells.push(...(past[cell] as readonly PastCell[]).map((part) => ({ ...part, shard })));
    }
    const all = [...byTarget.values()];
    const cellsOf = (to: DtxParticipant): readonly ShardCell[] => all.find(({ participant }) => participant === to)?.cells ?? [];
    const participants = all.map(({ participant }) => participant);
    const own = all[0]?.cells ?? [];
    await host.dtx.lead({
      id,
      place: { pool: host.pool, container: container.uuid },
      participants,
      version,
      isResent: false,
      modificationCount: shardsOf(own).length,
      make: (dtx) => restateCells(container, array, size, own, dtx),
      send: (to, what) => this.send(to, what, version, participants, size, cellsOf(to)),
    });
  }

  private async send(
    to: DtxParticipant,
    { epoch, isResent }: DtxOrder,
    mapVersion: number,
    participants: readonly DtxParticipant[],
    size: number,
    cells: readonly ShardCell[],
  ): Promise<void> {
    const form = cells.find(({ checksums }) => checksums)?.checksums;
    await this.host.call(
      { rank: to.rank, tag: targetTag(to.target) },
      OBJ_EC_AGGREGATE,
      {
        ...this.subject(epoch),
        mapVersion,
        isResent,
        participants: participants.flatMap(({ rank, target, shard }) => [rank, target, shard]),
        size,
        checksumType: form?.type ?? 0,
        checksumChunk: form?.chunkBytes ?? 0,
        cells: cells.map(({ shard, recx, epoch: since, checksums }) => ({ shard, ...recx, epoch: since, checksums: checksums?.bytes })),
      },
      { timeoutMs: CALL_TIMEOUT_MS, data: cells.map(({ bytes }) => bytes) },
    );
  }

  private subject(epoch: Epoch): ObjCodedArray {
    const { id, host, container, array } = this;
    const { oid, layoutVersion } = array.oid;
    const { dkey, akey } = array;
    return { pool: host.pool, container: container.uuid, dtiClient: id.uuid, dtiHlc: id.hlc, epoch, oid, layoutVersion, dkey, akey };
  }

  private isHere(place: ShardPlace | undefined): boolean {
    return place?.rank === this.host.rank && place.target === this.host.target;
  }
}
