import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { NotReplicaError } from '@daos/control';

import { SystemOp } from '../../src/system/system_state.js';
import { ReplicaCluster } from './replica_cluster.js';

describe('a management service with mgmt_svc_voters', () => {
  let cluster: ReplicaCluster;
  afterEach(() => cluster.remove());

  /** Only the first two servers are listed. */
  async function start(count: number, running = count): Promise<void> {
    cluster = await ReplicaCluster.create(count, { count: 3, mirrors: true });
    for (const address of cluster.addresses.slice(0, running)) await startServer(address);
    for (const address of cluster.addresses.slice(0, running)) await cluster.join(address);
    await cluster.until(() => cluster.leader.voterAddresses.length === Math.min(3, running));
  }

  function startServer(address: string) {
    return cluster.start(address, cluster.addresses.slice(0, 2));
  }

  function untilVoters(addresses: readonly string[]): Promise<void> {
    return cluster.until(() => cluster.leader.voterAddresses.toSorted().join() === addresses.toSorted().join());
  }

  it('replaces a silent voter, survives the next loss, and makes the one that returns discard its copy', async () => {
    await start(4);
    const [first = '', second = ''] = cluster.leader.voterAddresses;
    await cluster.stop(first);
    await untilVoters(cluster.addresses.filter((address) => address !== first));
    const returned = await startServer(first);
    await cluster.until(() => returned.host?.replica === undefined && !returned.replicas.includes(first));
    expect(() => returned.requireReplica()).toThrow(NotReplicaError);
    await cluster.stop(second);
    await (await cluster.untilLeader()).requireLeader().setAttributes({ after: 'two losses' });
    await untilVoters(cluster.addresses.filter((address) => address !== second));
  }, 120_000);

  it('moves a mirror to unlisted servers as its ranks are retired, and finds them again after a restart', async () => {
    await start(4, 2);
    const [a = '', b = '', c = '', d = ''] = cluster.addresses;
    for (const [old, successor, rest] of [
      [a, c, b],
      [b, d, c],
    ] as const) {
      await startServer(successor);
      await cluster.join(successor);
      await cluster.leader.requireLeader().commit(() => ({ op: SystemOp.REMOVE_MEMBER, uuid: cluster.engines.get(old)?.[0] ?? '' }));
      await untilVoters([successor, rest]);
      await cluster.until(() => cluster.services.get(old)?.localDb === undefined);
      await cluster.stop(old);
    }
    for (const address of [c, d]) await cluster.stop(address);
    for (const address of [c, d]) await startServer(address);
    expect((await cluster.untilLeader()).requireLeader().state.members).toHaveLength(2);
  }, 120_000);

  it('replaces an unreadable copy', async () => {
    await start(3);
    const { ownAddress } = cluster.follower;
    await cluster.stop(ownAddress);
    writeFileSync(join(cluster.folder(ownAddress), 'raft.db'), 'damaged');
    const service = await startServer(ownAddress);
    await cluster.until(() => service.localDb !== undefined);
    await untilVoters(cluster.addresses);
  }, 120_000);
});
