import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { readIdentity } from '../../src/replica/identity.js';
import { recoverReplica } from '../../src/replica/offline_replica.js';
import { ReplicaCluster } from './replica_cluster.js';

let cluster: ReplicaCluster;
let leader: string;
let others: string[];

const value = (address: string) => cluster.services.get(address)?.localDb?.state.attributes.get('value');
const nameOf = (address: string) => JSON.parse(readFileSync(join(cluster.folder(address), 'replica.json'), 'utf8')).replica;
const generations = () => cluster.addresses.map((address) => readIdentity(cluster.folder(address))?.generation);
const accept = (address: string, dryRun = false) => cluster.services.get(address)!.acceptRollback({ dryRun });
const set = async (text: string) => (await cluster.untilLeader()).requireLeader().setAttributes({ value: text });
const takeImage = (address: string) => cpSync(cluster.folder(address), `${cluster.folder(address)}.image`, { recursive: true });
const stopAll = () => Promise.all(cluster.addresses.map((address) => cluster.stop(address)));
const startAll = (addresses = cluster.addresses) => Promise.all(addresses.map((address) => cluster.start(address)));

function restoreImage(address: string): void {
  rmSync(cluster.folder(address), { recursive: true });
  renameSync(`${cluster.folder(address)}.image`, cluster.folder(address));
}

/** Each round of greetings takes longer than an election. */
async function untilGreeted(address: string, rounds: number): Promise<void> {
  const before = cluster.hellos.get(address) ?? 0;
  await cluster.until(() => (cluster.hellos.get(address) ?? 0) >= before + 2 * rounds);
}

beforeEach(async () => {
  cluster = await ReplicaCluster.create(3);
  await cluster.startAll();
  await set('old');
  await cluster.until(() => cluster.addresses.every((address) => value(address) === 'old'));
  leader = (await cluster.untilLeader()).ownAddress;
  others = cluster.addresses.filter((address) => address !== leader);
});
afterEach(async () => {
  delete process.env['DAOS_ACCEPT_ROLLBACK'];
  await cluster.remove();
});

describe('a replica of the management service that was restored from an image', () => {
  it('is replaced, without a command', async () => {
    const [restored = ''] = others;
    const name = nameOf(restored);
    takeImage(restored);
    await set('new');
    await cluster.until(() => value(restored) === 'new' && cluster.isWitnessed(restored, leader));
    await cluster.stop(restored);
    restoreImage(restored);
    await cluster.start(restored);
    await cluster.until(() => value(restored) === 'new' && cluster.leader.voterAddresses.length === 3);
    expect(nameOf(restored)).not.toBe(name);
  });

  it('does not elect a replica that lacks what it had acknowledged', async () => {
    const [restored = '', lagging = ''] = others;
    takeImage(restored);
    cluster.deafToPackets.add(lagging);
    await set('new');
    await cluster.until(() => cluster.isWitnessed(restored, lagging));
    await stopAll();
    cluster.deafToPackets.clear();
    restoreImage(restored);
    const stepUps = cluster.stepUps.length;
    await startAll(others);
    await untilGreeted(restored, 5);
    expect(cluster.stepUps).toHaveLength(stepUps);
    await cluster.start(leader);
    await cluster.until(() => cluster.addresses.every((address) => value(address) === 'new'));
  });

  describe('together with a second one', () => {
    beforeEach(async () => {
      others.forEach(takeImage);
      await set('new');
      await cluster.until(() => others.every((address) => value(address) === 'new'));
      await cluster.until(() => others.every((address) => cluster.isWitnessed(address, leader)));
      await stopAll();
      others.forEach(restoreImage);
    });

    it('keeps its copy, and serves it when the administrator accepts the loss', async () => {
      const stepUps = cluster.stepUps.length;
      await cluster.start(leader);
      await startAll(others);
      await untilGreeted(others[0] ?? '', 5);
      expect(cluster.stepUps).toHaveLength(stepUps);
      await stopAll();
      process.env['DAOS_ACCEPT_ROLLBACK'] = '1';
      await startAll(others);
      expect(value((await cluster.untilLeader()).ownAddress)).toBe('old');
    });

    const untilBlocked = () =>
      cluster.until(() => {
        for (const service of cluster.services.values()) expect(() => service.requireLeader()).toThrow('gone back in time');
        return true;
      });
    const untilRefilled = () =>
      cluster.until(() => cluster.leader.voterAddresses.length === 3 && cluster.addresses.every((address) => value(address) === 'new'));

    it('is refilled from the most recent copy by an acceptance, and not by a dry run', async () => {
      await startAll();
      await untilBlocked();
      for (const address of cluster.addresses)
        expect(await accept(address, true)).toMatchObject({ state: 'rolledBack', keptAddress: leader });
      await expect(accept(others[0]!)).rejects.toMatchObject({ leaderHint: leader });
      expect(generations()).toEqual([0, 0, 0]);
      await Promise.allSettled([accept(leader), accept(leader)]);
      await untilRefilled();
      expect(await accept(leader)).toMatchObject({ state: 'current' });
      await stopAll();
      await startAll();
      await untilRefilled();
      expect(generations()).toEqual([1, 1, 1]);
    });

    it('is not accepted while a replica is silent', async () => {
      await startAll();
      await untilBlocked();
      await cluster.stop(leader);
      for (const address of others)
        expect(await accept(address)).toMatchObject({ state: 'unverified', problem: expect.stringContaining(leader) });
      expect(generations()).toEqual([0, 0, 0]);
    });

    it('does not overwrite a newer copy that starts after the two have elected a leader', async () => {
      await startAll(others);
      await set('diverged');
      for (const address of ['10.0.1.1:10001', '10.0.1.2:10001']) await cluster.join(address);
      const { mapVersion } = cluster.leader.requireLeader().state;
      process.env['DAOS_ACCEPT_ROLLBACK'] = '1';
      await cluster.start(leader);
      await untilRefilled();
      expect(cluster.leader.requireLeader().state.mapVersion).toBeGreaterThan(mapVersion);
    });

    it('is accepted by DAOS_ACCEPT_ROLLBACK, which changes nothing at the next start', async () => {
      process.env['DAOS_ACCEPT_ROLLBACK'] = '1';
      for (let start = 0; start < 2; start++) {
        await startAll();
        await untilRefilled();
        await stopAll();
        expect(generations()).toEqual([1, 1, 1]);
      }
    });

    it('is trusted after a recovery from it, also after the next start', async () => {
      const [chosen = ''] = others;
      const name = nameOf(chosen);
      await recoverReplica(cluster.folder(chosen));
      await startAll();
      await cluster.until(() => cluster.leader.voterAddresses.length === 3);
      await stopAll();
      await startAll();
      await cluster.until(() => cluster.addresses.every((address) => value(address) === 'old'));
      expect(nameOf(chosen)).toBe(name);
    });
  });
});
