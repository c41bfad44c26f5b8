import { DaosError } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';

import type { HandleRef } from '../../src/ds/ops/open_handle.js';
import { contBeginRewrite, rewriteOf } from '../../src/ds/snapshot/rewrite.js';
import { OtherWriters } from '../../src/types.js';
import { ALICE, ContFixture } from '../service_fixture.js';

let fixture: ContFixture;
let owner: HandleRef;

const begin = () => contBeginRewrite(fixture.service, owner, { name: 'stable', writers: OtherWriters.keep });
const rewrite = () => fixture.poolService.read((tx) => rewriteOf(tx, owner.container));

beforeEach(async () => {
  fixture = new ContFixture();
  await fixture.create();
  const pool = await fixture.connect(ALICE);
  owner = (await fixture.open(pool, await fixture.makeContainer(pool), ContOpenFlag.RW)).under;
});
afterEach(() => fixture.remove());

describe('a rewrite without a snapshot, whose owner keeps its handle', () => {
  it('ends when its request fails', async () => {
    fixture.targets.snapshotTaken = () => Promise.reject(new DaosError('UNREACH'));
    await expect(begin()).rejects.toMatchObject({ der: 'UNREACH' });
    expect(await rewrite()).toBeUndefined();
  });

  it('stays while its request is served, and ends with the leader', async () => {
    fixture.targets.snapshotTaken = () => new Promise(() => undefined);
    void begin();
    await until(async () => (await rewrite()) !== undefined);
    await fixture.service.rewriteStarts.endAbandoned();
    expect(await rewrite()).toEqual({ owner: owner.handle, stable: 0n });
    await fixture.restart();
    await until(async () => (await rewrite()) === undefined);
  });
});

it('two attempts to begin one rewrite get the same snapshot, also if they overlap', async () => {
  const waiting: (() => void)[] = [];
  fixture.targets.snapshotTaken = () => new Promise((resolve) => waiting.push(resolve));
  const attempts = Promise.all([begin(), begin()]);
  await until(() => waiting.length === 2);
  fixture.targets.snapshotTaken = () => Promise.resolve();
  for (const resume of waiting) resume();
  const [first, second] = await attempts;
  expect(second.stable).toBe(first.stable);
  expect(await rewrite()).toEqual({ owner: owner.handle, stable: first.stable });
});
