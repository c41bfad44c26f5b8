import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { open, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { daosInit } from '@daos/client';
import { pollUntil } from '@daos/gurt';

import { TempSystem } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';

const run = promisify(execFile);
const obstacle = mountObstacle() ?? (process.getuid?.() === 0 ? undefined : 'it needs root');

/** Serves a mount, and is killed while a thread of its own waits in the kernel for a page whose READ has no reply. */
const STUCK_SERVER = `
import { readFileSync, readdirSync } from 'node:fs';
const { FuseDevice } = await import(process.argv[1]);
const words = (...values) => Buffer.from(Uint32Array.from(values).buffer);
const attr = (ino, mode) => words(ino, 0, 4096, ...Array(12).fill(0), mode, 1, 0, 0, 0, 0, 0);
const replies = {
  26: () => words(7, 31, 4096, 1, 0, 4096, ...Array(10).fill(0)),
  1: () => Buffer.concat([words(2, 0, 0, 0, 99, 0, 99, 0, 0, 0), attr(2, 0o100644)]),
  3: (ino) => Buffer.concat([words(99, 0, 0, 0), attr(ino, ino === 1 ? 0o40755 : 0o100644)]),
  14: () => words(0, 0, 0, 0),
};
const isStuck = (task) => /\\) D /.test(readFileSync('/proc/self/task/' + task + '/stat', 'utf8'));
const device = FuseDevice.mount(process.argv[2], { source: 'test', subtype: 'test', requestBytesMax: 1 << 16, readBytesMax: 4096 }, {
  ended() {},
  request(bytes) {
    const opcode = bytes.readUInt32LE(4);
    if (opcode === 15) {
      device.notify(words(40, 2, 0, 0, 2, 0, 0, 0, 0, 0));
      return setInterval(() => readdirSync('/proc/self/task').some(isStuck) && process.kill(process.pid, 'SIGKILL'), 50);
    }
    const body = replies[opcode]?.(bytes.readUInt32LE(16));
    device.reply([words(16 + (body?.length ?? 0), body ? 0 : -38), bytes.subarray(8, 16), ...(body ? [body] : [])]);
  },
});
console.log('mounted');`;

(obstacle === undefined ? describe : describe.skip)(`a mount${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  let temp: TempSystem;
  let directory: string;
  let started: ChildProcess[] = [];

  async function mount(...words: string[]): Promise<ChildProcess> {
    const child = await mountAt(temp, directory, words);
    started.push(child);
    return child;
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ targets: 1 });
    await run('mkdir', [(directory = join(temp.work, 'with space'))]);
  });
  afterEach(async () => {
    await run('umount', ['-cfl', directory]).catch(() => undefined);
    for (const child of started) child.kill('SIGKILL');
    started = [];
  });
  afterAll(() => temp.remove());

  it('fails its callers when its process is killed during a blocked notification', async () => {
    const args = ['--input-type=module', '-e', STUCK_SERVER, import.meta.resolve('@daos/native'), directory];
    const server = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    started.push(server);
    const exited = once(server, 'exit');
    await once(server.stdout, 'data');
    await expect(run('cat', [join(directory, 'file')], { timeout: 30_000 })).rejects.toMatchObject({ code: 1 });
    expect(await exited).toEqual([null, 'SIGKILL']);
  });

  it('ends on SIGTERM after a lazy unmount, and leaves its successor mounted', async () => {
    const first = await mount('tank', 'home');
    await writeFile(join(directory, 'busy'), 'data');
    const busy = await open(join(directory, 'busy'));
    await run('umount', ['-cl', directory]);
    await mount('tank', 'home');
    first.kill('SIGTERM');
    expect(await ended(first)).toBe(0);
    await busy.close().catch(() => undefined);
    expect(await readFile(join(directory, 'busy'), 'utf8')).toBe('data');
  });

  it('keeps its open files through an eviction and a restart of the agent', async () => {
    await mount('tank', 'home', '--disable-caching');
    await using log = await open(join(directory, 'log'), 'a');
    await log.write('1');
    expect((await temp.dmg(['pool', 'evict', 'tank'])).code).toBe(0);
    await log.write('2');
    // this restarts an agent that exits
    void temp.system.unexpectedExit();
    const { agentPid } = temp.system;
    process.kill(agentPid as number, 'SIGTERM');
    await pollUntil(() => ![agentPid, undefined].includes(temp.system.agentPid), { everyMs: 100, timeoutMs: 60_000 });
    await log.write('3');
    expect(await readFile(join(directory, 'log'), 'utf8')).toBe('123');
  });

  it('of a destroyed pool reports that instead of missing files', async () => {
    expect((await temp.dmg(['pool', 'create', '--size=600MB', 'doomed'])).code).toBe(0);
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('doomed', { reconnect: true });
    const kv = await (await pool.contOpen(await pool.contCreate(), { mode: 'rw' })).kvCreate();
    await kv.put('key', 'value');
    expect((await temp.dmg(['pool', 'destroy', '--force', '--recursive', 'doomed'])).code).toBe(0);
    await expect(kv.get('key')).rejects.toThrow(/NO_HDL.*it was destroyed/s);
    await expect(pool.query()).rejects.toThrow(/NO_HDL.*it was destroyed/s);
  });
});
