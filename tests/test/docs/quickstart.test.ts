import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit, type Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { itLong, until } from '@daos/gurt/testing';
import { LocalSystem } from '@daos/local-app';

import { TempSystem, WORKSPACE, runCommand } from '../../src/index.js';

/** Even the busiest machine is done by then. */
const DONE_WITHIN_MS = 170_000;

describe('a system started here', () => {
  let temp: TempSystem;

  beforeAll(async () => {
    temp = await TempSystem.start();
  });
  afterAll(async () => {
    await temp.remove();
  });

  it('has the pool tank, as dmg pool list shows', async () => {
    const result = await temp.dmg(['pool', 'list']);
    expect(result).toMatchObject({ code: 0, stderr: '' });
    expect(result.stdout).toMatch(/^tank\s/m);
  });

  it('has the POSIX container home, as daos container query shows', async () => {
    const result = await temp.daos(['container', 'query', 'tank', 'home', '--json']);
    expect(result.code).toBe(0);
    expect(JSON.parse(result.stdout)).toMatchObject({ status: 0, response: { container_label: 'home', container_type: 'POSIX' } });
  });

  it('answers dmg system query with one joined rank', async () => {
    const result = await temp.dmg(['system', 'query', '--json']);
    expect(result.code).toBe(0);
    expect(JSON.parse(result.stdout)).toMatchObject({ response: { members: [{ rank: 0, state: 'joined' }] } });
  });

  it('stores attributes of a container and gives them back', async () => {
    const set = await temp.daos(['container', 'set-attr', 'tank', 'home', 'colour:blue,size:7']);
    expect(set).toMatchObject({ code: 0, stderr: '' });
    const get = await temp.daos(['container', 'get-attr', 'tank', 'home', 'colour', '--json']);
    expect(JSON.parse(get.stdout)).toMatchObject({
      status: 0,
      response: { name: 'colour', value: Buffer.from('blue').toString('base64') },
    });
    const list = await temp.daos(['container', 'list-attrs', 'tank', 'home']);
    expect(list.stdout).toMatch(/colour/);
  });

  it('creates, lists and destroys a pool and a container of its own', async () => {
    const create = await temp.dmg(['pool', 'create', '--size=1GB', 'second']);
    expect(create).toMatchObject({ code: 0, stderr: '' });
    expect((await temp.daos(['container', 'create', 'second', 'c1', '--type=POSIX'])).code).toBe(0);
    expect((await temp.daos(['container', 'list', 'second'])).stdout).toMatch(/c1/);
    expect((await temp.daos(['container', 'destroy', 'second', 'c1'])).code).toBe(0);
    expect((await temp.dmg(['pool', 'destroy', 'second'])).code).toBe(0);
    expect((await temp.dmg(['pool', 'list'])).stdout).not.toMatch(/second/);
  });

  it('closes the pool handle of a client that was killed', async () => {
    const source = `const { daosInit } = await import('@daos/client');
      await (await daosInit()).poolConnect('tank');
      console.log('connected');
      setInterval(() => {}, 1000);`;
    const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    const client = spawn(process.execPath, ['--input-type=module', '-e', source], { cwd: resolve(WORKSPACE, 'tests'), env });
    await once(client.stdout, 'data');
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const connectAlone = () => daos.poolConnect('tank', { mode: 'ex' });
    await expect(connectAlone()).rejects.toThrow(/DER_BUSY/);
    client.kill('SIGKILL');
    let pool: Pool | undefined;
    while (!pool) {
      pool = await connectAlone().catch((error: unknown) => {
        if (!isDaosError(error, 'BUSY')) throw error;
        return sleep(200);
      });
    }
    await pool.close();
  });

  itLong('goes on with a new agent when the agent dies', async () => {
    let died: string | undefined;
    void temp.system.unexpectedExit().then((reason) => (died = reason));
    const pid = temp.system.agentPid ?? 0;
    process.kill(pid, 'SIGKILL');
    const connect = async () => {
      await using daos = await daosInit({ agentDir: temp.system.agentDir });
      await using pool = await daos.poolConnect('tank');
      return pool.uuid;
    };
    await until(async () => temp.system.agentPid !== pid && (await connect().catch(() => undefined)) !== undefined, 100);
    expect(died).toBeUndefined();
  });

  it('refuses a second system on the same folder, and the first goes on', async () => {
    const second = await runCommand('local', 'daos_local', ['start', '--dir', temp.system.folder.dir]);
    expect(second.code).not.toBe(0);
    expect(second.stderr).toMatch(/already running in/);
    expect((await temp.dmg(['pool', 'list'])).code).toBe(0);
  });
});

describe('npm start in the foreground', () => {
  it('prints a ready line with commands that work, and ends with 0 at Ctrl-C; a second start finds the data', async () => {
    const work = await mkdtemp(join(tmpdir(), 'daos-start-'));
    try {
      const first = await startAndStop(work, async (commands, output) => {
        const [, url, token] = /^Web console: (\S+)#token=(\S+)$/m.exec(output) ?? [];
        const report = await fetch(`${url}api/health`, { headers: { authorization: `Bearer ${token}` } });
        expect(await report.json()).toMatchObject({ status: 'healthy', pools: [{ name: 'tank' }] });
        expect(commands).toHaveLength(3);
        for (const command of commands.filter((line) => !line.includes('copy'))) {
          const [bin = '', ...args] = command.replace(/^.*node_modules\/\.bin\/(\w+)'?/, '$1').split(' ');
          const result = await runCommand(bin, bin, args, { cwd: work });
          expect({ command, ...result }).toMatchObject({ code: 0 });
        }
        expect((await runCommand('daos', 'daos', ['container', 'create', 'tank', 'mine'], { cwd: work })).code).toBe(0);
      });
      expect(first).toEqual({ code: 0, signal: null });
      const second = await startAndStop(work, async () => {
        const list = await runCommand('daos', 'daos', ['container', 'list', 'tank'], { cwd: work });
        expect(list.stdout).toMatch(/mine/);
      });
      expect(second).toEqual({ code: 0, signal: null });
    } finally {
      await rm(work, { recursive: true, force: true });
    }
  });

  itLong('ends at Ctrl-C also while it waits for engines that do not come', async () => {
    const work = await mkdtemp(join(tmpdir(), 'daos-start-'));
    const engine = join(work, 'engine.mjs');
    await writeFile(engine, "process.stdin.once('end', () => process.exit()).resume();");
    const steps: string[] = [];
    const onStep = (step: string) => steps.push(step);
    const system = new LocalSystem({ dir: join(work, 'system'), onStep, serverEnv: () => ({ DAOS_ENGINE_PATH: engine }) });
    try {
      const started = system.start();
      started.catch(() => undefined);
      await until(() => steps.some((step) => step.startsWith('waiting')), 50);
      system.cancelStart();
      // The deadline for joining would give another error.
      await expect(started).rejects.toThrow(/the system is stopping|cancel/i);
    } finally {
      await system.stop();
      await rm(work, { recursive: true, force: true });
    }
  });
});

/** Starts a system in `cwd`, runs `use` with the printed commands once it is ready, then interrupts it as Ctrl-C does. */
function startAndStop(
  cwd: string,
  use: (commands: string[], output: string) => Promise<void>,
): Promise<{ code: number | null; signal: NodeJS.Signals | null }> {
  return new Promise((done, fail) => {
    const child = spawn(process.execPath, [resolve(WORKSPACE, 'apps/local/bin/daos_local.mjs'), 'start'], {
      cwd,
      env: { ...process.env, NODE_OPTIONS: '' },
    });
    let output = '';
    let used: Promise<void> | undefined;
    const timer = setTimeout(() => child.kill('SIGKILL'), DONE_WITHIN_MS);
    const onData = (chunk: Buffer) => {
      output += chunk.toString();
      if (used || !output.includes('Ctrl-C stops it')) return;
      const commands = output
        .split('\n')
        .filter((line) => /^ {2}.*node_modules\/\.bin\//.test(line))
        .map((line) => line.trim());
      used = use(commands, output)
        .catch(fail)
        .finally(() => child.kill('SIGINT'));
    };
    child.stdout.on('data', onData);
    child.stderr.on('data', onData);
    child.once('error', fail);
    child.once('close', (code, signal) => {
      clearTimeout(timer);
      if (used) void used.then(() => done({ code, signal }));
      else fail(new Error(`ended before it was ready (${signal ?? code}):\n${output}`));
    });
  });
}
