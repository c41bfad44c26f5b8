import { daosInit, type Container, type Daos, type KvObject, type Pool } from '@daos/client';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { Pace } from '../pace.js';

/** Of the pool's ranks one may fail; on one host, ranks are what fails apart. */
const PROPS = { rd_fac: '1', rd_lvl: '1' };
const KEYS = 32;
/** Reads of a key that surely ask all of its copies. */
const READS = 8;
/** Many are under way when an engine is killed. Those after it only tell that writing goes on, while the engine starts again. */
const WRITES_PER_SECOND = { before: 500, after: 100 };

/** Counts one key up, write after write, and remembers how far it was acknowledged. */
class Counter {
  acknowledged = 0;
  tried = 0;

  constructor(
    private readonly kv: KvObject,
    readonly key: string,
    private readonly pace: Pace,
  ) {}

  async run(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      await this.pace.step();
      const value = ++this.tried;
      // every third value is large enough for the data file
      await this.kv.put(this.key, Buffer.alloc(value % 3 === 0 ? 40_000 : 8, `${value};`));
      this.acknowledged = value;
    }
  }
}

function numberOf(value: Uint8Array | undefined): number {
  return Number.parseInt(Buffer.from(value ?? []).toString('latin1', 0, 16), 10);
}

describe('objects with copies', () => {
  let temp: TempSystem;
  let daos: Daos;
  let pool: Pool;
  let cont: Container;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 2 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'safe', props: PROPS });
    cont = await pool.contOpen('safe', { mode: 'rw' });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  it('are read while an engine that has some of them is down, and written when it is back', async () => {
    await dfsContCreate(pool, { label: 'files', props: PROPS });
    const files = await pool.contOpen('files', { mode: 'rw' });
    const dfs = await dfsMount(files);
    const content = Buffer.alloc(3_000_000, 'content ');
    await dfs.writeFile('/file', content);
    const kv = await cont.kvCreate();
    await Promise.all(Array.from({ length: KEYS }, (_, i) => kv.put(`key ${i}`, Buffer.from(`${i}`))));

    process.kill(await temp.pidOfRank(1), 'SIGKILL');
    expect(content.equals(await dfs.readFile('/file'))).toBe(true);
    for (let i = 0; i < KEYS; i++) expect(numberOf(await kv.get(`key ${i}`))).toBe(i);
    const keys: string[] = [];
    for await (const key of kv.keys()) keys.push(Buffer.from(key).toString());
    expect(keys.sort()).toEqual(Array.from({ length: KEYS }, (_, i) => `key ${i}`).sort());

    await Promise.all(Array.from({ length: KEYS }, (_, i) => kv.put(`key ${i}`, Buffer.from(`${i + 1}`))));
    for (let i = 0; i < KEYS; i++) expect(numberOf(await kv.get(`key ${i}`))).toBe(i + 1);
    await dfs.umount();
    await files.close();
  });

  it('are the same in all copies, and lose no acknowledged write, after engines were killed under load', async () => {
    const pids = [await temp.pidOfRank(0), await temp.pidOfRank(2)];
    await countDuring(async (counters, pace) => {
      for (const pid of pids) {
        await counted(counters);
        process.kill(pid, 'SIGKILL');
        pace.perSecond = WRITES_PER_SECOND.after;
        await counted(counters);
        pace.perSecond = WRITES_PER_SECOND.before;
      }
    });
  }, 180_000);

  it('are written without an engine that stays down, when that is excluded from the pool', async () => {
    const pid = await temp.pidOfRank(1);
    await countDuring(async (counters, pace) => {
      await counted(counters);
      // it was restarted before: the next time comes minutes later
      process.kill(pid, 'SIGKILL');
      pace.perSecond = WRITES_PER_SECOND.after;
      expect(await temp.dmg(['pool', 'exclude', 'tank', '--ranks=1'])).toMatchObject({ code: 0 });
      await counted(counters);
    });
  }, 180_000);

  /** Counts keys up while `run` runs. Then all copies of each have one value, no older than the last that was acknowledged. */
  async function countDuring(run: (counters: readonly Counter[], pace: Pace) => Promise<void>): Promise<void> {
    const kv = await cont.kvCreate({ class: 'RP_2GX' });
    const pace = new Pace(WRITES_PER_SECOND.before);
    const counters = Array.from({ length: KEYS }, (_, i) => new Counter(kv, `counter ${i}`, pace));
    let isOver = false;
    const running = Promise.all(counters.map((counter) => counter.run(() => isOver)));
    await run(counters, pace);
    isOver = true;
    await running;
    for (const { key, acknowledged, tried } of counters) {
      const found = new Set<number>();
      for (let i = 0; i < READS; i++) found.add(numberOf(await cont.kvOpen(kv.oid, { mode: 'ro' }).get(key)));
      expect([key, ...found]).toEqual([key, expect.any(Number)]);
      const [value = 0] = found;
      expect(value).toBeGreaterThanOrEqual(acknowledged);
      expect(value).toBeLessThanOrEqual(tried);
    }
  }

  /** Resolves when all counters have gone some steps. */
  async function counted(counters: readonly Counter[]): Promise<void> {
    const before = counters.map(({ acknowledged }) => acknowledged);
    await until(() => counters.every(({ acknowledged }, i) => acknowledged >= (before[i] ?? 0) + 5), 20);
  }
});
