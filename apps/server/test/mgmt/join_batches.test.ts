import { ControlLog } from '@daos/control';
import { JoinReq } from '@daos/proto/mgmt/svc';

import { JoinBatches } from '../../src/system/join_batches.js';
import { RANK_NONE } from '../../src/system/member.js';
import { SystemDb } from '../../src/system/system_db.js';
import { ReplicaCluster } from '../replica/replica_cluster.js';

const request = (host: number, fields: Partial<JoinReq> = {}): JoinReq =>
  JoinReq.fromPartial({
    uuid: `00000000-0000-4000-8000-${String(host).padStart(12, '0')}`,
    rank: RANK_NONE,
    uri: `ofi+tcp://10.0.1.${host}:31416`,
    addr: `10.0.1.${host}:10001`,
    srvFaultDomain: `/h${host}`,
    ...fields,
  });

describe('engines that join at the same time', () => {
  let log: ControlLog;
  beforeAll(async () => {
    log = await ControlLog.open({ file: '/dev/null', mask: 'ERROR' });
  });
  afterAll(() => log.close());

  /** A log that is flushed once for all entries of a turn, as the replicated one is. */
  function batches() {
    const flushes: number[] = [];
    let flushed: Promise<void> | undefined;
    const db: SystemDb = new SystemDb(async (entry) => {
      flushed ??= new Promise<void>(setImmediate).then(() => {
        flushed = undefined;
        flushes.push(0);
      });
      await flushed;
      flushes[flushes.length - 1]!++;
      db.apply(entry);
    });
    let distributions = 0;
    const joins = new JoinBatches({ db: () => db, ownAddress: '10.0.1.0:10001', log, joined: () => distributions++ });
    const join = (...args: Parameters<typeof request>) => joins.join(request(...args), 'peer:1');
    return { db, flushes, join, told: () => distributions };
  }

  it('share one flush of the system database and one distribution, and get ranks in their order', async () => {
    const { db, flushes, join, told } = batches();
    const joined = await Promise.all(Array.from({ length: 20 }, (_, host) => join(host)));
    expect(joined.map(({ rank }) => rank)).toEqual(Array.from({ length: 20 }, (_, rank) => rank));
    expect([flushes, told()]).toEqual([[21], 1]);
    expect(joined.every(({ mapVersion }) => mapVersion === db.state.mapVersion)).toBe(true);
  });

  it('are judged one by one: who is refused, also because of one before, holds up nobody', async () => {
    const { db, join } = batches();
    const results = await Promise.allSettled([
      join(0),
      join(1, { uri: 'ucx+tcp://10.0.1.1:1' }),
      join(2),
      join(3, { addr: '10.0.1.2:10001', uri: 'ofi+tcp://10.0.1.2:31416', srvFaultDomain: '/h2' }),
      join(4),
    ]);
    expect(results.map((result) => (result.status === 'fulfilled' ? result.value.rank : String(result.reason)))).toEqual([
      0,
      expect.stringMatching(/provider "ucx\+tcp"/),
      1,
      expect.stringMatching(/code = 404/),
      2,
    ]);
    expect(db.state.members.map(({ rank }) => rank)).toEqual([0, 1, 2]);
  });

  it('reach the engines as one group map', async () => {
    const cluster = await ReplicaCluster.create(1);
    try {
      await cluster.startAll();
      await cluster.until(() => cluster.groupMaps.length > 0);
      const before = cluster.groupMaps.length;
      await Promise.all(Array.from({ length: 20 }, (_, host) => cluster.join(`10.0.1.${host}:10001`)));
      await cluster.until(() => cluster.groupMaps.at(-1)?.size === 21);
      expect(cluster.groupMaps).toHaveLength(before + 1);
    } finally {
      await cluster.remove();
    }
  });
});
