import type { CallOptions, CallResult, Endpoint, RpcDef } from '@daos/cart';
import {
  ChecksumType,
  ComponentStatus,
  DaosError,
  isDaosError,
  MapOp,
  ObjectType,
  objectClassByName,
  objectIdEncode,
  poolMapBuild,
  poolMapUpdate,
  type DerName,
  type Epoch,
  type PoolMap,
  type UnitOid,
} from '@daos/common';
import type { DcCont } from '@daos/container/dc';
import { Placement, type ShardPlace } from '@daos/placement';
import { vosShardCopy, vosShardExport, type EcStripe, type VosContainer, type VosExported, type VosShardExport } from '@daos/vos';

import { dcObjOpen, type DcObject } from '../../src/dc/index.js';
import { StripeEncoder } from '../../src/ds/ec/encode/stripe_encoder.js';
import { RestoredShard } from '../../src/ds/index.js';
import type { ObjectRules } from '../../src/ds/ec/pool_rules.js';
import { VosTargets } from '../fake/vos_targets.js';

const CHUNK_BYTES = 7;

/** Participants hear a little later that a transaction counts. */
async function untilDecided(error: unknown): Promise<void> {
  if (!isDaosError(error, 'INPROGRESS')) throw error;
  await new Promise((resolve) => setTimeout(resolve, 5));
}

/** A client and some engines with one target each, in one process. */
export class EcSystem {
  /** Engines that do not answer the client. They hear one another: what is under way ends. */
  readonly silent = new Set<number>();
  /** What the client gets instead. */
  failure: DerName = 'UNREACH';
  readonly cont: DcCont;
  /** Of the last modification. */
  epoch: Epoch = 0n;
  /** Looks at each call on its way. */
  onCall: () => void = () => undefined;
  readonly encoded = { stripes: 0, failed: 0 };
  /** What a rebuild reads at a time, about. */
  partBytes = 1024 * 1024;
  private map: PoolMap;
  private lo = 1n;
  /** Of objects with erasure code. */
  private readonly stripes = new Map<bigint, EcStripe>();

  private constructor(readonly targets: VosTargets) {
    this.map = poolMapBuild({ ranks: targets.ranks, targetsPerRank: 1 });
    const map = (): PoolMap => this.map;
    this.cont = {
      pool: {
        system: { name: 'test', cart: { call: this.call }, hlc: targets.clockOf(0) },
        uuid: targets.place.pool,
        get map() {
          return map();
        },
        get mapVersion() {
          return map().version;
        },
        noteMapVersion: () => undefined,
        refreshMap: () => Promise.resolve(map()),
      },
      uuid: targets.place.container,
      label: 'cont',
      handle: targets.place.handle,
      flags: 2,
      writable: true,
      capas: 3,
      checksum: targets.checksum,
      redundancyFactor: 0,
      redundancyLevel: 1,
      objectVersion: 2,
    } as unknown as DcCont;
  }

  static async start(engines: number, chunkBytes = CHUNK_BYTES): Promise<EcSystem> {
    const targets = await VosTargets.create(engines, { hasOneRank: false });
    // as containers have it unless they say otherwise, with chunks that cells and extents cut
    targets.checksum = { type: ChecksumType.CRC32, chunkBytes, serverVerify: true };
    return new EcSystem(targets);
  }

  open(className: string, cellRecords: number, type: number = ObjectType.MULTI_HASHED): DcObject {
    const objectClass = objectClassByName(className);
    if (!objectClass) throw new Error(`no class ${className}`);
    const oid = objectIdEncode({ hi: 0n, lo: this.lo++ }, type, objectClass.redundancy, objectClass.groupCount);
    if (objectClass.kind === 'ec') {
      this.stripes.set(oid.lo, { cellSize: BigInt(cellRecords), stripeSize: BigInt(cellRecords * objectClass.dataCells) });
    }
    return dcObjOpen({ ...this.cont, cellRecords }, oid, { writable: true });
  }

  get engines(): number {
    return this.targets.ranks.length;
  }

  /** An engine aggregates what was written until an epoch, as in the background. */
  async aggregate(rank: number, hi: Epoch, lo = 0n, flags = 0): Promise<void> {
    const { container } = this.targets.at(rank);
    const { hae } = container.query();
    if (hi > hae) await container.aggregate({ lo, hi }, { flags, stripeOf: (oid) => this.stripes.get(oid.lo) });
  }

  /** Encodes the stripes of all objects on one engine. Their cells have the same length. */
  encodeAll(rank: number, cellRecords: number, upTo: Epoch): Promise<boolean> {
    return this.encoder(rank, cellRecords).encode(this.targets.at(rank).container, upTo, () => Promise.resolve());
  }

  /** Encodes stripes of an object on one engine, each time what was written since. What `rest` throws ends it. */
  encoderOf(obj: DcObject, rank: number): (upTo: Epoch, rest?: () => Promise<void>) => Promise<boolean> {
    const encoder = this.encoder(rank, obj.erasure?.stripes.shape.cellRecords ?? 0);
    return async (upTo, rest = () => Promise.resolve()) => {
      // cells of another object may have another length
      const container = Object.create(this.targets.at(rank).container) as VosContainer;
      const { oid } = obj;
      container.listObjects = (...args) => {
        const { items, next } = this.targets.at(rank).container.listObjects(...args);
        return { items: items.filter((unit) => unit.oid.lo === oid.lo), next };
      };
      return encoder.encode(container, upTo, rest);
    };
  }

  private encoder(rank: number, cellRecords: number): StripeEncoder {
    const counts = this.encoded;
    return new StripeEncoder({
      ...this.targets.at(rank).groupHost,
      mapVersion: () => this.map.version,
      rulesOf: () => Promise.resolve({ placement: new Placement(this.map), faultLevel: 1, cellRecords }),
      encoded: (stripes) => void (counts.stripes += stripes),
      failed: () => void counts.failed++,
    });
  }

  /** Resolves when every engine knows what became of all transactions. */
  async settled(): Promise<void> {
    while (this.targets.ranks.some((rank) => this.targets.at(rank).container.query().dtxActive > 0))
      await new Promise((resolve) => setTimeout(resolve, 5));
  }

  rulesOf(obj: DcObject): Promise<ObjectRules> {
    const cellRecords = obj.erasure?.stripes.shape.cellRecords ?? 0;
    return Promise.resolve({ placement: new Placement(this.map), faultLevel: 1, cellRecords });
  }

  /** The pool gives up an engine. */
  exclude(rank: number): void {
    this.map = poolMapUpdate(this.map, MapOp.EXCLUDE, [rank]).map;
    this.targets.mapVersion = this.map.version;
  }

  /** What excluded engines had of some objects is made again elsewhere, with what others have, and the pool counts on that. */
  async rebuild(objects: readonly DcObject[]): Promise<void> {
    const { map } = this;
    const placement = new Placement(map);
    const options = { faultLevel: 1, layoutVersion: this.cont.objectVersion };
    for (const obj of objects) {
      const { shards } = placement.placeObject(obj.oid, { ...options, readOnly: true });
      const readable = shards.filter((place) => place.shard >= 0 && !place.rebuilding && !place.reintegrating);
      for (const { shard, targetId } of placement.findRebuild(obj.oid, map.version, options)) {
        const rank = map.targetById(targetId)?.rank ?? -1;
        await this.fill(obj, { shard, rank }, readable);
      }
    }
    const lost = map.targets.filter(({ status }) => status === ComponentStatus.DOWN).map(({ id }) => id);
    this.map = poolMapUpdate(map, MapOp.FINISH_REBUILD, lost, { excludeRank: true }).map;
    this.targets.mapVersion = this.map.version;
  }

  private async fill(obj: DcObject, to: { readonly shard: number; readonly rank: number }, readable: readonly ShardPlace[]): Promise<void> {
    const { groupSize } = obj.objectClass;
    const unit = (shard: number): UnitOid => ({ oid: obj.oid, shard, layoutVersion: this.cont.objectVersion });
    const group = readable.filter(({ shard }) => Math.trunc(shard / groupSize) === Math.trunc(to.shard / groupSize));
    const { flavours } = obj;
    const read = async (shard: number, request: Omit<VosShardExport, 'oid' | 'flavours'>): Promise<VosExported> => {
      const { rank = -1 } = group.find((place) => place.shard === shard) ?? {};
      for (;;) {
        try {
          return await vosShardExport(this.targets.at(rank).container, {
            ...request,
            oid: unit(shard),
            flavours,
            bytesMax: this.partBytes,
          });
        } catch (error) {
          await untilDecided(error);
        }
      }
    };
    const source = group.find(({ shard }) => shard === to.shard) ?? (obj.erasure ? undefined : group[0]);
    const shards = group.map(({ shard }) => shard);
    const cellRecords = obj.erasure?.stripes.shape.cellRecords ?? 0;
    const restored = source
      ? undefined
      : new RestoredShard({ unit: unit(to.shard), flavours, cellRecords, shards, read, inTurn: (work) => work() });
    await vosShardCopy(this.targets.at(to.rank).container, {
      oid: unit(to.shard),
      flavours,
      epoch: this.targets.clockOf(0).get(),
      settled: 0n,
      read: (request) => (restored ? restored.read(request) : read(source?.shard ?? -1, request)),
      retry: untilDecided,
    });
  }

  /** All engines answer, and the pool counts on them. What was written before is out of date on some. */
  renew(): void {
    this.silent.clear();
    this.onCall = () => undefined;
    this.map = poolMapBuild({ ranks: this.targets.ranks, targetsPerRank: 1, version: this.map.version + 1 });
    this.targets.mapVersion = this.map.version;
  }

  stop(): Promise<void> {
    this.silent.clear();
    return this.targets.remove();
  }

  private readonly call = async <Req, Rep>(
    to: Endpoint,
    rpc: RpcDef<Req, Rep>,
    input: Req,
    { data = [] }: CallOptions = {},
  ): Promise<CallResult<Rep>> => {
    this.onCall();
    if (this.silent.has(to.rank)) throw new DaosError(this.failure, `${rpc.name}: rank ${to.rank} fails`);
    const { output, data: found = [], onSent } = await this.targets.call(to.rank, rpc, input, Buffer.concat([data].flat() as Uint8Array[]));
    const received = Buffer.concat(found);
    onSent?.();
    if (/CPD|UPDATE|PUNCH/.test(rpc.name)) this.epoch = (output as { readonly epoch: Epoch }).epoch;
    return { output, data: received };
  };
}
