// Run by full_disk.long.test.ts on a file system of its own: a system is restarted, changes its pool map and deletes data while
// another program takes every free block. Prints the result of each step.
import { appendFileSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type KvObject } from '@daos/client';
import { ControlClient, loadControlConfig, poolDestroy, systemStart, systemStop } from '@daos/control';
import { identifyProcess, waitForProcessEnd } from '@daos/gurt';
import { LocalSystem, POOL_LABEL } from '@daos/local-app';
import { Ballast } from '@daos/native/testing';

const KEYS = 30;
/** Each one writes several records to the log of the pool service. */
const CLIENTS = 40;
const EXIT_TIMEOUT_MS = 60_000;
const REFILL_MS = 20;

const [kind, disk = '', otherDisk = ''] = process.argv.slice(2);
const dir = join(disk, 'system');
const system = new LocalSystem({ dir, engines: 3, targets: 1, size: 10n ** 9n });
const report = (step: string, result: unknown): void => appendFileSync(1, `${step}: ${String(result)}\n`);
const valueOf = (i: number): Buffer => Buffer.alloc(9000, `${i};`);

async function asClient<T>(use: (kv: KvObject) => Promise<T>): Promise<T> {
  await using daos = await daosInit({ agentDir: system.agentDir });
  await using pool = await daos.poolConnect(POOL_LABEL);
  await using cont = await pool.contOpen('safe', { mode: 'rw' });
  return await use(cont.kvOpen(oid));
}

async function asAdministrator(use: (admin: ControlClient) => Promise<unknown>): Promise<void> {
  using admin = new ControlClient(await loadControlConfig(system.controlConfig));
  await use(admin);
}

async function countIntact(kv: KvObject): Promise<number> {
  let count = 0;
  for (let i = 0; i < KEYS; i++) if (valueOf(i).equals((await kv.get(`key ${i}`)) ?? Buffer.alloc(0))) count++;
  return count;
}

async function createStore(): Promise<KvObject['oid']> {
  await using daos = await daosInit({ agentDir: system.agentDir });
  await using pool = await daos.poolConnect(POOL_LABEL);
  // without redundancy, it would keep the pool from changing its map
  await pool.contDestroy('home');
  await pool.contCreate({ label: 'safe', props: { rd_fac: '1', rd_lvl: '1' } });
  await using cont = await pool.contOpen('safe', { mode: 'rw' });
  const kv = await cont.kvCreate({ class: 'RP_2GX' });
  for (let i = 0; i < KEYS; i++) await kv.put(`key ${i}`, valueOf(i));
  await pool.contCreate({ label: 'home', props: { rd_fac: '1', rd_lvl: '1' } });
  return kv.oid;
}

function moveToOtherDisk(name: string): void {
  for (const path of [dir, join(otherDisk, name)]) mkdirSync(path, { recursive: true });
  rmSync(join(dir, name), { recursive: true, force: true });
  symlinkSync(join(otherDisk, name), join(dir, name));
}

// the others cannot create a socket when they are full
if (kind !== 'ext4') moveToOtherDisk('run');
await system.start();
const oid = await createStore();
await system.stop();
const ballast = new Ballast(join(disk, 'ballast'));
await ballast.fill();
const filler = setInterval(() => ballast.topUp(), REFILL_MS);

try {
  await system.start();
  report('after a restart', await asClient(countIntact));
  const ranks = '2';
  await asAdministrator((admin) => systemStop(admin, { ranks }));
  report('without a rank', await asClient(countIntact));
  await asAdministrator((admin) => systemStart(admin, { ranks }));
  for (let client = 0; client < CLIENTS; client++) await asClient((kv) => kv.get('key 0'));
  report('after many clients', await asClient(countIntact));
  await asClient((kv) => kv.remove('key 0'));
  report('after a removal', await asClient(countIntact));
  const engines = system.enginePids().flatMap((pid) => identifyProcess(pid) ?? []);
  await system.killAll();
  // until then their ports are in use, and others would have to be configured
  for (const engine of engines) await waitForProcessEnd(engine, EXIT_TIMEOUT_MS);
  await system.start();
  report('after a crash', await asClient(countIntact));
  await asAdministrator((admin) => poolDestroy(admin, POOL_LABEL, { recursive: true, force: true }));
  const files = readdirSync(join(dir, 'storage'), { recursive: true, encoding: 'utf8' });
  report('files of shards after the pool was destroyed', files.filter((name) => name.includes('vos-')).length);

  await system.stop();
  clearInterval(filler);
  ballast.free();
  moveToOtherDisk('log');
  for (const name of files.filter((file) => file.includes('daos_nvme.conf'))) rmSync(join(dir, 'storage', name));
  await ballast.fill();
  await system
    .start()
    .catch((error: Error) => report('without a reserve', /DER_NOSPACE.*: (the file system is full.*)/.exec(error.message)?.[1] ?? error));
} finally {
  await system.killAll();
}
process.exit(0);
