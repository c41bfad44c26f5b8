import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { uuidGenerate } from '@daos/common';
import { NotLeaderError, NotReplicaError, Sentinel, isFault } from '@daos/control';
import { open } from 'lmdb';

import { backUpReplica, inspectReplica, recoverReplica, restoreReplica } from '../../src/replica/offline_replica.js';
import { SnapshotFolder } from '../../src/replica/snapshots.js';
import type { Propose } from '../../src/system/system_db.js';
import { ReplicaCluster } from './replica_cluster.js';
import { makeMember, makePool } from '../mgmt/records.js';

let cluster: ReplicaCluster;
afterEach(() => cluster.remove());

const value = (service: { localDb?: { state: { attributes: ReadonlyMap<string, string> } } | undefined }, key: string) =>
  service.localDb?.state.attributes.get(key);

describe('replicas of the management service', () => {
  it('begin with the first one; another gets a vote when a member at its address is added', async () => {
    cluster = await ReplicaCluster.create(3);
    const [first = '', second = '', third = ''] = cluster.addresses;
    for (const address of [third, second, first]) await cluster.start(address);
    const leader = await cluster.untilLeader();
    expect([leader.ownAddress, leader.voterAddresses]).toEqual([first, [first]]);
    expect(await cluster.join(second)).toBe(1);
    await cluster.until(() => leader.voterAddresses.includes(second));
    expect(leader.voterAddresses).toEqual([first, second]);
  });

  it('elect another leader when it is lost; a leader that is cut off changes nothing', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    const old = cluster.leader;
    await old.requireLeader().setAttributes({ when: 'before' });
    cluster.cutOff.add(old.ownAddress);
    const late = old
      .requireLeader()
      .setAttributes({ when: 'cut off' })
      .then(
        () => 'made',
        (error: unknown) => error,
      );
    const next = await cluster.untilLeader();
    await next.requireLeader().setAttributes({ when: 'after' });
    expect(await late).toBeInstanceOf(NotLeaderError);
    expect(old.leads).toBe(false);
    cluster.cutOff.clear();
    await cluster.until(() => value(old, 'when') === 'after');
    for (const service of cluster.services.values()) expect(value(service, 'when')).toBe('after');
    expect(cluster.stepUps.at(-1)).toBe(next.ownAddress);
  });

  it('send callers to the leader, and answer what may be read', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    const { follower, leader } = cluster;
    await cluster.until(() => follower.leaderAddress === leader.ownAddress);
    expect(() => follower.requireLeader()).toThrow(new NotLeaderError(leader.ownAddress, cluster.addresses));
    await cluster.until(() => follower.requireReplica().state.members.length === 3);
    const stranger = await cluster.start('10.0.0.9:10001');
    expect(() => stranger.requireReplica()).toThrow(NotReplicaError);
  });

  it('ask to try again until the leader has stepped up: what was true before a restart is not told as news', async () => {
    cluster = await ReplicaCluster.create(1);
    await cluster.startAll();
    const [address = ''] = cluster.addresses;
    const [member] = cluster.leader.requireReplica().state.members;
    expect(member?.state).toBe('Joined');
    await cluster.stop(address);
    cluster.idle.add(member?.uuid ?? '');
    const restarted = await cluster.start(address);
    expect(() => restarted.requireReplica()).toThrow(Sentinel.STEP_UP);
    await cluster.untilLeader();
    expect(restarted.requireReplica().state.members[0]?.state).toBe('Stopped');
  });

  it('say why the only one has stopped, instead of sending callers to look for a leader', async () => {
    cluster = await ReplicaCluster.create(1);
    await cluster.startAll();
    const { leader } = cluster;
    const { propose } = leader.requireLeader() as unknown as { propose: Propose };
    await propose(Buffer.from('mangled')).catch(() => undefined);
    await cluster.until(() => !leader.leads);
    expect(() => leader.requireReplica()).toThrow(/system database has stopped \(.*mangled/);
    expect(() => leader.requireLeader()).toThrow(/and restart it/);
  });

  it('leave reads, and refuse changes, without a majority', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    const { leader } = cluster;
    for (const address of cluster.addresses) if (address !== leader.ownAddress) await cluster.stop(address);
    await cluster.until(() => !leader.leads);
    expect(leader.requireReplica().state.members).toHaveLength(3);
    expect(() => leader.requireLeader()).toThrow(NotLeaderError);
  });

  it('catch up by a snapshot when they were away for long, and keep everything over a restart of all', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    const { follower, leader } = cluster;
    await cluster.stop(follower.ownAddress);
    for (let round = 0; round < 150; round++) await leader.requireLeader().setAttributes({ round: String(round) });
    const back = await cluster.start(follower.ownAddress);
    await cluster.until(() => value(back, 'round') === '149');
    const before = leader.requireLeader().state.snapshot();
    for (const address of cluster.addresses) await cluster.stop(address);
    for (const address of cluster.addresses) await cluster.start(address);
    const { state } = (await cluster.untilLeader()).requireLeader();
    expect(state.snapshot()).toMatchObject({ members: before.members, attributes: before.attributes });
  });

  it('give storage that was formatted anew a new copy, and never begin a second system on it', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    await cluster.leader.requireLeader().setAttributes({ kept: 'yes' });
    const [first = ''] = cluster.addresses;
    await cluster.stop(first);
    rmSync(cluster.folder(first), { recursive: true });
    const formatted = await cluster.start(first);
    await cluster.until(() => value(formatted, 'kept') === 'yes');
    await cluster.until(() => cluster.leader.voterAddresses.length === 3);
  });

  it('that start while others have not looked at their storage yet do not take that for empty', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    await cluster.leader.requireLeader().setAttributes({ kept: 'yes' });
    for (const address of cluster.addresses) await cluster.stop(address);
    const [first = '', ...others] = cluster.addresses;
    rmSync(cluster.folder(first), { recursive: true });
    const starting = others.map((address) => cluster.listen(address));
    cluster.hellos.clear();
    const formatted = await cluster.start(first);
    // A second round of questions shows that the first one has decided nothing.
    await cluster.until(() => (cluster.hellos.get(first) ?? 0) > others.length || formatted.leads);
    expect(formatted.voterAddresses).toEqual([]);
    expect(formatted.leads).toBe(false);
    await Promise.all(starting.map((service) => service.openDb(cluster.folder(service.ownAddress))));
    await cluster.until(() => value(formatted, 'kept') === 'yes');
  });

  it.each([
    ['is down', undefined],
    ['resolves to the second', 1],
    ['resolves to the first', 0],
  ])('create no database on two empty ones while the third %s', async (_, reached) => {
    cluster = await ReplicaCluster.create(3);
    const [first = '', second = '', third = ''] = cluster.addresses;
    if (reached !== undefined) cluster.misdirected.set(third, cluster.addresses[reached] ?? '');
    await cluster.start(second);
    const founder = await cluster.start(first);
    // A second round of questions shows that the first one has decided nothing.
    await cluster.until(() => (cluster.hellos.get(first) ?? 0) > 2 || founder.leads);
    expect(founder.voterAddresses).toEqual([]);
    cluster.misdirected.clear();
    await cluster.start(third);
    expect(await cluster.untilLeader()).toBe(founder);
  });

  it('drop a replica that is not configured any more', async () => {
    cluster = await ReplicaCluster.create(5);
    await cluster.startAll();
    const left = cluster.addresses.slice(0, 3);
    for (const address of cluster.addresses) await cluster.stop(address);
    for (const address of left) await cluster.start(address, left);
    await cluster.until(() => cluster.leader.voterAddresses.length === 3);
    expect([...cluster.leader.voterAddresses].sort()).toEqual(left);
  });
});

describe('the system database of a server without replicas', () => {
  it('goes on as a replica, under another address as well', async () => {
    cluster = await ReplicaCluster.create(1);
    const [address = ''] = cluster.addresses;
    const folder = cluster.folder(address);
    mkdirSync(folder, { recursive: true });
    const old = open({ path: join(folder, 'daos_system.db'), noSubdir: true, encoding: 'json' });
    await old.put('format', { magic: 'DAOS system database', version: 1 });
    const [member, pool] = [makeMember(0), makePool('tank')];
    await old.put('snapshot', {
      index: 7,
      state: { schemaVersion: 0, version: 7, nextRank: 1, mapVersion: 3, members: [member], pools: [], attributes: { a: '1' } },
    });
    await old.put(['log', 8], { time: '', change: { op: 4, pool } });
    await old.close();
    await cluster.start(address);
    const { state } = (await cluster.untilLeader()).requireReplica();
    expect([state.members[0]?.uuid, state.poolByLabel('tank')?.uuid, state.attributes.get('a')]).toEqual([member.uuid, pool.uuid, '1']);
    await (await cluster.untilLeader()).requireLeader().setAttributes({ a: '2' });
    await cluster.stop(address);
    const again = await cluster.start(address);
    expect(value(again, 'a')).toBe('2');
  });

  it('is refused when it is of a newer kind, and not changed', async () => {
    cluster = await ReplicaCluster.create(1);
    const [address = ''] = cluster.addresses;
    const folder = cluster.folder(address);
    mkdirSync(folder, { recursive: true });
    const old = open({ path: join(folder, 'daos_system.db'), noSubdir: true, encoding: 'json' });
    await old.put('format', { magic: 'DAOS system database', version: 9 });
    await old.close();
    await expect(cluster.start(address)).rejects.toMatchObject({ der: 'DF_INCOMPT' });
  });
});

describe('recovery of the system database', () => {
  it('makes one replica the only one: it leads alone, and the others take over its copy', async () => {
    cluster = await ReplicaCluster.create(3);
    await cluster.startAll();
    await cluster.leader.requireLeader().setAttributes({ kept: 'yes' });
    await cluster.until(() => [...cluster.services.values()].every((one) => value(one, 'kept') === 'yes'));
    for (const address of cluster.addresses) await cluster.stop(address);
    const [, survivor = ''] = cluster.addresses;
    const folder = cluster.folder(survivor);
    expect((await inspectReplica(folder)).voters).toHaveLength(3);
    await recoverReplica(folder);
    expect(await inspectReplica(folder)).toMatchObject({ voters: [expect.stringContaining(survivor)], members: 3 });

    await cluster.start(survivor);
    const leader = await cluster.untilLeader();
    await leader.requireLeader().setAttributes({ alone: 'yes' });
    for (const address of cluster.addresses) if (address !== survivor) await cluster.start(address);
    await cluster.until(() => leader.voterAddresses.length === 3);
    await cluster.until(() => [...cluster.services.values()].every((one) => value(one, 'alone') === 'yes'));
    expect(cluster.leader).toBe(leader);
  });

  it('restores a snapshot that a replica wrote, on storage that held nothing', async () => {
    cluster = await ReplicaCluster.create(1);
    const [address = ''] = cluster.addresses;
    await cluster.start(address);
    const db = (await cluster.untilLeader()).requireLeader();
    await db.addPool({ ...makePool('tank'), state: 'Ready' });
    // the replica list and the secret of the system are the first changes, the pool the third
    for (let round = 0; round < 3; round++) await db.setAttributes({ round: String(round) });
    await cluster.stop(address);
    const { lastSnapshot } = await inspectReplica(cluster.folder(address));
    const copy = join(cluster.folder(address), '..', 'copy');
    cpSync(lastSnapshot?.folder ?? '', copy, { recursive: true });
    rmSync(cluster.folder(address), { recursive: true });
    mkdirSync(cluster.folder(address));
    expect(await restoreReplica(cluster.folder(address), address, copy)).toMatchObject({ version: 6 });
    await cluster.start(address);
    const { state } = (await cluster.untilLeader()).requireReplica();
    expect([state.poolByLabel('tank')?.label, state.attributes.get('round')]).toEqual(['tank', '2']);
  });

  it('backs up a running replica, and after the restore of an older backup still backs up the current state', async () => {
    cluster = await ReplicaCluster.create(1);
    const [address = ''] = cluster.addresses;
    const folder = cluster.folder(address);
    const [first = '', second = ''] = ['first', 'second'].map((name) => join(folder, '..', name));
    const set = async (...values: string[]) => {
      const db = (await cluster.untilLeader()).requireLeader();
      for (const a of values) await db.setAttributes({ a });
      await cluster.until(() => Number(basename(new SnapshotFolder(folder).list().at(-1) ?? '')) === db.version);
    };
    await cluster.start(address);
    await set('old');
    await backUpReplica(folder, first);
    await expect(backUpReplica(folder, first)).rejects.toMatchObject({ der: 'EXIST' });
    await set('1', '2', '3', '4', '5');
    await cluster.stop(address);
    await restoreReplica(folder, address, first);
    await expect(backUpReplica(folder, second)).rejects.toMatchObject({ der: 'NONEXIST' });
    expect(value(await cluster.start(address), 'a')).toBe('old');
    await set('new');
    await backUpReplica(folder, second);
    await cluster.stop(address);
    rmSync(folder, { recursive: true });
    await restoreReplica(folder, address, second);
    expect(value(await cluster.start(address), 'a')).toBe('new');
  });

  it('restores the newest snapshot in a copy of the directory of a replica, without pools that were being created', async () => {
    cluster = await ReplicaCluster.create(1);
    const [address = ''] = cluster.addresses;
    const folder = cluster.folder(address);
    await cluster.start(address);
    const db = (await cluster.untilLeader()).requireLeader();
    await db.addPool({ ...makePool('young'), state: 'Creating' });
    await db.setAttributes({ a: 'last' });
    await cluster.stop(address);
    renameSync(folder, `${folder}.copy`);
    await restoreReplica(folder, address, `${folder}.copy`);
    expect(value(await cluster.start(address), 'a')).toBe('last');
    expect((await cluster.untilLeader()).requireLeader().state.pools).toEqual([]);
  });

  it('creates no new database over storage with pools, and tells callers the remedy', async () => {
    cluster = await ReplicaCluster.create(3);
    const [first = ''] = cluster.addresses;
    cluster.withPools.add(first);
    const founder = await cluster.start(first);
    for (const address of cluster.addresses.slice(1)) await cluster.start(address);
    const refusal = () => {
      try {
        return founder.requireLeader();
      } catch (error) {
        return error;
      }
    };
    await cluster.until(() => isFault(refusal()));
    expect(refusal()).toMatchObject({ resolution: expect.stringContaining('daos_server ms restore') });
    expect(cluster.stepUps).toEqual([]);
    cluster.withPools.clear();
    await cluster.untilLeader();
  });

  it('writes the last of several snapshots that come while one is being written', async () => {
    cluster = await ReplicaCluster.create(1);
    const snapshots = new SnapshotFolder(cluster.folder(cluster.addresses[0] ?? ''));
    const database = uuidGenerate();
    const save = (version: number) => snapshots.save({ database, generation: 0, version }, Buffer.from('{}'));
    await Promise.all([1, 2, 3].map(save));
    expect(snapshots.list().map((folder) => Number(basename(folder)))).toEqual([1, 3]);
  });

  it('refuses a snapshot whose files are missing or mangled, and a folder without a database', async () => {
    cluster = await ReplicaCluster.create(1);
    const [address = ''] = cluster.addresses;
    const folder = cluster.folder(address);
    const bad = join(folder, 'bad');
    const restored = () => restoreReplica(folder, address, bad);
    await expect(restored()).rejects.toMatchObject({ der: 'NONEXIST' });
    await new SnapshotFolder(folder).save({ database: uuidGenerate(), generation: 0, version: 1 }, Buffer.from('{}'));
    const [good = ''] = new SnapshotFolder(folder).list();
    cpSync(good, bad, { recursive: true });
    writeFileSync(join(bad, 'state.json'), '{"x":1}');
    await expect(restored()).rejects.toMatchObject({ der: 'DF_INVAL' });
    cpSync(good, bad, { recursive: true });
    writeFileSync(join(bad, 'meta.json'), 'mangled');
    await expect(restored()).rejects.toMatchObject({ der: 'DF_INVAL' });
    await expect(inspectReplica(folder)).rejects.toMatchObject({ der: 'NONEXIST' });
    await expect(recoverReplica(folder)).rejects.toMatchObject({ der: 'NONEXIST' });
  });
});
