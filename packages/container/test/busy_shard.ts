import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { IodType, uuidGenerate, type Epoch } from '@daos/common';
import { vosPoolCreate, vosPoolOpen, type VosContainer, type VosPool } from '@daos/vos';

import { secondsToEpochs } from '../src/ds/aggregate/gap.js';
import type { AggregatorHost } from '../src/ds/aggregate/host.js';
import { AGGREGATOR_TIMING, PoolAggregator } from '../src/ds/aggregate/pool_aggregator.js';

export const KIB = 1024;
export const MIB = 1024 * KIB;
const FILE = {
  oid: { oid: { hi: 0n, lo: 1n }, shard: 0, layoutVersion: 1 },
  flavours: { dkey: 'hashed', akey: 'hashed' },
  flags: 0,
} as const;

/** A shard with the chunks of one file, on a target that is never idle. Its time is virtual, and so is `performance.now` until `destroy`. */
export class BusyShard {
  readonly uuid = uuidGenerate();
  readonly snapshots: Epoch[] = [];
  nowMs = 100_000;
  vos!: VosPool;
  container!: VosContainer;
  aggregator!: PoolAggregator;
  private readonly dir = mkdtempSync(join(tmpdir(), 'daos-agg-'));
  private readonly pool = { dir: join(this.dir, 'shard'), uuid: uuidGenerate() };
  private ticks = 0n;

  constructor(private readonly host: () => Pick<AggregatorHost, 'turns' | 'reclaim'>) {}

  get usedBytes(): number {
    const { totalBytes, freeBytes } = this.vos.query().nvme;
    return totalBytes - freeBytes;
  }

  get rewrittenBytes(): number {
    return this.vos.aggregateStatistics().mergedBytes;
  }

  readonly now = (): Epoch => secondsToEpochs(this.nowMs / 1000) + this.ticks++;

  async create(): Promise<this> {
    performance.now = () => this.nowMs;
    await vosPoolCreate({ ...this.pool, scmBytes: 64 * MIB, nvmeBytes: 1024 * MIB });
    await this.open();
    return this;
  }

  async restart(): Promise<void> {
    await this.close();
    await this.open();
  }

  async destroy(): Promise<void> {
    Reflect.deleteProperty(performance, 'now');
    await this.close();
    rmSync(this.dir, { recursive: true, force: true });
  }

  write(chunk: number, offset: number, bytes: number): Promise<void> {
    return this.container.update({ ...rangeOf(chunk, offset, bytes), epoch: this.now(), values: [Buffer.alloc(bytes, `${this.ticks} `)] });
  }

  /** The pieces that a read of a whole chunk consists of. */
  async read(chunk: number, epoch = this.now()): Promise<Uint8Array[]> {
    const [found] = await this.container.fetch({ ...rangeOf(chunk, 0, 16 * MIB), epoch });
    return found?.pieces.map(({ data }) => data) ?? [];
  }

  /** Punches a chunk, or the file. */
  punch(chunk?: number): Promise<void> {
    return this.container.punch({ ...FILE, ...(chunk !== undefined && { dkey: Buffer.from(`${chunk}`) }), epoch: this.now() });
  }

  private async open(): Promise<void> {
    const { now, snapshots } = this;
    const vos = (this.vos = await vosPoolOpen({ ...this.pool, durability: 'none' }));
    if (vos.containerList().length === 0) await vos.containerCreate(this.uuid);
    this.container = vos.containerOpen(this.uuid);
    const history = async () => ({ now: now(), snapshots, snapshotDeleted: 0n, isTransformed: false, checksumType: 0 });
    const host = { target: 0, vos, now, history, isIdle: () => false, isDeparting: () => false, cellRecords: async () => 4096 };
    this.aggregator = new PoolAggregator({ ...host, ...this.host() }, { ...AGGREGATOR_TIMING, gap: secondsToEpochs(20) });
  }

  private async close(): Promise<void> {
    await this.aggregator.stop();
    await this.vos.close();
  }
}

function rangeOf(chunk: number, offset: number, bytes: number) {
  const iods = [{ akey: Buffer.from('a'), type: IodType.ARRAY, size: 1, recxs: [{ idx: BigInt(offset), nr: BigInt(bytes) }] }];
  return { ...FILE, dkey: Buffer.from(`${chunk}`), iods };
}
