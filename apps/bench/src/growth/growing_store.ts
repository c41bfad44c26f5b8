import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type KvObject } from '@daos/client';
import { seededRandom } from '@daos/gurt';
import { LocalSystem, POOL_LABEL } from '@daos/local-app';

import { cpuSecondsOf, diskCountersOf, residentBytesOf, sumOf, writtenBytesOf } from '../measure/host_counters.js';
import { measure } from '../measure/latency.js';
import { fillValue, verifyValue } from '../measure/stamp.js';

const CONTAINER_LABEL = 'growth';
const VALUE_BYTES = 64;
const BATCH_KEYS = 250;
const IN_FLIGHT = 4;
const READ_KEYS_MAX = 200_000;
/** The unit of `Stats.blocks`. */
const BLOCK_BYTES = 512;

/** One line of `--json`. The put figures cover the keys added since the previous size; CPU times are the engine's, per key. */
export interface GrowthRecord {
  readonly keys: number;
  readonly puts_per_s: number;
  readonly put_cpu_us: number;
  /** As the kernel charges the engine: a write to one page of a large folio counts as all of it. */
  readonly put_written_bytes: number | null;
  /** What reached the block device, from the whole host. */
  readonly put_disk_bytes: number | null;
  readonly gets_per_s: number;
  readonly get_cpu_us: number;
  /** The engine's own memory. */
  readonly anonymous_bytes: number;
  /** Page cache that the engine has mapped, which the kernel can reclaim. */
  readonly mapped_bytes: number;
  readonly disk_bytes: number;
  /** From the start of the killed system to its first read. The page cache survives. */
  readonly restart_s: number;
  readonly restart_cpu_s: number;
}

/** One key-value object on a temporary system with one target. Key `n` has a value that is stamped with `n`. */
export class GrowingStore {
  private readonly system: LocalSystem;
  private readonly random = seededRandom(1);
  private keys = 0;

  constructor(
    private readonly dir: string,
    poolBytes: number | undefined,
    private readonly signal: AbortSignal,
  ) {
    this.system = new LocalSystem({ dir, engines: 1, targets: 1, size: poolBytes === undefined ? undefined : BigInt(poolBytes) });
  }

  async start(): Promise<void> {
    await this.system.start();
    await using daos = await daosInit({ agentDir: this.system.agentDir });
    await using pool = await daos.poolConnect(POOL_LABEL);
    await pool.contCreate({ label: CONTAINER_LABEL });
  }

  async stop(): Promise<void> {
    await this.system.stop();
  }

  /** Adds keys until there are so many, reads random ones, and then kills and restarts the system. */
  async growTo(keys: number): Promise<GrowthRecord> {
    const { puts, gets } = await this.withObject(async (kv) => ({ puts: await this.fill(kv, keys), gets: await this.read(kv) }));
    const pids = this.system.enginePids();
    const memory = { anonymous_bytes: residentBytesOf(pids, 'RssAnon'), mapped_bytes: residentBytesOf(pids, 'RssFile') };
    await this.system.killAll();
    const diskBytes = await allocatedBytes(this.dir);
    const startedMs = performance.now();
    await this.system.start();
    await this.withObject((kv) => verify(kv, [0, keys - 1]));
    return {
      keys,
      puts_per_s: puts.perSecond,
      put_cpu_us: puts.cpuUs,
      put_written_bytes: puts.writtenBytes,
      put_disk_bytes: puts.diskBytes,
      gets_per_s: gets.perSecond,
      get_cpu_us: gets.cpuUs,
      ...memory,
      disk_bytes: diskBytes,
      restart_s: (performance.now() - startedMs) / 1000,
      restart_cpu_s: cpuSecondsOf(this.system.enginePids()),
    };
  }

  private async fill(kv: KvObject, keys: number): Promise<CostPerKey> {
    const first = this.keys;
    const entryOf = (n: number) => [keyOf(n), fillValue(Buffer.alloc(VALUE_BYTES), n)] as const;
    const cost = await this.inBatches(keys - first, (indexes) => kv.putMany(indexes.map((i) => entryOf(first + i))));
    this.keys = keys;
    return cost;
  }

  private read(kv: KvObject): Promise<CostPerKey> {
    const anyKey = (): number => this.random.below(this.keys);
    return this.inBatches(Math.min(this.keys, READ_KEYS_MAX), (indexes) => verify(kv, indexes.map(anyKey)));
  }

  private async inBatches(count: number, call: (indexes: readonly number[]) => Promise<void>): Promise<CostPerKey> {
    const pids = this.system.enginePids();
    const [cpuSeconds, writtenBytes, disk] = [cpuSecondsOf(pids), writtenBytesOf(pids), diskCountersOf(this.dir)];
    const { seconds } = await measure(Math.ceil(count / BATCH_KEYS), IN_FLIGHT, (batch) => {
      this.signal.throwIfAborted();
      const first = batch * BATCH_KEYS;
      return call(Array.from({ length: Math.min(BATCH_KEYS, count - first) }, (_, i) => first + i));
    });
    return {
      perSecond: count / seconds,
      cpuUs: ((cpuSecondsOf(pids) - cpuSeconds) * 1e6) / count,
      writtenBytes: writtenBytes === undefined ? null : ((writtenBytesOf(pids) ?? 0) - writtenBytes) / count,
      diskBytes: disk ? ((diskCountersOf(this.dir) ?? disk).diskBytes - disk.diskBytes) / count : null,
    };
  }

  private async withObject<T>(work: (kv: KvObject) => Promise<T>): Promise<T> {
    await using daos = await daosInit({ agentDir: this.system.agentDir });
    await using pool = await daos.poolConnect(POOL_LABEL);
    await using cont = await pool.contOpen(CONTAINER_LABEL, { mode: 'rw' });
    return await work(await cont.kv('keys'));
  }
}

interface CostPerKey {
  readonly perSecond: number;
  readonly cpuUs: number;
  readonly writtenBytes: number | null;
  readonly diskBytes: number | null;
}

/** Multiplication by an odd number permutes the 32-bit integers, so that keys are distinct and not inserted in order. */
function keyOf(n: number): string {
  return (Math.imul(n, 0x9e37_79b1) >>> 0).toString(16).padStart(8, '0');
}

async function verify(kv: KvObject, numbers: readonly number[]): Promise<void> {
  const values = await kv.getMany(numbers.map(keyOf));
  for (const [i, n] of numbers.entries()) {
    const value = values[i];
    if (value?.length !== VALUE_BYTES || !verifyValue(value, n)) throw new Error(`the value of key ${keyOf(n)} is missing or wrong`);
  }
}

async function allocatedBytes(dir: string): Promise<number> {
  const stats = await Promise.all((await readdir(dir, { recursive: true })).map((name) => lstat(join(dir, name))));
  return sumOf(stats, ({ blocks }) => blocks * BLOCK_BYTES);
}
