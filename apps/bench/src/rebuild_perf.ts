import { tmpdir, userInfo } from 'node:os';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import {
  ControlClient,
  loadControlConfig,
  poolCreate,
  poolDestroy,
  poolExclude,
  poolQuery,
  poolRebuildStart,
  tierBytesOfShare,
  type PoolInfo,
} from '@daos/control';
import { POOL_LABEL, type LocalSystem } from '@daos/local-app';
import { PoolProp } from '@daos/common';
import { Command, InvalidArgumentError } from 'commander';

import { withTemporarySystem } from './measure/temporary.js';
import { COPY_REFERENCE, measureCopy } from './references/copy_reference.js';
import { measure, type Measured } from './measure/latency.js';
import { printFigures, type Figure, ratesOf } from './measure/report.js';
import { byteCount, wholeNumber } from './measure/options.js';
import { SteadyClients } from './measure/steady_clients.js';

const POOL = 'rebuild_perf';
const RANKS = [0, 1, 2];
const LOST = 2;
const MIB = 2 ** 20;
const POOL_SHARE = 0.9;
const WRITERS = 32;
const POLL_MS = 25;
/** Records of the runs that show how the cost grows. */
const RECORD_BYTES = 64;
const RECORDS_PER_OBJECT = 100;
/** What clients do beside the rebuild. The first seconds do not count: there V8 compiles what they use. */
const CLIENT_BYTES = 4096;
const CLIENTS = 4;
const WARM_UP_MS = 3000;
const BEFORE_MS = 4000;
/** Then so many times the data move: the change of the map, which all clients have to hear of, shall not count for much. */
const BESIDE_SHARE = 2;

export interface RebuildPerfOptions {
  /** Sizes of values; one value an object. */
  readonly size: readonly number[];
  /** Bytes that are written for each size, as far as that takes no more than `objects` objects. */
  readonly bytes: number;
  readonly objects: number;
  /** Numbers of small records. */
  readonly records: readonly number[];
  /** Folder for the storage of the system, and for the reference. */
  readonly dir: string;
  readonly json?: boolean;
}

interface Shape {
  readonly objects: number;
  readonly records: number;
  readonly bytes: number;
}

interface Rebuilt {
  readonly objects: number;
  readonly records: number;
  readonly bytes: number;
  readonly seconds: number;
}

/** What clients felt. */
interface Felt {
  readonly before: Measured;
  readonly during: Measured;
}

/** A system of three engines, of which one is lost again and again, each time with a pool of its own. */
class RebuildBench {
  private constructor(
    private readonly admin: ControlClient,
    private readonly daos: Daos,
  ) {}

  static async connect(system: LocalSystem): Promise<RebuildBench> {
    const admin = new ControlClient(await loadControlConfig(system.controlConfig));
    // its first pool has most of the storage
    await poolDestroy(admin, POOL_LABEL, { force: true, recursive: true });
    return new RebuildBench(admin, await daosInit({ agentDir: system.agentDir }));
  }

  async close(): Promise<void> {
    await this.daos.close();
    this.admin.close();
  }

  /** Writes data with two replicas, excludes a rank, and measures until all replicas are there again. */
  async rebuild(shape: Shape): Promise<Rebuilt> {
    return this.onPool(shape, () => this.loseRank());
  }

  /** The same, beside clients that write and read all the time. */
  async rebuildBesideClients(shape: Shape): Promise<Felt> {
    return this.onPool(shape, async (cont) => {
      const clients = await SteadyClients.start(cont, CLIENTS, CLIENT_BYTES);
      await sleep(WARM_UP_MS);
      clients.take();
      await sleep(BEFORE_MS);
      const before = clients.take();
      await this.loseRank();
      const during = clients.take();
      await clients.stop();
      return { before, during };
    });
  }

  /** Runs `use` on a pool of its own that holds the data. */
  private async onPool<T>(shape: Shape, use: (cont: Container) => Promise<T>): Promise<T> {
    const { admin } = this;
    const user = `${userInfo().username}@`;
    const label = { number: Number(PoolProp.LABEL), value: { $case: 'strval' as const, value: POOL } };
    const tierBytes = await tierBytesOfShare(admin, POOL_SHARE);
    await poolCreate(admin, { user, userGroup: user, properties: [label], ranks: RANKS, tierBytes });
    const pool = await this.daos.poolConnect(POOL);
    try {
      return await use(await write(pool, shape));
    } finally {
      await pool.close();
      await poolDestroy(admin, POOL, { force: true, recursive: true });
    }
  }

  private async loseRank(): Promise<Rebuilt> {
    await poolExclude(this.admin, POOL, { ranks: [LOST] });
    const startMs = performance.now();
    await poolRebuildStart(this.admin, POOL);
    const { rebuild } = await this.whole();
    const seconds = (performance.now() - startMs) / 1000;
    if (!rebuild) throw new Error('the pool query returned no rebuild status');
    return { objects: Number(rebuild.objects), records: Number(rebuild.records), bytes: Number(rebuild.bytes), seconds };
  }

  private async whole(): Promise<PoolInfo> {
    for (;;) {
      const info = await poolQuery(this.admin, POOL, ['rebuild']);
      if (info.rebuild?.derivedState === 'done') return info;
      await sleep(POLL_MS);
    }
  }
}

async function write(pool: Pool, { objects, records, bytes }: Shape): Promise<Container> {
  await pool.contCreate({ label: 'data', props: { rd_fac: '1', rd_lvl: '1' } });
  const cont = await pool.contOpen('data', { mode: 'rw' });
  const value = Buffer.alloc(bytes, 'v');
  await measure(objects, WRITERS, async () => {
    const kv = await cont.kvCreate({ class: 'RP_2G1' });
    await Promise.all(Array.from({ length: records }, (_, i) => kv.put(`${i}`, value)));
    await kv.close();
  });
  return cont;
}

/** Runs all measurements on a system of its own. */
export async function runRebuildPerf(options: RebuildPerfOptions): Promise<Figure[]> {
  const figures: Figure[] = [];
  await withTemporarySystem(options.dir, { engines: RANKS.length, targets: 1 }, async (system, dir) => {
    const bench = await RebuildBench.connect(system);
    for (const bytes of options.size) {
      const objects = Math.max(1, Math.min(options.objects, Math.trunc(options.bytes / bytes)));
      const rebuilt = await bench.rebuild({ objects, records: 1, bytes });
      const copySeconds = await measureCopy(rebuilt.bytes, dir);
      figures.push(figureOf(`rebuild of ${rebuilt.objects} objects of ${bytes} B`, rebuilt, rebuilt.objects, copySeconds));
    }
    for (const records of options.records) {
      const objects = Math.ceil(records / RECORDS_PER_OBJECT);
      const rebuilt = await bench.rebuild({ objects, records: RECORDS_PER_OBJECT, bytes: RECORD_BYTES });
      figures.push(figureOf(`rebuild of ${rebuilt.records} records of ${RECORD_BYTES} B`, rebuilt, rebuilt.records));
    }
    figures.push(...(await besideClients(bench, options)));
    await bench.close();
  });
  return figures;
}

/** Latencies of clients before and while data of the largest size are copied. */
async function besideClients(bench: RebuildBench, { size, bytes, objects }: RebuildPerfOptions): Promise<Figure[]> {
  const largest = Math.max(...size);
  const shape = { objects: Math.min(objects, Math.ceil((BESIDE_SHARE * bytes) / largest)), records: 1, bytes: largest };
  const { before, during } = await bench.rebuildBesideClients(shape);
  return [clientFigure('before a rebuild', before), clientFigure('while it runs', during)];
}

function clientFigure(when: string, measured: Measured): Figure {
  return {
    name: `put and get of ${CLIENT_BYTES} B, ${CLIENTS} in flight, ${when}`,
    ...ratesOf(measured, 2 * CLIENT_BYTES),
  };
}

function figureOf(name: string, { bytes, seconds }: Rebuilt, count: number, copySeconds?: number): Figure {
  return {
    name,
    opsPerSecond: count / seconds,
    mbPerSecond: bytes / seconds / 1e6,
    p50Us: 0,
    p99Us: 0,
    ...(copySeconds !== undefined && { reference: COPY_REFERENCE, referenceOpsPerSecond: count / copySeconds }),
  };
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Numbers with commas between them. */
function listOf(parse: (text: string) => number): (text: string) => number[] {
  return (text) => {
    const list = text.split(',').map(parse);
    if (list.length === 0) throw new InvalidArgumentError('expected comma-separated numbers');
    return list;
  };
}

export function rebuildPerfProgram(): Command {
  return new Command('rebuild_perf')
    .description('Measures how fast the replicas of a lost rank are restored, on a temporary system with three engines.')
    .option('-s, --size <list>', 'value sizes, one value per object', listOf(byteCount), [MIB, 4096])
    .option('-b, --bytes <n>', 'bytes to write for each size', byteCount, 512 * MIB)
    .option('-n, --objects <n>', 'maximum number of objects for each size', wholeNumber, 20_000)
    .option('-r, --records <list>', 'counts of small records, to show how the cost per record scales', listOf(wholeNumber), [10_000])
    .option('-D, --dir <dir>', "directory for the system's storage and the baseline measurement", tmpdir())
    .option('--json', 'print one JSON object per result');
}

/** The program: parses arguments, runs, prints. */
export async function main(argv: readonly string[]): Promise<void> {
  const options = rebuildPerfProgram()
    .parse([...argv])
    .opts<RebuildPerfOptions>();
  printFigures(await runRebuildPerf(options), options.json === true);
}
