import { execFile } from 'node:child_process';
import { mkdtemp, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { WORKLOADS } from '../src/cost/catalog.js';
import type { CostRecord } from '../src/cost/cost_record.js';
import type { GrowthRecord } from '../src/growth/growing_store.js';

/** Of the pool and container services, during one row. */
const BACKGROUND_MESSAGES_MAX = 200;

let dir: string;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'bench-'));
});

afterAll(() => rm(dir, { recursive: true, force: true }));

async function run<T>(program: string, args: string): Promise<T[]> {
  const script = fileURLToPath(new URL(`../../bin/${program}.mjs`, import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, [script, ...args.split(' '), '--dir', dir, '--json']);
  expect(await readdir(dir)).toEqual([]);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as T);
}

describe('cost_perf', () => {
  it('measures every workload, with the known costs of operations without redundancy', async () => {
    const records = await run<CostRecord>('cost_perf', '--engines 2 --classes none --peers daos,disk --seconds 0.2 --warm-up 0.05');
    const of = (workload: string) => records.find((record) => record.peer === 'daos' && record.workload === workload)!;
    expect(records.map(({ peer, workload }) => `${peer} ${workload}`)).toEqual([
      ...WORKLOADS.map(({ name }) => `daos ${name}`),
      'disk write-1m',
      'disk read-1m',
    ]);
    for (const { name, batch = 1 } of WORKLOADS.filter(({ name }) => !['tx', 'write-1m'].includes(name))) {
      const { round_trips, messages, operations } = of(name);
      expect(round_trips).toBe(1);
      expect(messages).toBeGreaterThanOrEqual(2 / batch);
      expect(messages).toBeLessThan(2 / batch + BACKGROUND_MESSAGES_MAX / operations + 0.001);
    }
    expect(of('tx').messages).toBeGreaterThanOrEqual(4);
    expect(of('put').log_flushes).toBeGreaterThanOrEqual(1 / 16);
    expect(of('put').server_cpu_us).toBeGreaterThan(0);
    expect(records.at(-1)).toMatchObject({ messages: null, server_cpu_us: null });
  });
});

describe('growth_perf', () => {
  it('reports each size, and finds the keys after the restart', async () => {
    const records = await run<GrowthRecord>('growth_perf', '--keys 2500');
    expect(records.map(({ keys }) => keys)).toEqual([2500]);
    for (const figure of Object.values(records[0]!)) expect(figure).toBeGreaterThan(0);
  });

  it('starts the server in a cgroup, and reports its paging', async () => {
    const cgroup = await mkdtemp(join(tmpdir(), 'cgroup-'));
    try {
      await expect(run('growth_perf', `--cgroup ${cgroup}`)).rejects.toThrow('expected a cgroup that this user may join');
      await writeFile(join(cgroup, 'cgroup.procs'), '');
      const [record] = await run<GrowthRecord>('growth_perf', `--keys 250 --cgroup ${cgroup}`);
      expect(await readFile(join(cgroup, 'cgroup.procs'), 'utf8')).toMatch(/^\d+\n$/);
      expect(record?.get_paging?.major_faults).toBeGreaterThanOrEqual(0);
    } finally {
      await rm(cgroup, { recursive: true });
    }
  });

  it('rejects sizes that do not grow', async () => {
    await expect(run('growth_perf', '--keys 2000,1000')).rejects.toThrow('expected ascending numbers of keys');
  });
});
