import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type KvObject } from '@daos/client';
import { seededRandom } from '@daos/gurt';
import { LocalSystem, POOL_LABEL } from '@daos/local-app';

import {
  cpuSecondsOf,
  diskCountersOf,
  majorFaultsOf,
  readBytesOf,
  residentBytesOf,
  sumOf,
  writtenBytesOf,
} from '../measure/host_counters.js';
import { measure } from '../measure/latency.js';
import { fillValue, verifyValue } from '../measure/stamp.js';
import { ConfinedSystem } from './confined_system.js';

const CONTAINER_LABEL = 'growth';
const BATCH_KEYS = 250;
const IN_FLIGHT = 4;
const READ_KEYS_MAX = 200_000;
/** In a cgroup, where each read may wait for the disk. */
const CONFINED_READ_KEYS_MAX = 10_000;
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
  /** Only in a cgroup. */
  readonly put_paging?: Paging;
  readonly get_paging?: Paging;
}

/** What the engine reads from the disk, per key. */
export interface Paging {
  readonly major_faults: number;
  readonly read_bytes: number | null;
}

export interface GrowthSetup {
  /** Of the pool. */
  readonly size?: number;
  readonly valueSize: number;
  readonly cgroup?: string;
}

/** One key-value object on a temporary system with one target. Key `n` has a value that is stamped with `n`. */
export class GrowingStore {
  private readonly system: LocalSystem;
  private readonly random = seededRandom(1);
  private keys = 0;

  constructor(
    private readonly dir: string,
    private readonly setup: GrowthSetup,
    private readonly signal: AbortSignal,
  ) {
    const { size, cgroup } = setup;
    const options = { dir, engines: 1, targets: 1, size: size === undefined ? undefined : BigInt(size) };
    this.system = cgroup === undefined ? new LocalSystem(options) : new ConfinedSystem(options, cgroup);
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
    await this.withObject((kv) => verify(kv, this.setup.valueSize, [0, keys - 1]));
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
      ...(this.setup.cgroup !== undefined && { put_paging: puts.paging, get_paging: gets.paging }),
    };
  }

  private async fill(kv: KvObject, keys: number): Promise<CostPerKey> {
    const first = this.keys;
    const entryOf = (n: number) => [keyOf(n), fillValue(Buffer.alloc(this.setup.valueSize), n)] as const;
    const cost = await this.inBatches(keys - first, (indexes) => kv.putMany(indexes.map((i) => entryOf(first + i))));
    this.keys = keys;
    return cost;
  }

  private read(kv: KvObject): Promise<CostPerKey> {
    const anyKey = (): number => this.random.below(this.keys);
    const count = Math.min(this.keys, this.setup.cgroup === undefined ? READ_KEYS_MAX : CONFINED_READ_KEYS_MAX);
    return this.inBatches(count, (indexes) => verify(kv, this.setup.valueSize, indexes.map(anyKey)));
  }

  private async inBatches(count: number, call: (indexes: readonly number[]) => Promise<void>): Promise<CostPerKey> {
    const pids = this.system.enginePids();
    const [cpuSeconds, writtenBytes, disk] = [cpuSecondsOf(pids), writtenBytesOf(pids), diskCountersOf(this.dir)];
    const [majorFaults, readBytes] = [majorFaultsOf(pids), readBytesOf(pids)];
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
      paging: {
        major_faults: (majorFaultsOf(pids) - majorFaults) / count,
        read_bytes: readBytes === undefined ? null : ((readBytesOf(pids) ?? 0) - readBytes) / count,
      },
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
  readonly paging: Paging;
}

/** Multiplication by an odd number permutes the 32-bit integers, so that keys are distinct and not inserted in order. */
function keyOf(n: number): string {
  return (Math.imul(n, 0x9e37_79b1) >>> 0).toString(16).padStart(8, '0');
}

async function verify(kv: KvObject, valueBytes: number, numbers: readonly number[]): Promise<void> {
  const values = await kv.getMany(numbers.map(keyOf));
  for (const [i, n] of numbers.entries()) {
    const value = values[i];
    if (value?.length !== valueBytes || !verifyValue(value, n)) throw new Error(`the value of key ${keyOf(n)} is missing or wrong`);
  }
}

async function allocatedBytes(dir: string): Promise<number> {
  const stats = await Promise.all((await readdir(dir, { recursive: true })).map((name) => lstat(join(dir, name))));
  return sumOf(stats, ({ blocks }) => blocks * BLOCK_BYTES);
}
