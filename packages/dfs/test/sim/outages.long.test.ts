import { LeaseLevel } from '@daos/client';

import { ROOT_ID, type Durability } from '../../src/vfs/index.js';
import { NO_CHANGE } from '../../src/vfs/store/store.js';
import { REMEMBERED_MS, TARGETS } from './cluster.js';
import { ROOT } from './model_container.js';
import type { Handle } from './model_kernel.js';
import { OneMount } from './one_mount.js';

const AWAY_MS = 5 * REMEMBERED_MS;
const MIB = 1 << 20;
const FILES = { log: 'a', value: 'old', gone: 'g', from: 'f' };

const OUTAGES = {
  'the targets are down'({ simulation }: OneMount): void {
    simulation.strike({ at: 0, kind: 'outage', args: { processes: TARGETS, forMs: AWAY_MS } });
  },
  'its requests are lost'({ simulation }: OneMount): void {
    simulation.strike({ at: 0, kind: 'mute', args: { process: 'mount', way: 'out', forMs: AWAY_MS } });
  },
  'the reply to its next modification is lost'({ simulation, cluster }: OneMount): void {
    const strike = (): void => {
      cluster.observers.delete(strike);
      simulation.strike({ at: 0, kind: 'partition', args: { side: ['mount'], forMs: AWAY_MS } });
    };
    cluster.observers.add(strike);
  },
};
const loseReply = OUTAGES['the reply to its next modification is lost'];

function open({ kernel, used }: OneMount, name: string): Promise<Handle> {
  return kernel.find(used, ROOT_ID, name).then((node) => kernel.open(node, true));
}

async function create({ kernel, used }: OneMount, name: string, text: string): Promise<Handle> {
  const handle = await kernel.create(used, ROOT_ID, name);
  if (text) await kernel.write(handle, text, 0);
  return handle;
}

async function overwriteLarge(mount: OneMount): Promise<void> {
  const handle = await open(mount, 'value');
  for (const [i, letter] of ['x', 'y'].entries()) await mount.kernel.write(handle, letter.repeat(MIB / 2), (i + 2) * MIB);
}

type Change = [Durability, string, (mount: OneMount) => Promise<unknown>, Record<string, string | undefined>];

const CHANGES: Change[] = [
  ...(['close', 'async'] as const).flatMap((durability): Change[] => [
    [durability, 'a new file', (mount) => create(mount, 'new', 'text'), { new: 'text' }],
    [durability, 'an append', async (mount) => mount.kernel.write(await open(mount, 'log'), 'b'), { log: 'ab' }],
    [durability, 'an overwrite', async (mount) => mount.kernel.write(await open(mount, 'value'), 'new', 0), { value: 'new' }],
    [durability, 'a truncation', async (mount) => mount.kernel.truncate((await open(mount, 'value')).node, 0), { value: '' }],
  ]),
  ['async', 'a removal', async ({ kernel }) => kernel.vfs.remove(ROOT_ID, Buffer.from('gone'), false), { gone: undefined }],
  [
    'async',
    'a rename',
    async ({ kernel }) => kernel.vfs.rename(ROOT_ID, Buffer.from('from'), ROOT_ID, Buffer.from('value')),
    { from: undefined, value: 'f' },
  ],
];

/** A mount with a change that it has acknowledged and not stored. */
async function buffered(durability: Durability, change: (mount: OneMount) => Promise<unknown>): Promise<OneMount> {
  const mount = new OneMount(durability, FILES);
  await mount.run(() => change(mount));
  expect(mount.kernel.vfs.unstored()).not.toEqual([]);
  return mount;
}

async function expectNoLoss(mount: OneMount): Promise<void> {
  await mount.run(() => mount.kernel.vfs.close());
  expect(mount.kernel.losses).toEqual([]);
}

describe.each(Object.entries(OUTAGES))('when %s for longer than the targets remember a commit', (_, strike) => {
  it.each(CHANGES)('a mount of durability %s stores %s once', async (durability, __, change, result) => {
    const mount = await buffered(durability, change);
    strike(mount);
    await expectNoLoss(mount);
    expect(mount.simulation.nowMs).toBeGreaterThan(AWAY_MS);
    expect(mount.files).toEqual({ ...FILES, ...result });
    expect(mount.cluster.commits).toBe(1);
  });

  it('a mount stores the large writes that bypass the journal', async () => {
    const mount = new OneMount('close', FILES);
    await mount.run(() => open(mount, 'value'));
    // The first piece is sent when the second is acknowledged.
    await mount.run(() => overwriteLarge(mount));
    strike(mount);
    await expectNoLoss(mount);
    expect(mount.files['value']?.replace(/(.)\1{9,}/gs, '$1')).toBe('old\0x\0y');
  });

  it('a mount stores the overwrite that follows the commit', async () => {
    const mount = new OneMount('async', FILES);
    const handle = await mount.run(() => open(mount, 'value'));
    await mount.run(() => mount.kernel.write(handle, 'one', 0));
    strike(mount);
    const syncing = mount.kernel.vfs.fsync(handle.file);
    await mount.wait(0.001);
    await mount.run(() => mount.kernel.write(handle, 'two', 1));
    expect(mount.kernel.vfs.unstored()).toHaveLength(2);
    await mount.run(() => syncing);
    await expectNoLoss(mount);
    expect(mount.files['value']).toBe('otwo');
  });
});

describe('a commit whose reply was lost is not repeated', () => {
  it.each([
    ['removed', 'text', undefined, {}],
    ['renamed', 'text', 'other', { other: 'text' }],
    ['renamed while empty', '', 'other', { other: '' }],
  ])('when another client has %s the new file', async (_, text, to, result) => {
    const mount = await buffered('async', (one) => create(one, 'new', text));
    loseReply(mount);
    await mount.wait(1000);
    await mount.move('new', to);
    await expectNoLoss(mount);
    expect(mount.files).toEqual({ ...FILES, ...result });
  });

  it('when other clients have appended before and after it', async () => {
    const mount = await buffered('close', async (one) => one.kernel.write(await open(one, 'log'), 'b'));
    const append = (text: string) => mount.run(() => mount.other.append(mount.inode('log'), Buffer.from(text)));
    mount.simulation.strike({ at: 0, kind: 'partition', args: { side: ['mount'], forMs: 30_000 } });
    await append('<');
    loseReply(mount);
    await mount.wait(60_000);
    await append('>');
    await expectNoLoss(mount);
    expect(mount.files['log']).toBe('a<b>');
  });
});

it('discards a change that another client has overtaken during a long outage, and with async the later ones', async () => {
  const mount = await buffered('async', async (one) => {
    const handle = await open(one, 'value');
    await create(one, 'before', 'b');
    await one.kernel.write(handle, 'own', 0);
    await create(one, 'after', 'a');
  });
  OUTAGES['its requests are lost'](mount);
  await mount.run(() => mount.other.write(mount.inode('value'), Buffer.from('new'), 0n));
  expect(await mount.run(() => mount.kernel.vfs.close())).toBe(false);
  expect(mount.files).toEqual({ ...FILES, before: 'b', value: 'new' });
  expect(new Set(mount.kernel.losses.map(({ path }) => path))).toEqual(new Set(['/value', '/after']));
});

it('stores the changes that follow a write to an unlinked file which another client has freed', async () => {
  const mount = new OneMount('async', FILES);
  const { kernel, used } = mount;
  const inode = mount.inode('value');
  const handle = await mount.run(() => open(mount, 'value'));
  await mount.run(async () => {
    await kernel.vfs.remove(ROOT_ID, Buffer.from('value'), false);
    await kernel.vfs.fsync(handle.file);
    await kernel.write(handle, 'own', 0);
    await kernel.close(await kernel.create(used, ROOT_ID, 'after'));
  });
  OUTAGES['its requests are lost'](mount);
  await mount.run(() => mount.other.commit({ ...NO_CHANGE, freed: [{ inode, isInFirstGroup: true }] }));
  await mount.run(() => kernel.vfs.close());
  expect(mount.files).toEqual({ ...FILES, value: undefined, after: '' });
  expect(kernel.losses.map(({ call }) => call)).toEqual(['write']);
});

it('keeps a change whose space was taken during an outage, and lets another client remove a file of its directory', async () => {
  const mount = await buffered('async', (one) => create(one, 'new', 'text'));
  mount.simulation.strike({ at: 0, kind: 'stall', args: { process: 'mount', forMs: 6000 } });
  mount.cluster.isFull = true;
  await mount.wait(AWAY_MS);
  await mount.move('gone');
  mount.cluster.isFull = false;
  await expectNoLoss(mount);
  expect(mount.files).toEqual({ ...FILES, gone: undefined, new: 'text' });
});

it('discards a change when its access is revoked', async () => {
  const mount = await buffered('async', (one) => create(one, 'new', 'text'));
  mount.cluster.closedHandles.add('mount 1');
  expect(await mount.run(() => mount.kernel.vfs.close())).toBe(false);
  expect(mount.files).toEqual(FILES);
});

it('sends a commit once when it notices a new pool map while it seals the batch', async () => {
  const mount = await buffered('async', async (one) => one.kernel.write(await open(one, 'log'), 'b'));
  mount.store.mapVersion = ++mount.cluster.mapVersion;
  await expectNoLoss(mount);
  expect(mount.files['log']).toBe('ab');
});

describe('after a reconnection', () => {
  it.each(CHANGES)('a mount of durability %s stores %s that it had buffered', async (durability, _, change, result) => {
    const mount = await buffered(durability, change);
    mount.store.reconnect();
    await expectNoLoss(mount);
    expect(mount.files).toEqual({ ...FILES, ...result });
  });

  it('a mount has no lease or space of the old handle, and leases its new range of object IDs without an RPC', async () => {
    const mount = await buffered('async', (one) => create(one, 'first', 'text'));
    const { leases } = mount.store;
    const needs = new Map(leases.targetsOf(ROOT.oid).map((target) => [target, 1]));
    const held = () => [leases.hasLostSince(0), leases.levelOf(ROOT.oid, undefined), leases.space.cover(needs)];
    expect(held()).toEqual([false, LeaseLevel.EXCLUSIVE, true]);
    mount.store.reconnect();
    expect(held()).toEqual([true, LeaseLevel.NONE, false]);
    await mount.wait(5000);
    for (let i = 0; i < 6; i++) await mount.run(() => create(mount, `file ${i}`, 'text'));
    await mount.wait(3000);
    const { node } = await mount.run(() => create(mount, 'last', ''));
    expect(leases.levelOf(mount.kernel.vfs.identify(node).oid, undefined)).toBe(LeaseLevel.EXCLUSIVE);
  });
});
