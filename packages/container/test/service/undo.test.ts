import { DaosError, MapOp, poolMapUpdate, type Epoch } from '@daos/common';
import { ContOpenFlag } from '@daos/container/rpc';
import { until } from '@daos/gurt/testing';
import { rdbStringKey } from '@daos/rdb';

import { contPath } from '../../src/ds/layout.js';
import { contDelAttrs, contGetAttrs, contSetAttrs } from '../../src/ds/ops/metadata.js';
import type { HandleRef } from '../../src/ds/ops/open_handle.js';
import { contBeginRewrite, contEndRewrite, rewriteOf, type Rewrite } from '../../src/ds/snapshot/rewrite.js';
import { restoreAttribute } from '../../src/ds/undo/attributes.js';
import { missedUndos } from '../../src/ds/undo/missed.js';
import { OtherWriters, type UndoStatus } from '../../src/types.js';
import { ALICE, ContFixture } from '../service_fixture.js';

let fixture: ContFixture;
let owner: HandleRef;
let other: HandleRef;
/** The target, and the snapshot that it has returned to. */
let discards: [number, Epoch][];

const begin = async (name = 'stable'): Promise<Epoch> =>
  (await contBeginRewrite(fixture.service, owner, { name, writers: OtherWriters.keep })).stable;
const abort = (stable: Epoch, by = owner, force = false): Promise<UndoStatus> => fixture.service.undos.abort(by, { stable, force });
const rewrite = (): Promise<Rewrite | undefined> => fixture.poolService.read((tx) => rewriteOf(tx, owner.container));
const set = (name: string, text: string): Promise<void> =>
  contSetAttrs(fixture.service, fixture.op(), owner, [{ name, value: Buffer.from(text) }]);
const get = async (...names: string[]): Promise<(string | undefined)[]> =>
  (await contGetAttrs(fixture.service, owner, names)).map((value) => value && Buffer.from(value).toString());

beforeEach(async () => {
  fixture = new ContFixture();
  await fixture.create();
  const pool = await fixture.connect(ALICE);
  const container = await fixture.makeContainer(pool);
  owner = (await fixture.open(pool, container, ContOpenFlag.RW)).under;
  other = (await fixture.open(pool, container, ContOpenFlag.RW)).under;
  discards = [];
  fixture.targets.discard = async ({ id }, _pool, _container, { lo }) => discards.push([id, lo - 1n]) > 0;
});
afterEach(() => fixture.remove());

describe('aborting a rewrite', () => {
  it('restores the attributes that its owner has changed, but not those of a committed one', async () => {
    await begin('earlier');
    for (const name of ['changed', 'deleted']) await set(name, 'old');
    await contEndRewrite(fixture.service, fixture.op(), owner, undefined);
    const stable = await begin();
    for (const name of ['changed', 'changed', 'added']) await set(name, 'new');
    await contDelAttrs(fixture.service, fixture.op(), owner, ['deleted']);
    await abort(stable);
    await until(async () => !(await rewrite()));
    expect(await get('changed', 'deleted', 'added')).toEqual(['old', 'old', undefined]);
  });

  it('changes nothing for another snapshot, or beside its owner without force', async () => {
    const stable = await begin();
    expect(await abort(stable - 1n)).toMatchObject({ stable: 0n });
    expect(await abort(0n, other)).toMatchObject({ stable: 0n });
    await expect(abort(stable, other)).rejects.toMatchObject({ der: 'BUSY' });
    expect([await rewrite(), discards]).toEqual([{ owner: owner.handle, stable }, []]);
  });

  it('can be neither committed nor resumed, and is completed by the next leader', async () => {
    const stable = await begin();
    const { discard } = fixture.targets;
    fixture.targets.discard = () => Promise.reject(new DaosError('UNREACH', 'a silent rank'));
    expect(await abort(stable)).toEqual({ stable, isPending: true, failure: expect.stringContaining('a silent rank') });
    await expect(begin()).rejects.toThrow('being undone');
    await expect(contEndRewrite(fixture.service, fixture.op(), owner, undefined)).rejects.toMatchObject({ der: 'NO_PERM' });
    await fixture.restart();
    fixture.targets.discard = discard;
    await until(async () => !(await rewrite()));
    expect(discards).toEqual([0, 1].map((id) => [id, stable]));
  });

  it('has an excluded target discard the first one that it has missed, once', async () => {
    const [first, { map }] = [await begin(), fixture.poolService];
    fixture.replaceMap(poolMapUpdate(map, MapOp.EXCLUDE, [1]).map);
    while ((await abort(first)).isPending);
    const second = await begin('second');
    while ((await abort(second)).isPending);
    expect(discards.splice(0)).toEqual([first, second].map((stable) => [0, stable]));
    for (let n = 0; n < 2; n++) await fixture.poolService.targetsPrepared(map.targets);
    expect(discards).toEqual([[1, first]]);
  });

  it('is repeated before a rebuild copies, which goes on without a faulty target but not without a failing one', async () => {
    const stable = await begin();
    const { discard } = fixture.targets;
    fixture.targets.discard = (target, ...rest) => (target.id === 1 ? Promise.reject(new DaosError('NVME_IO')) : discard(target, ...rest));
    expect(await abort(stable)).toMatchObject({ isPending: true });
    const run = new AbortController();
    const refused = fixture.poolService.rebuildPrepared(run.signal);
    discards = [];
    await until(() => discards.length >= 3);
    run.abort();
    await expect(refused).rejects.toMatchObject({ der: 'CANCELED' });

    fixture.targets.faultyTargets = async (targets) => targets.filter(({ id }) => id === 1);
    expect(await fixture.poolService.rebuildPrepared(new AbortController().signal)).toBeGreaterThan(stable);
    expect(await rewrite()).toMatchObject({ stable });

    fixture.targets.discard = discard;
    fixture.targets.faultyTargets = async () => [];
    await until(async () => !(await rewrite()));
    expect(discards).toContainEqual([1, stable]);
  });

  it('reads the records of 0.7.0', async () => {
    const { container } = owner;
    const [path, attrs] = [contPath(container), rdbStringKey('undo_attrs_v1')];
    await fixture.poolService.change(async (tx) => {
      tx.update(path, rdbStringKey('undo_missed_v1'), Buffer.from('91919301cf0000000000000006cf0000000000000009', 'hex'));
      tx.createKvs(path, attrs);
      tx.update([...path, attrs], rdbStringKey('name'), Buffer.from('92cf0000000000000005c4036f6c64', 'hex'));
    });
    expect(await fixture.poolService.read((tx) => missedUndos(tx, container))).toEqual([{ targetId: 1, lo: 6n, hi: 9n }]);
    await fixture.poolService.change(async (tx) => restoreAttribute(tx, container, 5n));
    expect(await get('name')).toEqual(['old']);
  });
});
