import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, mkdir, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';

import { uuidGenerate } from '@daos/common';
import { startEndingProcess } from '@daos/gurt/testing';

import { vosPoolCreate, vosPoolDestroy, vosPoolOpen } from '../../src/index.js';
import { lockShard } from '../../src/shard/shard_lock.js';
import { MIB, testRoot } from '../fixture.js';

let root: string;
let dir: string;
let owner: string;
const uuid = uuidGenerate();
const children: ChildProcess[] = [];
const workers: Worker[] = [];

beforeEach(async () => {
  root = await mkdtemp(join(testRoot(), 'vos-lock-'));
  dir = join(root, 'shard');
  owner = join(dir, 'owner');
  await vosPoolCreate({ dir, uuid, scmBytes: 16 * MIB, nvmeBytes: 0 });
});
afterEach(async () => {
  for (const child of children.splice(0)) await kill(child);
  for (const worker of workers.splice(0)) await worker.terminate();
  await rm(root, { recursive: true, force: true });
});

/** A process that has the shard open; rejects when it ends before. */
async function childWithShard(): Promise<ChildProcess> {
  const script = fileURLToPath(new URL('./open_child.js', import.meta.url));
  const child = spawn(process.execPath, [script, dir, uuid], { stdio: ['ignore', 'pipe', 'ignore'] });
  children.push(child);
  const ended = once(child, 'exit').then(() => Promise.reject(new Error('the shard was not opened')));
  await Promise.race([once(child.stdout, 'data'), ended]);
  ended.catch(() => undefined);
  return child;
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

async function workerWithLock(folder: string): Promise<Worker> {
  const worker = new Worker(new URL('./lock_worker.js', import.meta.url), { workerData: folder });
  workers.push(worker);
  await once(worker, 'message');
  return worker;
}

async function unlock(worker: Worker): Promise<void> {
  worker.postMessage('unlock');
  await once(worker, 'exit');
}

/** Rewrites who the owner is said to be. */
async function sayOwner(change: Record<string, unknown>): Promise<void> {
  const said = JSON.parse(await readFile(owner, 'utf8')) as Record<string, unknown>;
  await writeFile(owner, `${JSON.stringify({ ...said, ...change })}\n`);
}

const expectBusy = (message: string) =>
  expect(vosPoolOpen({ dir, uuid })).rejects.toMatchObject({ der: 'BUSY', message: expect.stringContaining(message) as string });

describe('a shard that another process has open', () => {
  it('is refused whatever its owner is said to be: process ids are others in other containers', async () => {
    await childWithShard();
    for (const said of [{ pid: process.pid }, { pid: 4_000_001 }, { boot: 'another' }, { inode: '1:2' }]) {
      await sayOwner(said);
      await expectBusy(`${dir} is open in process`);
      await expect(vosPoolDestroy(dir)).rejects.toMatchObject({ der: 'BUSY' });
    }
  });

  it('is refused when nothing says who that is', async () => {
    await childWithShard();
    await rm(owner);
    await expectBusy(`${dir} is open in another process`);
    await writeFile(owner, '{"pid": 1');
    await expectBusy(`${dir} is open in another process`);
    await rm(owner);
    await mkdir(owner);
    await expectBusy(`${dir} is open in another process`);
  });

  it('is free as soon as that was killed, whoever its owner is said to be', async () => {
    await kill(await childWithShard());
    await (await vosPoolOpen({ dir, uuid })).close();
    await kill(await childWithShard());
    await sayOwner({ pid: process.pid });
    await (await vosPoolOpen({ dir, uuid })).close();
  });

  it('is waited for when that was killed and has not ended: its disk may be busy with what it wrote', async () => {
    await kill(await childWithShard());
    const { identity, letGo } = await startEndingProcess(dir);
    await sayOwner({ pid: identity.pid, started: identity.startTicks });
    const opening = vosPoolOpen({ dir, uuid });
    expect(await Promise.race([opening, sleep(300)])).toBeUndefined();
    await letGo();
    await (await opening).close();
  });

  it('is opened by one of several that try at once', async () => {
    const results = await Promise.allSettled(Array.from({ length: 3 }, () => childWithShard()));
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
  });
});

describe('threads of one process', () => {
  it('do not keep each other out, and keep others out until the last has given the shard back', async () => {
    const [first, second] = [await workerWithLock(dir), await workerWithLock(dir)];
    await unlock(second);
    await expect(childWithShard()).rejects.toThrow('not opened');
    await unlock(first);
    await kill(await childWithShard());
  });

  it('have different shards without knowing of each other', async () => {
    const other = join(root, 'other');
    await vosPoolCreate({ dir: other, uuid: uuidGenerate(), scmBytes: 16 * MIB, nvmeBytes: 0 });
    const [first, second] = [await workerWithLock(dir), await workerWithLock(other)];
    await unlock(second);
    await expect(childWithShard()).rejects.toThrow('not opened');
    await unlock(first);
    await kill(await childWithShard());
  });

  it('give a shard back when they are ended', async () => {
    const worker = await workerWithLock(dir);
    await expect(childWithShard()).rejects.toThrow('not opened');
    await worker.terminate();
    await rm(owner);
    await kill(await childWithShard());
  });
});

describe('a lock', () => {
  it('goes with a shard that is destroyed: one made in its place is free', async () => {
    await vosPoolDestroy(dir);
    await vosPoolCreate({ dir, uuid, scmBytes: 16 * MIB, nvmeBytes: 0 });
    await kill(await childWithShard());
  });

  it('that could not be had whole leaves nothing behind', async () => {
    await mkdir(owner);
    await expect(lockShard(dir, owner)).rejects.toMatchObject({ der: 'IO' });
    await rm(owner, { recursive: true });
    await kill(await childWithShard());
  });

  it('needs no room for the name of its owner: a full file system has shards that can be destroyed', async () => {
    const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' });
    const release = await lockShard(dir, owner, async (path) => {
      await writeFile(path, '');
      throw full;
    });
    expect(await readdir(dir)).not.toContainEqual(expect.stringContaining('owner'));
    await expect(childWithShard()).rejects.toThrow('not opened');
    await release();
    await kill(await childWithShard());
  });

  it('of a folder that is not there is DER_IO with its name', async () => {
    await expect(lockShard(join(root, 'none'), join(root, 'none', 'owner'))).rejects.toMatchObject({
      der: 'IO',
      message: expect.stringContaining('none') as string,
    });
  });
});
