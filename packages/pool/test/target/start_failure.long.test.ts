import { mkdir, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';

import { RasId } from '@daos/engine';
import type { PoolSvcTarget } from '@daos/pool/ds';
import { ClusterEventReq } from '@daos/proto/shared/event';
import { DaosError, uuidGenerate } from '@daos/common';

import { poolStartFailed } from '../../src/ds/service/start_failure.js';
import { Cluster } from '../cluster.js';
import { clusterEvents } from '../cluster_options.js';

describe('a pool that an engine cannot start', () => {
  const cluster = new Cluster();
  beforeAll(() => cluster.start(1));
  afterAll(() => cluster.stop());

  /** Gives each of two pools the database of the other. */
  async function exchangeDatabases(...pools: readonly PoolSvcTarget[]): Promise<void> {
    const [a = '', b = ''] = pools.map(({ poolUuid }) => join(cluster.dir, 'rank0', poolUuid));
    const move = async (from: string, to: string): Promise<void> => {
      for (const name of await readdir(from)) if (name.startsWith('rdb-pool')) await rename(join(from, name), join(to, name));
    };
    const aside = join(cluster.dir, 'aside');
    await mkdir(aside);
    await move(a, aside);
    await move(b, a);
    await move(aside, b);
  }

  it('because its database is of another one is told to the administrator', async () => {
    const pools = [await cluster.createPool([0]), await cluster.createPool([0], { label: 'lake' })];
    await cluster.stopRank(0);
    await exchangeDatabases(...pools);
    await cluster.restartRank(0);
    const events = () =>
      clusterEvents.map((body) => ClusterEventReq.decode(body).event).filter((event) => event?.id === RasId.RDB_FORMAT_INCOMPATIBLE);
    while (events().length < pools.length) await new Promise(setImmediate);
    expect(
      events()
        .map((event) => event?.poolUuid)
        .sort(),
    ).toEqual(pools.map(({ poolUuid }) => poolUuid).sort());
    expect(events()[0]?.msg).toMatch(/its service replica cannot be opened: .*DER_ID_MISMATCH/);
  });

  it('has an event of its own for an unknown layout of the database, of the shards, and for anything else', () => {
    const idOf = (...[part, der]: [Parameters<typeof poolStartFailed>[1], ConstructorParameters<typeof DaosError>[0]]) =>
      poolStartFailed(uuidGenerate(), part, new DaosError(der)).id;
    expect([idOf('replica', 'DF_INCOMPT'), idOf('shards', 'DF_INCOMPT'), idOf('shards', 'IO'), idOf('replica', 'IO')]).toEqual([
      15, 11, 13, 13,
    ]);
  });
});
