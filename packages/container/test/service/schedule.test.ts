import { CONTAINER_PROPERTIES, DaosError } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { rdbStringKey } from '@daos/rdb';

import { contPath, contSnapshotsPath } from '../../src/ds/layout.js';
import { contSetProps } from '../../src/ds/ops/metadata.js';
import type { HandleRef } from '../../src/ds/ops/open_handle.js';
import { contChangeHold, contCreateSnapshot, contDestroySnapshot, contListNamedSnapshots } from '../../src/ds/ops/snapshots.js';
import { contBeginRewrite, contEndRewrite, rewriteOf } from '../../src/ds/snapshot/rewrite.js';
import { OtherWriters } from '../../src/types.js';
import { ALICE, ContFixture } from '../service_fixture.js';

describe('a snapshot schedule', () => {
  let fixture: ContFixture;
  let under: HandleRef;

  const setClock = (time: string) => (fixture.nowMs = () => Date.parse(`2030-01-${time}Z`));
  const names = async () => (await contListNamedSnapshots(fixture.service, under)).map(({ name }) => name);
  const missed = () => fixture.poolService.read((tx) => fixture.service.containerStates(tx)[0]?.missedSnapshot);
  const set = (text: string) =>
    contSetProps(fixture.service, fixture.op(), under, [CONTAINER_PROPERTIES.parse('snap_schedule', text, 'set')]);
  const runAt = (time: string) => (setClock(time), fixture.service.scheduler.run());

  beforeEach(async () => {
    fixture = new ContFixture();
    // A Sunday.
    setClock('06T21:30');
    await fixture.create();
    const alice = await fixture.connect(ALICE);
    ({ under } = await fixture.open(alice, await fixture.makeContainer(alice, 'home'), ContOpenFlag.RW));
    fixture.service.scheduler.stop();
  });
  afterEach(() => fixture.remove());

  it('keeps the counts, and the snapshots of users', async () => {
    await contCreateSnapshot(fixture.service, fixture.op(), under, 'hourly.2030-01-06_2200');
    await set('hourly=2+daily=1;weekly=2');
    for (const time of ['06T21:31', '06T22:00', '06T23:00', '06T23:59', '07T00:00']) await runAt(time);
    const kept = [
      'hourly.2030-01-06_2200',
      'weekly.2029-12-31',
      'hourly.2030-01-06_2300',
      'hourly.2030-01-07_0000',
      'daily.2030-01-07',
      'weekly.2030-01-07',
    ];
    expect([await names(), await missed()]).toEqual([kept, undefined]);
    await set('off');
    await runAt('20T00:00');
    expect(await names()).toEqual(kept);
  });

  it('spares a snapshot until its last hold is released, as does a destroy', async () => {
    await set('hourly=1');
    await runAt('06T21:31');
    const { epoch } = (await contListNamedSnapshots(fixture.service, under))[0]!;
    const hold = (name: string, add: bigint[], release: bigint[] = []) =>
      contChangeHold(fixture.service, fixture.op(), under, { name, add, release });
    for (const name of ['a', 'a', 'last-backup']) await hold(name, [epoch]);
    await expect(hold('a,b', [epoch])).rejects.toMatchObject({ der: 'INVAL' });
    await expect(hold('a', [epoch + 1n])).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(contDestroySnapshot(fixture.service, fixture.op(), under, epoch)).rejects.toThrow('has the hold "a"');
    await hold('a', [], [epoch]);
    const stored = await fixture.poolService.read((tx) => Buffer.from(tx.lookup(contPath(under.container), rdbStringKey('holds_v1'))!));
    expect(stored.toString('hex')).toBe(`919192cf${epoch.toString(16).padStart(16, '0')}ab6c6173742d6261636b7570`);
    for (const time of ['06T22:01', '06T23:01']) await runAt(time);
    expect(await names()).toEqual(['hourly.2030-01-06_2100', 'hourly.2030-01-06_2300']);
    await hold('last-backup', [], [epoch]);
    await runAt('06T23:02');
    expect(await names()).toEqual(['hourly.2030-01-06_2300']);
  });

  it('is continued by the next leader, which reports the hour that had none', async () => {
    await set('hourly=3');
    await runAt('06T21:31');
    setClock('06T23:20');
    await fixture.restart();
    await until(async () => (await names()).includes('hourly.2030-01-06_2300'));
    expect(await missed()).toEqual({ name: 'hourly.2030-01-06_2200', isOverdue: false });
  });

  it('destroys nothing while it cannot take the next snapshot, and reports that after five minutes', async () => {
    await set('hourly=1');
    await runAt('06T21:31');
    fixture.targets.failure = new DaosError('TIMEDOUT');
    expect([await runAt('06T22:04'), await missed()]).toEqual([false, undefined]);
    await contBeginRewrite(fixture.service, under, { name: 'stable', writers: OtherWriters.refuse });
    expect([await runAt('06T22:06'), await missed()]).toEqual([false, { name: 'hourly.2030-01-06_2200', isOverdue: true }]);
    expect(await names()).toEqual(['hourly.2030-01-06_2100', 'stable']);
    await contEndRewrite(fixture.service, fixture.op(), under, undefined);
    expect([await runAt('06T22:07'), await missed(), await names()]).toEqual([true, undefined, ['stable', 'hourly.2030-01-06_2200']]);
  });

  it('and a rewrite keep their stored forms', async () => {
    await set('hourly=24,daily=7,weekly=4');
    await runAt('06T21:31');
    const path = contPath(under.container);
    await fixture.poolService.change(async (tx) =>
      tx.update(path, rdbStringKey('rewrite_v1'), Buffer.from(`92c410${'11'.repeat(16)}cf0000000000000005`, 'hex')),
    );
    await fixture.poolService.read((tx) => {
      expect(Buffer.from(tx.lookup(path, rdbStringKey('snap_schedule'))!).toString('hex')).toBe('1800070004000000');
      expect([...tx.iterate(contSnapshotsPath(under.container))].map(({ value }) => value[0])).toEqual([2, 3, 4]);
      expect(rewriteOf(tx, under.container)).toEqual({ owner: '11111111-1111-1111-1111-111111111111', stable: 5n });
    });
  });

  it.each(['', 'hourly', 'hourly=-1', 'hourly=1001', 'monthly=1', 'daily=1+daily=2', 'daily=1+'])('refuses "%s"', (text) => {
    expect(() => set(text)).toThrow('hourly=24+daily=7+weekly=4');
  });
});
