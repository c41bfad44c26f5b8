import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContClose, dcContCreate, dcContDestroy, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { dcObjOpen, dcObjUpdate } from '@daos/object/dc';
import type { DcPool } from '@daos/pool/dc';

import { SCRUB_POLL, type ScrubProgress } from '../../src/scrub_rpc.js';
import { Engines } from '../engines/engines.js';

const VALUE = Buffer.alloc(4 * 32 * 1024, 'v');
const IODS = [{ akey: Buffer.from('a'), type: IodType.ARRAY, size: 1, recxs: [{ idx: 0n, nr: BigInt(VALUE.length) }] }];
const OBJECTS = 8;

const engines = new Engines();
let pool: DcPool;
let orders = 0n;

const onTarget = <T>(name: string, argument: unknown) => engines.engine(0).xs.onTarget<unknown, T>(0, name, argument);

async function filled(): Promise<string> {
  const container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
  const cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  const { redundancy } = objectClassByName('RP_2G1')!;
  for (let lo = 1n; lo <= OBJECTS; lo++) {
    const obj = dcObjOpen(cont, objectIdEncode({ hi: 0n, lo }, ObjectType.MULTI_HASHED, redundancy, 1), { writable: true });
    await dcObjUpdate(obj, Buffer.from('d'), IODS, [VALUE]);
  }
  await dcContClose(cont);
  return container;
}

/** Has rank 0 verify all of its groups. */
async function scrub(meanwhile = async (): Promise<void> => undefined): Promise<ScrubProgress> {
  const order = { id: ++orders, devices: ['00000000-0000-0000-0000-000000000000'] };
  const poll = () => onTarget<ScrubProgress>(SCRUB_POLL.name, { pool: engines.pool, order });
  await poll();
  await meanwhile();
  await until(async () => (await poll()).isDone, 600);
  return poll();
}

beforeAll(async () => {
  await engines.start(2);
  pool = await engines.connect();
});
afterAll(() => engines.stop());

it('a pass counts the bytes and checksums of its target in the metrics, and those of all members in its progress', async () => {
  const container = await filled();
  expect(await scrub()).toMatchObject({ objects: OBJECTS, bytes: 2 * OBJECTS * VALUE.length, unverified: 0 });
  const metrics = () => onTarget<Record<string, number>>('probe.scrubMetrics', engines.pool);
  await until(async () => (await metrics())['csums/total'] === 4 * OBJECTS, 100);
  expect(await metrics()).toMatchObject({ 'bytes_scrubbed/total': OBJECTS * VALUE.length, 'corruption/total': 0 });
  await dcContDestroy(pool, container);
});

it('a container can be destroyed during a pass, which goes on with the next', async () => {
  const [first] = [await filled(), await filled()].sort();
  const { summaries } = await engines.costs(0, 0);
  await onTarget('probe.holdSummaries', true);
  const progress = await scrub(async () => {
    await until(async () => (await engines.costs(0, 0)).summaries > summaries, 600);
    await dcContDestroy(pool, first!);
    await onTarget('probe.holdSummaries', false);
  });
  expect(progress).toMatchObject({ bytes: 2 * OBJECTS * VALUE.length, unverified: 0 });
});
