// Run by full_disk.test.ts on a file system of its own: a whole system there, another program that fills the disk, clients meanwhile.
// Prints what they saw.
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit, type KvObject } from '@daos/client';
import { isDaosError } from '@daos/common';
import { ControlClient, loadControlConfig, systemQuery } from '@daos/control';
import { CONTAINER_LABEL, LocalSystem, POOL_LABEL } from '@daos/local-app';
import { Ballast } from '@daos/native/testing';

const KEYS = 200;
const WRITERS = 20;
/** Of a query or a write, while the engine notices that the disk is full, or has free space again. */
const RETRIES_MAX = 100;

// a checkpoint waits five seconds
const [dir = '', fullMs = '8000'] = process.argv.slice(2);
const system = new LocalSystem({ dir: join(dir, 'system') });
const ballast = new Ballast(join(dir, 'ballast'));

async function attempt<T>(what: () => Promise<T>): Promise<{ result?: T; refusal?: string }> {
  try {
    const result = await what();
    return { result };
  } catch (error) {
    return { refusal: isDaosError(error) ? error.message : String(error) };
  }
}

const valueOf = (i: number, round: string): Buffer => Buffer.alloc([40, 3000, 9000, 2_000_000][i % 4] as number, `${round} ${i};`);

/** Uses the system as a client that has just come. */
async function asClient<T>(use: (kv: KvObject) => Promise<T>): Promise<T> {
  await using daos = await daosInit();
  await using pool = await daos.poolConnect(POOL_LABEL);
  await using cont = await pool.contOpen(CONTAINER_LABEL, { mode: 'rw' });
  return await use(cont.kvOpen(oid));
}

/** What administrators are told of the rank, as soon as they are. */
async function reasonInSystemQuery(): Promise<string | undefined> {
  using admin = new ControlClient(await loadControlConfig(system.controlConfig));
  for (let retries = 0; retries <= RETRIES_MAX; retries++, await sleep(100)) {
    const [member] = (await systemQuery(admin)).members;
    if (member && member.info !== '') return member.info;
  }
  return undefined;
}

await system.start();
process.env['DAOS_AGENT_DRPC_DIR'] = system.agentDir;
let died: string | undefined;
void system.unexpectedExit().then((reason) => (died = reason));
const engines = system.enginePids();
const daos = await daosInit();
const pool = await daos.poolConnect(POOL_LABEL);
const cont = await pool.contOpen(CONTAINER_LABEL, { mode: 'rw' });
const { oid } = await cont.kvCreate();
const kv = cont.kvOpen(oid);
for (let i = 0; i < KEYS; i++) await kv.put(`key ${i}`, valueOf(i, 'first'));

await ballast.fill();
const refusals: string[] = [];
let written = 0;
const last = new Map<number, Buffer[]>();

/** Writes to its own keys, over and over: on a slow host beyond `until`, up to the first refusal. */
async function writeOn(writer: number, until: number): Promise<void> {
  for (let i = writer; performance.now() < until || refusals.length === 0; i = (i + WRITERS) % (KEYS / 2)) {
    const value = valueOf(i, `full ${written}`);
    const { refusal } = await attempt(() => kv.put(`key ${i}`, value));
    if (refusal === undefined) {
      written++;
      last.set(i, [value]);
      continue;
    }
    last.set(i, [...(last.get(i) ?? [valueOf(i, 'first')]), value]);
    if (!refusals.includes(refusal)) refusals.push(refusal);
    await sleep(100);
  }
}

await Promise.all(Array.from({ length: WRITERS }, (_, writer) => writeOn(writer, performance.now() + Number(fullMs))));
const read = await attempt(() => asClient((own) => own.get('key 150')));
const removed = await attempt(() => asClient((own) => own.remove('key 199')));
const reason = await reasonInSystemQuery();

ballast.free();
const freed = performance.now();
for (let retries = 0; ; retries++) {
  const { refusal } = await attempt(() => kv.put('key 198', valueOf(198, 'again')));
  if (refusal === undefined) break;
  if (retries === RETRIES_MAX) throw new Error(`there is free space, but after ${retries} retries still ${refusal}`);
  await sleep(100);
}
const backMs = performance.now() - freed;
const wrong: string[] = [];
for (let i = 0; i < 198; i++) {
  const found = Buffer.from((await kv.get(`key ${i}`)) ?? []);
  if (!(last.get(i) ?? [valueOf(i, 'first')]).some((value) => value.equals(found))) wrong.push(`key ${i}`);
}
const report = {
  refusals,
  written,
  read: { ...read, result: read.result && Buffer.from(read.result).equals(valueOf(150, 'first')) },
  removed,
  backMs,
  wrong,
  reason,
  died,
  sameEngines: engines.join() === system.enginePids().join(),
};
await cont.close();
await pool.close();
await daos.close();
const orderly = await system.stop();
appendFileSync(1, `${JSON.stringify({ ...report, orderly }, undefined, 2)}\n`);
process.exit(0);
