import { daosInit } from '@daos/client';
import { ControlClient, loadControlConfig, systemQuery } from '@daos/control';
import { until } from '@daos/gurt/testing';

import { runCommand, TempSystem } from '../../src/index.js';

const RANK = 1;
const ENGINES = [0, 1, 2];
const SWIM_DELAY = 'net/ofi+tcp/CM_SWIM_DELAY/ctx_1';
const SWIM = { SWIM_PROTOCOL_PERIOD_LEN: '500', SWIM_PING_TIMEOUT: '400', SWIM_SUSPECT_TIMEOUT: '5000' };
/** An engine is pinged about once per period, so these take longer than the suspicion of one that does not reply. */
const PINGS = 15;

/** Client I/O that keeps two cores busy: so many updates at a time, small ones and some that take a target longer. */
const LOAD = { inFlight: 128, sizes: [512, 512, 512, 4096, 4096, 65_536, 1_000_000] };

describe('engines of one system', () => {
  let temp: TempSystem;
  let admin: ControlClient;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1, engineEnv: SWIM });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
  });
  afterAll(async () => {
    admin.close();
    await temp.remove();
  });

  it('answer SWIM pings under full client load, and none is declared dead', async () => {
    await Promise.all(ENGINES.map((index) => metrics(index, SWIM_DELAY, '--reset')));
    const pings = async (index: number): Promise<number> => Number((await metrics(index, SWIM_DELAY))[5]);
    const updates = await loadDuring(async () => {
      for (const index of ENGINES) await until(async () => (await pings(index)) >= PINGS, 1000);
    });
    expect(updates).toBeGreaterThan(LOAD.inFlight);
    for (const index of ENGINES) expect(Number((await metrics(index, 'events/dead_ranks'))[1])).toBe(0);
  });

  it('find out one that stands still and exclude it; when it goes on it ends, starts again, and is back', async () => {
    const pid = await temp.pidOfRank(RANK);
    process.kill(pid, 'SIGSTOP');
    try {
      await until(async () => (await states())[RANK] === 'excluded', 200);
      expect(await states()).toEqual(['joined', 'excluded', 'joined']);
    } finally {
      process.kill(pid, 'SIGCONT');
    }
    await until(async () => (await states())[RANK] === 'joined', 200);
    expect(await temp.pidOfRank(RANK)).not.toBe(pid);
    expect(await states()).toEqual(['joined', 'joined', 'joined']);
  }, 240_000);

  /** Updates objects on all targets until `wait` ends; returns how often. */
  async function loadDuring(wait: () => Promise<void>): Promise<number> {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'load' });
    const cont = await pool.contOpen('load', { mode: 'rw' });
    const kv = await cont.kvCreate({ class: 'SX' });
    const values = LOAD.sizes.map((size) => Buffer.alloc(size, 'x'));
    let isOver = false;
    let updates = 0;
    const streams = Array.from({ length: LOAD.inFlight }, async (_, stream) => {
      for (let i = stream; !isOver; i++, updates++) await kv.put(`key ${stream}`, values[i % values.length] ?? Buffer.alloc(0));
    });
    await Promise.all([...streams, wait().finally(() => (isOver = true))]);
    return updates;
  }

  /** The columns of a metric, its name first. */
  async function metrics(index: number, path: string, ...options: string[]): Promise<string[]> {
    const args = ['--srv_idx', String(index), '--socket_dir', temp.system.agentDir, '--csv', '--path', path, ...options];
    const { code, stdout, stderr } = await runCommand('metrics', 'daos_metrics', args);
    if (code !== 0) throw new Error(`daos_metrics does not tell ${path} of engine ${index}: ${stderr}`);
    return stdout.trimEnd().split('\n').at(-1)?.split(',') ?? [];
  }

  /** Of the members, by rank. */
  async function states(): Promise<string[]> {
    const { members } = await systemQuery(admin);
    return members.toSorted((a, b) => a.rank - b.rank).map(({ state }) => state);
  }
});
