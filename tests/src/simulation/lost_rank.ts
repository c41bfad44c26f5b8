import type { Container, KvObject } from '@daos/client';
import type { ObjectId } from '@daos/common';
import { PoolRebuildStatus_State } from '@daos/proto/mgmt/pool';
import { InvariantError } from '@daos/simulation';

import type { Administrator } from './administrator.js';
import type { Cluster, Host } from './cluster.js';
import { BRIEF, type Client } from './workloads/workload.js';

const LABEL = 'plain';
/** The last has no redundancy. */
const CLASSES = ['RP_2G1', 'RP_2GX', 'EC_2P1G1', 'SX'];
const WRITERS = 16;
const STEP_MS_MAX = 200_000;
const POLL_MS = 1000;

/**
 * A rank is lost during transactions over redundant and other objects of a container without redundancy, which leaves some in doubt. The
 * rebuild has to end without the rank. Then it returns, in half of the seeds after the owner has accepted the loss.
 */
export class LostRank {
  private count = 0;
  private readonly oids: ObjectId[] = [];
  private readonly acknowledged = new Set<number>();

  constructor(
    private readonly cluster: Cluster,
    private readonly admin: Administrator,
    private readonly client: Client,
  ) {}

  async run(): Promise<void> {
    const { cluster, admin, client } = this;
    const { simulation, servers, settings } = cluster;
    const step = (name: string, work: () => Promise<void>): Promise<void> =>
      simulation.complete(name, STEP_MS_MAX, client.thread.run(work));
    const victim = servers[client.random.below(settings.ranks)] as Host;
    const isGivenUp = client.random.below(2) === 0;
    await step('the loss of a rank', () => this.writeUntilLost(victim));
    await simulation.complete('the rebuild beside transactions in doubt', STEP_MS_MAX, this.rebuildWithout(victim.id));
    if (isGivenUp) await step('the check after an accepted loss', () => this.check(true));
    victim.release();
    await simulation.complete('the return of the lost rank', Infinity, admin.untilHealthy());
    await step('the check after the return of the lost rank', () => this.check(isGivenUp));
  }

  private async writeUntilLost(victim: Host): Promise<void> {
    const { random, thread } = this.client;
    const { container, stores } = await this.open();
    let isLost = false;
    const write = async (): Promise<void> => {
      const id = ++this.count;
      const first = random.below(stores.length);
      await container.runTx(async (tx) => {
        for (const kv of [...stores.slice(first), ...stores.slice(0, first)]) await kv.put(`${id}`, valueOf(id), { tx });
      }, BRIEF);
      this.acknowledged.add(id);
    };
    await write();
    const writers = Array.from({ length: WRITERS }, async () => {
      while (!isLost) await write().catch(unlessDaosError);
    });
    for (const count = WRITERS + random.below(2 * WRITERS); this.count < count;) await thread.sleep(1);
    this.cluster.log(`FAULT ${victim.name} is lost`);
    this.cluster.simulation.after(0, () => victim.hold());
    isLost = true;
    await Promise.all(writers);
  }

  private async rebuildWithout(rank: number): Promise<void> {
    const { admin } = this;
    for (; ; await admin.sleep(POLL_MS)) {
      await admin.remove(rank, 'exclude');
      const pool = await admin.query().catch(unlessDaosError);
      if (!pool?.disabledTargets || pool.rebuild?.state !== PoolRebuildStatus_State.DONE) continue;
      return this.cluster.log(`rebuilt beside ${pool.transactions?.count} transactions in doubt`);
    }
  }

  /** Each transaction is in all objects or in none, and replicas and parity agree. */
  private async check(isGivenUp: boolean): Promise<void> {
    const { container, stores } = await this.open();
    const intact = isGivenUp ? stores.slice(0, -1) : stores;
    for (let id = 1; id <= this.count; id++) {
      const first = await Promise.all(intact.map((kv) => kv.get(`${id}`)));
      // One that is still in doubt may commit between these reads. Once it has been seen, every later read must see it.
      const mayBeNew = !this.acknowledged.has(id) && first.some(Boolean);
      const values = mayBeNew ? await Promise.all(intact.map(async (kv, i) => first[i] ?? kv.get(`${id}`))) : first;
      if (values.every((value) => value?.toString() === valueOf(id))) continue;
      if (!this.acknowledged.has(id) && values.every((value) => value === undefined)) continue;
      throw new InvariantError(`transaction ${id} is only in the objects of the classes ${CLASSES.filter((_, i) => values[i])}`);
    }
    const tx = container.txOpenSnap(await container.createSnapshot());
    for (const { oid } of intact) await container.objOpen(oid, { mode: 'ro' }).verify(tx);
  }

  /** Accepts whatever the container has lost. */
  private async open(): Promise<{ container: Container; stores: KvObject[] }> {
    const { client } = this;
    await (await client.pool.contOpen(LABEL, { mode: 'rw', force: true })).clearStatus({ force: true });
    const container = await client.open(LABEL);
    if (this.oids.length === 0) for (const name of CLASSES) this.oids.push((await container.kv(name, { class: name })).oid);
    return { container, stores: this.oids.map((oid) => container.kvOpen(oid, { mode: 'rw' })) };
  }
}

/** Erasure coding splits the large ones. */
function valueOf(id: number): string {
  return `${id}`.padEnd(id % 4 === 0 ? 10_000 : 10);
}

function unlessDaosError(error: unknown): undefined {
  if (!String(error).startsWith('DaosError')) throw error;
  return undefined;
}
