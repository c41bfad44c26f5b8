import { EPOCH_MAX, type Epoch, type UnitOid } from '@daos/common';
import type { ShardPlace } from '@daos/placement';
import { vosHistoryRows, vosShardExport, type VosContainer, type VosVersion } from '@daos/vos';
import { vosVersionRewrite } from '@daos/vos/internal';

import type { DcObject } from '../../src/dc/index.js';
import { summarizeShard, type SummaryHost } from '../../src/ds/verify/shard_summary.js';
import { verifyGroup, type GroupVerdict } from '../../src/ds/verify/verify_group.js';
import type { SummaryRange } from '../../src/rpc/verify.js';
import type { EcSystem } from '../ec/ec_system.js';

export interface StoredValue {
  readonly place: ShardPlace;
  readonly dkey: Uint8Array;
  readonly akey: Uint8Array;
  readonly version: VosVersion;
}

/** The first group of an object, with the production verifier and without the RPCs between its members. */
export class LocalGroup {
  snapshots: readonly Epoch[] = [];
  /** Read by all members. */
  bytes = 0;
  summaries = 0;
  beforeSummary: (place: ShardPlace) => Promise<void> | void = () => undefined;

  constructor(
    private readonly system: EcSystem,
    private readonly obj: DcObject,
  ) {}

  verify(): Promise<GroupVerdict> {
    const { flavours, erasure } = this.obj;
    return verifyGroup({
      ...{ flavours, erasure },
      members: async () => this.places.map((place) => ({ ...place, summarize: (range: SummaryRange) => this.summarize(place, range) })),
      views: () => this.views(),
      isSettled: () => Promise.resolve(true),
      retry: async (error) => {
        if (!String(error).includes('DER_INPROGRESS')) throw error;
        await this.system.settled();
      },
    });
  }

  /** Each version with bytes on each shard. */
  async values(): Promise<StoredValue[]> {
    const values: StoredValue[] = [];
    for (const place of this.places) {
      const wanted = { oid: this.unit(place), flavours: this.obj.flavours, epr: { lo: 0n, hi: EPOCH_MAX } };
      const keys = { dkey: new Uint8Array(0) as Uint8Array, akey: new Uint8Array(0) as Uint8Array };
      let anchor: Uint8Array | undefined;
      do {
        const part = await vosShardExport(this.vos(place), { ...wanted, ...(anchor && { anchor }) });
        for (const row of vosHistoryRows(part)) {
          if (row.kind === 'dkey' || row.kind === 'akey') keys[row.kind] = row.key;
          if (row.kind === 'value' && row.version.data.length > 0) values.push({ place, ...keys, version: row.version });
        }
        anchor = part.next;
      } while (anchor);
    }
    return values;
  }

  /** Replaces the stored bytes, and the checksums only if they are given. */
  store({ place, dkey, akey, version }: StoredValue, change: Partial<VosVersion>): Promise<void> {
    return vosVersionRewrite(
      this.vos(place),
      { oid: this.unit(place), flavours: this.obj.flavours, dkey, akey },
      { ...version, ...change },
    );
  }

  flip(value: StoredValue, ...bits: number[]): Promise<void> {
    const data = Uint8Array.from(value.version.data);
    for (const bit of bits) data[bit >> 3]! ^= 1 << (bit & 7);
    return this.store(value, { data });
  }

  private get places(): readonly ShardPlace[] {
    return this.obj.placesOf(0).filter(({ rebuilding }) => !rebuilding);
  }

  private views(): Epoch[] {
    const { targets } = this.system;
    return [...this.snapshots, targets.ranks.map((rank) => targets.clockOf(rank).get()).reduce((a, b) => (a > b ? a : b))];
  }

  private async summarize(place: ShardPlace, range: SummaryRange) {
    const { flavours, erasure } = this.obj;
    await this.beforeSummary(place);
    const holderAt = (other: ShardPlace): Awaited<ReturnType<SummaryHost['holders']>>[number] => ({
      shard: other.shard,
      isInService: true,
      read: (dkey, epr, anchor) =>
        vosShardExport(this.vos(other), { oid: this.unit(other), flavours, epr, dkeys: [dkey], ...(anchor && { anchor }) }),
    });
    const host: SummaryHost = {
      erasure,
      withShard: async (work) => work(this.vos(place)),
      verified: () => undefined,
      isDeviceServing: () => true,
      aggregationLimit: () => EPOCH_MAX,
      views: async () => this.views(),
      holders: async () => this.places.filter(({ shard }) => shard !== place.shard).map(holderAt),
      found: async () => undefined,
      repaired: () => undefined,
      unrepaired: (_place, _version, error) => {
        throw error;
      },
    };
    const summary = await summarizeShard(host, { oid: this.unit(place), flavours }, range);
    this.bytes += summary.bytes;
    this.summaries++;
    return { ...summary, isBusy: false };
  }

  private vos({ rank }: ShardPlace): VosContainer {
    return this.system.targets.at(rank).container;
  }

  private unit({ shard }: ShardPlace): UnitOid {
    return { oid: this.obj.oid, shard, layoutVersion: this.obj.cont.objectVersion };
  }
}
