import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ControlLog } from '@daos/control';
import { findFreePorts } from '@daos/gurt';

import { ClientFiles } from '../src/telemetry/client_files.js';
import type { AgentConfig } from '../src/config.js';
import { obtainMemoryDir, removeMemoryDir } from '../src/telemetry/memory_dir.js';
import { FakeServers, startAgent } from './fake_servers.js';

const CLIENT = new URL('../../../../packages/client/dist/src/index.js', import.meta.url).href;
const ME = { uid: process.getuid?.() ?? 0, gid: 0, pid: process.pid };

let dir: string;
let log: ControlLog;
let port: number;
let stop: () => Promise<void>;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'agenttelem-'));
  log = await ControlLog.open({ file: join(dir, 'agent.log') });
  port = await findFreePorts(1);
});
afterEach(async () => {
  await stop();
  removeMemoryDir(join(dir, 'run'));
  await log.close();
  rmSync(dir, { recursive: true });
});

async function start(changes: Partial<AgentConfig> = {}): Promise<void> {
  const agent = startAgent(dir, log, new FakeServers(), { telemetry_port: port, telemetry_enabled: true, ...changes });
  stop = () => agent.stop();
  await agent.ready();
}

const scrape = async (): Promise<string[]> => (await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()).split('\n');
/** Labels of the processes that tell when they started. */
const started = async (): Promise<string[]> =>
  (await scrape()).flatMap((line) => /^client_started_at\{(.*)\} [1-9]\d+$/.exec(line)?.[1] ?? []);

/** Runs a program that attaches, says so, and waits to be killed. */
async function client(env: NodeJS.ProcessEnv = {}, path = join(dir, 'client.mjs')): Promise<{ pid: number; kill: () => Promise<unknown> }> {
  const code = `const { daosInit } = await import(${JSON.stringify(CLIENT)});
    await daosInit({ agentDir: ${JSON.stringify(join(dir, 'run'))} });
    console.log('attached');
    setInterval(() => {}, 1000);`;
  writeFileSync(path, code);
  const child = spawn(process.execPath, ['--no-warnings', path], { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  return {
    pid: child.pid!,
    kill: async () => {
      child.kill('SIGKILL');
      await once(child, 'exit');
    },
  };
}

describe('daos_agent with a telemetry_port', () => {
  it('tells the metrics of its clients, also of one that was killed and after it was started again', async () => {
    await start();
    const { pid, kill } = await client({ DAOS_JOBID: 'job "1"' });
    const labels = `jobid="job \\"1\\"",pid="${pid}"`;
    expect(await started()).toEqual([labels]);
    expect(await scrape()).toContain(`client_io_ops_update_active{${labels},tid="${pid}"} 0`);
    await kill();
    expect(await started()).toEqual([labels]);
    await stop();
    await expect(scrape()).rejects.toThrow();
    await start();
    expect(await started()).toEqual([labels]);
  });

  it('has those only of clients that want it when telemetry_enabled is false, and of none that does not', async () => {
    await start({ telemetry_enabled: false });
    const silent = await client();
    const telling = await client({ D_CLIENT_METRICS_ENABLE: '1' });
    expect(await started()).toEqual([expect.stringContaining(`pid="${telling.pid}"`)]);
    await Promise.all([silent.kill(), telling.kill()]);
    await stop();
    await start();
    const refusing = await client({ D_CLIENT_METRICS_ENABLE: '0' });
    expect(await started()).toHaveLength(1);
    await refusing.kill();
  });

  it.each([
    ['telemetry_enabled_procs', '^job', 1],
    ['telemetry_disabled_procs', '^job', 0],
    ['telemetry_disabled_procs', '^other', 1],
  ])('goes by the name of the process: %s: %s', async (key, pattern, count) => {
    await start({ [key]: pattern });
    const job = await client({}, join(dir, 'job.mjs'));
    expect(await started()).toHaveLength(count);
    await job.kill();
  });

  it('serves clients all the same when the port is taken', async () => {
    const taken = createServer().listen(port, '0.0.0.0');
    await once(taken, 'listening');
    await start();
    await (await client()).kill();
    expect(readFileSync(join(dir, 'agent.log'), 'utf8')).toContain(`telemetry exporter: cannot listen on 0.0.0.0:${port}`);
    taken.close();
  });

  it('frees the memory when it is started without a port', async () => {
    await start();
    const memory = obtainMemoryDir(join(dir, 'run'));
    await stop();
    await start({ telemetry_port: 0, telemetry_enabled: false });
    expect(existsSync(memory)).toBe(false);
  });
});

describe('files of metrics', () => {
  let memory: string;
  let files: ClientFiles;
  beforeEach(() => {
    memory = obtainMemoryDir(join(dir, 'run'));
    files = new ClientFiles(memory);
    stop = () => Promise.resolve();
  });

  it('lie where others can open only those whose names they know', () => {
    const path = files.create(ME, 1, 'job');
    expect(statSync(join(path, '..')).mode & 0o777).toBe(0o711);
    expect(statSync(path).mode & 0o777).toBe(0o666);
    expect(path).toMatch(/\.[0-9a-f]{32}$/);
    if (ME.uid !== 0) return;
    const other = { uid: 54321, gid: 54321 };
    expect([spawnSync('ls', [memory], other).status, spawnSync('cat', [path], other).status]).toEqual([2, 0]);
  });

  it('are one for each thread, of the process that has its number now', () => {
    files.create(ME, 1, 'a');
    files.create(ME, 2, 'b');
    files.create(ME, 1, 'c');
    expect(files.read().map(({ thread, jobId }) => [thread, jobId])).toEqual([
      [2, 'b'],
      [1, 'c'],
    ]);
    expect(new ClientFiles(memory).read()).toHaveLength(2);
    expect(() => files.create({ ...ME, pid: 2 ** 30 }, 1, '')).toThrow('has exited');
  });

  it('are at most so many for one user, not counting those of processes that ended', async () => {
    const child = spawn('sleep', ['60']);
    files.create({ ...ME, pid: child.pid! }, 1, '');
    child.kill();
    await once(child, 'exit');
    for (let thread = 0; thread < 512; thread++) files.create(ME, thread, '');
    expect(() => files.create(ME, 512, '')).toThrow(expect.objectContaining({ der: 'AGAIN' }));
    files.create({ ...ME, uid: 12345 }, 512, '');
  });

  it('are left out when their client has spoilt them', () => {
    truncateSync(files.create(ME, 1, ''), 0);
    truncateSync(files.create(ME, 2, ''), 2 ** 40);
    writeFileSync(files.create(ME, 3, ''), Buffer.alloc(100_000, 0xff));
    expect(files.read().map(({ thread }) => thread)).toEqual([2]);
  });

  it('go some time after their process', async () => {
    const child = spawn('sleep', ['60']);
    files.create({ ...ME, pid: child.pid! }, 1, 'short');
    files.create(ME, 1, 'long');
    child.kill();
    await once(child, 'exit');
    files.prune(1000, 5000);
    expect(files.read()).toHaveLength(2);
    files.prune(1000, 6000);
    expect(files.read().map(({ jobId }) => jobId)).toEqual(['long']);
  });
});
