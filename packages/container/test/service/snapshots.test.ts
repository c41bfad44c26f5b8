import { ContProp, DaosError, EPOCH_MAX, Hlc, poolMapExclude, uuidGenerate, type Uuid } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';
import { rdbStringKey } from '@daos/rdb';

import { contPropsStore } from '../../src/ds/cont_props.js';
import { contPath, contSnapshotsPath } from '../../src/ds/layout.js';
import { contHistory } from '../../src/ds/ops/history.js';
import { contSetProps } from '../../src/ds/ops/metadata.js';
import { contClose } from '../../src/ds/ops/open.js';
import {
  contAggregate,
  contCreateSnapshot,
  contDestroySnapshot,
  contListNamedSnapshots,
  contListSnapshots,
} from '../../src/ds/ops/snapshots.js';
import type { HandleRef } from '../../src/ds/ops/open_handle.js';
import { ALICE, ContFixture } from '../service_fixture.js';

const TRANSFORMING = [ContProp.DEDUP, ContProp.COMPRESS, ContProp.ENCRYPT];
const { RO, RW } = ContOpenFlag;

describe('snapshots', () => {
  let fixture: ContFixture;
  let alice: Uuid;
  let under: HandleRef;

  beforeEach(async () => {
    fixture = new ContFixture();
    await fixture.create();
    alice = await fixture.connect(ALICE);
    ({ under } = await fixture.open(alice, await fixture.makeContainer(alice, 'home'), RW));
  });
  afterEach(() => fixture.remove());

  const snap = () => contCreateSnapshot(fixture.service, fixture.op(), under);
  const info = () => fixture.query(under);

  it('are recorded when every target has ended its writes below them, and not at all when one does not answer', async () => {
    const first = await snap();
    expect(fixture.targets.snapshotsTaken.at(-1)).toBe(first);
    fixture.targets.failure = new DaosError('TIMEDOUT', 'rank 1 does not answer');
    await expect(snap()).rejects.toMatchObject({ der: 'TIMEDOUT' });
    expect(await contListSnapshots(fixture.service, under)).toEqual([first]);
    expect(await info()).toMatchObject({ snapshotCount: 1, latestSnapshot: first });
  });

  it("contain the acknowledged writes of a target whose clock is ahead of the leader's", async () => {
    const written = new Hlc(() => Date.now() + 900).get();
    // As any reply does.
    fixture.targets.snapshotTaken = async () => void fixture.hlc.receive(written);
    expect(await snap()).toBeGreaterThan(written);
  });

  it('wait for a rank of which one target is excluded', async () => {
    fixture.replaceMap(poolMapExclude(fixture.poolService.map, [0]).map);
    ({ under } = await fixture.open(alice, await fixture.makeContainer(alice, 'later'), RW));
    const told: number[] = [];
    fixture.targets.snapshotTaken = async (ranks) => void told.push(...ranks);
    await snap();
    expect(new Set(told)).toEqual(new Set([0]));
  });

  it('are stored with their names, and quotas as numbers, in records that later releases must read', async () => {
    const { container } = under;
    const [unnamed, named] = [await snap(), await contCreateSnapshot(fixture.service, fixture.op(), under, 'früh')];
    await contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.QUOTA, value: 1n << 32n }]);
    await contSetProps(fixture.service, fixture.op(), under, [{ number: ContProp.TOTAL_QUOTA, value: 1n << 33n }]);
    await fixture.restart();
    const records = await fixture.poolService.read((tx) =>
      [
        ...[...tx.iterate(contSnapshotsPath(container))].map(({ value }) => value),
        tx.lookup(contPath(container), rdbStringKey('quota')) ?? [],
        tx.lookup(contPath(container), rdbStringKey('total_quota')) ?? [],
      ].map((value) => Buffer.from(value).toString('hex')),
    );
    expect(records).toEqual(['01', '016672c3bc68', '0000000001000000', '0000000002000000']);
    expect(await contListNamedSnapshots(fixture.service, under)).toEqual([{ epoch: unnamed }, { epoch: named, name: 'früh' }]);
  });

  /** Begins a snapshot whose targets wait for their writes until `settle` is called. */
  async function beginSnapshot() {
    let settle!: () => void;
    let snapshot!: Promise<bigint>;
    await new Promise<void>((asked) => {
      let rounds = 0;
      // The second round has the snapshot's epoch.
      fixture.targets.snapshotTaken = () => new Promise((resolve) => (++rounds === 2 ? ((settle = resolve), asked()) : resolve()));
      snapshot = snap();
    });
    return { snapshot, settle };
  }

  it('keep aggregation waiting while the targets end their writes, but no other query or change', async () => {
    const { snapshot, settle } = await beginSnapshot();
    const history = contHistory(fixture.service, under.container);
    await fixture.open(alice, under.container, RO);
    expect(await info()).toMatchObject({ snapshotCount: 0 });
    settle();
    expect((await history).snapshots).toEqual([await snapshot]);
  });

  it('are not recorded when the handle was closed while the targets ended their writes', async () => {
    const { snapshot, settle } = await beginSnapshot();
    await contClose(fixture.service, fixture.op(), under.container, under.handle);
    settle();
    await expect(snapshot).rejects.toMatchObject({ der: 'NO_HDL' });
    expect((await contHistory(fixture.service, under.container)).snapshots).toEqual([]);
  });

  it('are listed in increasing epoch; the latest and their number follow creation and destruction', async () => {
    const epochs = [await snap(), await snap(), await snap()];
    expect(await contListSnapshots(fixture.service, under)).toEqual(epochs);
    await contDestroySnapshot(fixture.service, fixture.op(), under, epochs[2]!);
    expect(await info()).toMatchObject({ snapshotCount: 2, latestSnapshot: epochs[1] });
    for (const epoch of epochs.slice(0, 2)) await contDestroySnapshot(fixture.service, fixture.op(), under, epoch);
    expect(await info()).toMatchObject({ snapshotCount: 0, latestSnapshot: 0n });
    expect((await contHistory(fixture.service, under.container)).snapshots).toEqual([]);
  });

  it('give DER_NONEXIST for an epoch that is none, and DER_NO_PERM without write access', async () => {
    await expect(contDestroySnapshot(fixture.service, fixture.op(), under, 42n)).rejects.toMatchObject({ der: 'NONEXIST' });
    const reader = await fixture.open(alice, under.container, RO);
    await expect(contCreateSnapshot(fixture.service, fixture.op(), reader.under)).rejects.toMatchObject({ der: 'NO_PERM' });
    const epoch = await snap();
    await expect(contDestroySnapshot(fixture.service, fixture.op(), reader.under, epoch)).rejects.toMatchObject({
      der: 'NO_PERM',
    });
    expect(await contListSnapshots(fixture.service, reader.under)).toEqual([epoch]);
  });

  it('have the same epoch when the request is repeated, also by another leader', async () => {
    const op = fixture.op();
    const epoch = await contCreateSnapshot(fixture.service, op, under);
    expect(await contCreateSnapshot(fixture.service, op, under)).toBe(epoch);
    await fixture.restart();
    expect(await contCreateSnapshot(fixture.service, op, under)).toBe(epoch);
    expect(await contListSnapshots(fixture.service, under)).toEqual([epoch]);
  });

  it('raise the time of the last change when created and destroyed, and not the time of the last open', async () => {
    const before = await info();
    const epoch = await snap();
    const created = await info();
    expect(created.modifyTime).toBeGreaterThan(before.modifyTime);
    await contDestroySnapshot(fixture.service, fixture.op(), under, epoch);
    const destroyed = await info();
    expect(destroyed.modifyTime).toBeGreaterThan(created.modifyTime);
    expect(destroyed.openTime).toBe(before.openTime);
  });

  it('aggregate on request: any epoch but the highest is accepted and noted as a change', async () => {
    const before = await info();
    await contAggregate(fixture.service, fixture.op(), under, 0n);
    expect((await info()).modifyTime).toBeGreaterThan(before.modifyTime);
    await expect(contAggregate(fixture.service, fixture.op(), under, EPOCH_MAX)).rejects.toMatchObject({ der: 'INVAL' });
  });

  it('are created, listed and destroyed; two in one request are one', async () => {
    const op = fixture.op();
    const first = await contCreateSnapshot(fixture.service, op, under);
    expect(await contCreateSnapshot(fixture.service, op, under)).toBe(first);
    const second = await contCreateSnapshot(fixture.service, fixture.op(), under);
    expect(await contListSnapshots(fixture.service, under)).toEqual([first, second]);
    expect(await info()).toMatchObject({ snapshotCount: 2, latestSnapshot: second });
    await expect(contDestroySnapshot(fixture.service, fixture.op(), under, first + 1n)).rejects.toMatchObject({ der: 'NONEXIST' });
    await contDestroySnapshot(fixture.service, fixture.op(), under, second);
    await contDestroySnapshot(fixture.service, fixture.op(), under, first);
    expect(await info()).toMatchObject({ snapshotCount: 0, latestSnapshot: 0n });
  });

  it('are told to targets, with the last deletion of one, and the clock', async () => {
    const first = await contCreateSnapshot(fixture.service, fixture.op(), under);
    const second = await contCreateSnapshot(fixture.service, fixture.op(), under);
    const before = await contHistory(fixture.service, under.container);
    expect(before).toMatchObject({ snapshots: [first, second], snapshotDeleted: 0n, isTransformed: false });
    expect(before.now > second).toBe(true);
    await contDestroySnapshot(fixture.service, fixture.op(), under, first);
    expect(fixture.targets.snapshotsDeleted).toEqual([under.container]);
    const after = await contHistory(fixture.service, under.container);
    expect(after).toMatchObject({ snapshots: [second], isTransformed: false });
    expect(after.snapshotDeleted > before.now && after.snapshotDeleted < after.now).toBe(true);
    await expect(contHistory(fixture.service, uuidGenerate())).rejects.toMatchObject({ der: 'NONEXIST' });
    for (const number of TRANSFORMING) {
      const other = await fixture.makeContainer(alice, `other-${number}`);
      await fixture.poolService.write(
        fixture.op(),
        async (tx) => ({ result: contPropsStore(tx, other, [{ number, value: 1n }]) }),
        () => undefined,
      );
      expect(await contHistory(fixture.service, other)).toMatchObject({ isTransformed: true });
    }
  });
});
