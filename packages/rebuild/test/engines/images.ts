import { createHash } from 'node:crypto';

import {
  ChecksumType,
  ContProp,
  EPOCH_MAX,
  IodType,
  ObjectType,
  isDaosError,
  objectClassByName,
  objectIdEncode,
  pause,
  type Epoch,
  type Iod,
} from '@daos/common';
import { dcContCreate, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import type { Random } from '@daos/gurt';
import {
  dcObjFetch,
  dcObjListDkeys,
  dcObjOpen,
  dcObjPunch,
  dcObjPunchAkeys,
  dcObjPunchDkey,
  dcObjUpdate,
  type DcObject,
} from '@daos/object/dc';
import type { DcPool } from '@daos/pool/dc';
import { POOL_SYSTEM, type ReconciledContainer } from '@daos/pool/ds';

import { reconcilePool } from '../../src/ds/reconcile/restored_pool.js';
import type { Engines } from './engines.js';

export const CELL_BYTES = 4096;
export const DKEY = Buffer.from('dkey');
const ARRAY_BYTES = 6 * CELL_BYTES;

export const array = (idx: number, nr: number, size = 1): Iod => ({
  akey: Buffer.from('array'),
  type: IodType.ARRAY,
  size,
  recxs: [{ idx: BigInt(idx), nr: BigInt(nr) }],
});
export const single = (size: number): Iod => ({ akey: Buffer.from('single'), type: IodType.SINGLE, size, recxs: [] });

export async function dkeysOf(obj: DcObject): Promise<string[]> {
  return (await dcObjListDkeys(obj, { limit: 4096 })).items.map((key) => Buffer.from(key).toString()).sort();
}

/** A container whose shards can be imaged and restored. It is aggregated only on request. */
export class Images {
  readonly moments = new Map<number, Epoch>();
  private objects = 0n;

  private constructor(
    private readonly engines: Engines,
    readonly cont: DcCont,
  ) {
    for (const rank of engines.engines.keys()) this.moments.set(rank, EPOCH_MAX);
  }

  static async create(engines: Engines, pool: DcPool, checksum: number = ChecksumType.CRC32): Promise<Images> {
    const props = [
      { number: ContProp.REDUN_LVL, value: 1n },
      { number: ContProp.REDUN_FAC, value: 0n },
      { number: ContProp.EC_CELL_SZ, value: BigInt(CELL_BYTES) },
      { number: ContProp.CSUM, value: BigInt(checksum) },
    ];
    const images = new Images(engines, await dcContOpen(pool, await dcContCreate(pool, { props }), { flags: ContOpenFlag.RW }));
    await images.onAll('hold');
    return images;
  }

  object(className: string): DcObject {
    const { redundancy, groupCount } = objectClassByName(className) ?? { redundancy: 0, groupCount: 0 };
    return dcObjOpen(this.cont, objectIdEncode({ hi: 0n, lo: ++this.objects }, ObjectType.MULTI_HASHED, redundancy, groupCount), {
      writable: true,
    });
  }

  now(): Epoch {
    return this.engines.engine(0).xs.hlc.get();
  }

  on<T>(rank: number, name: string, args?: object): Promise<T> {
    return this.engines.engine(rank).xs.onTarget(0, `image.${name}`, { pool: this.engines.pool, container: this.cont.uuid, ...args });
  }

  onAll<T>(name: string): Promise<T[]> {
    return Promise.all([...this.moments.keys()].map((rank) => this.on<T>(rank, name)));
  }

  async settle(): Promise<void> {
    do await pause(10);
    while ((await this.onAll<number>('undecided')).some((count) => count > 0));
  }

  async take(...ranks: number[]): Promise<void> {
    await this.settle();
    const moment = this.now();
    for (const rank of ranks) {
      this.moments.set(rank, moment);
      await this.on(rank, 'take');
    }
  }

  async restore(): Promise<void> {
    await this.settle();
    for (const [rank, moment] of this.moments) if (moment < EPOCH_MAX) await this.on(rank, 'restore');
  }

  /** Encodes and aggregates all that was written. */
  async aggregate(): Promise<void> {
    const epoch = this.now();
    await dcObjUpdate(this.object('RP_4G1'), DKEY, [single(1)], [Buffer.alloc(1)]);
    await this.onAll('release');
    while ((await this.onAll<Epoch>('aggregated')).some((aggregated) => aggregated < epoch)) await pause(50);
    await this.onAll('hold');
  }

  async reconcile(signal: AbortSignal = new AbortController().signal, complete?: ReadonlySet<number>): Promise<ReconciledContainer> {
    const { xs } = this.engines.engine(0);
    const results = await reconcilePool(xs, xs.tls(POOL_SYSTEM).services.lookup(this.engines.pool).leader, this.moments, signal, complete);
    return results.find(({ uuid }) => uuid === this.cont.uuid) as ReconciledContainer;
  }
}

/** An object with one dkey under random modifications, and all states that it has had. */
export class Tracked {
  readonly log: string[] = [];
  private readonly bytes = Buffer.alloc(ARRAY_BYTES);
  private value = Buffer.alloc(0);
  readonly states = [stateOf(this.bytes, this.value)];

  constructor(
    readonly obj: DcObject,
    private readonly random: Random,
  ) {}

  async modify(): Promise<void> {
    const { obj, random, bytes } = this;
    const kinds = ['stripe', 'stripe', 'part', 'part', 'part', 'hole', 'small', 'large', 'akey', 'dkey', 'object'] as const;
    const kind = kinds[random.below(kinds.length)];
    const idx = kind === 'stripe' ? 2 * CELL_BYTES * random.below(3) : 1024 * random.below(20);
    const nr = kind === 'stripe' ? 2 * CELL_BYTES : Math.min(ARRAY_BYTES - idx, 1024 + 1024 * random.below(14));
    const text = `write ${this.states.length} of ${obj.oid.lo};`;
    this.log.push(`${kind} ${idx}+${nr}`);
    if (kind === 'stripe' || kind === 'part') await dcObjUpdate(obj, DKEY, [array(idx, nr)], [bytes.subarray(idx, idx + nr).fill(text)]);
    else if (kind === 'hole') {
      bytes.fill(0, idx, idx + nr);
      await dcObjUpdate(obj, DKEY, [array(idx, nr, 0)], [Buffer.alloc(0)]);
    } else if (kind === 'small' || kind === 'large') {
      this.value = Buffer.alloc(kind === 'small' ? 30 : 9001, text);
      await dcObjUpdate(obj, DKEY, [single(this.value.length)], [this.value]);
    } else {
      bytes.fill(0);
      if (kind !== 'akey') this.value = Buffer.alloc(0);
      if (kind === 'akey') await dcObjPunchAkeys(obj, DKEY, [array(0, 0).akey]);
      else await (kind === 'dkey' ? dcObjPunchDkey(obj, DKEY) : dcObjPunch(obj));
    }
    this.states.push(stateOf(bytes, this.value));
  }

  /** The digests of the array and the single value; undefined if the read fails. */
  async read(epoch?: Epoch): Promise<readonly string[] | undefined> {
    try {
      const found = await dcObjFetch(
        this.obj,
        DKEY,
        [array(0, ARRAY_BYTES), single(0)],
        [Buffer.alloc(ARRAY_BYTES)],
        epoch ? { epoch } : {},
      );
      return stateOf(...found.map(({ data }) => data));
    } catch (error) {
      if (isDaosError(error, 'CSUM', 'DATA_LOSS')) return undefined;
      throw error;
    }
  }
}

function stateOf(...values: Uint8Array[]): readonly string[] {
  return values.map((bytes) => (bytes.some((byte) => byte !== 0) ? createHash('sha1').update(bytes).digest('hex') : 'empty'));
}
