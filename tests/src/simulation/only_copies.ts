// Usage: only_copies.js SEEDS STEP...
// Changes a pool of four ranks while some have failed that hold the only copies of objects. In the end all ranks return, and the container
// must have exactly what was written, now and in a snapshot. A step is the name of a method of `Steps`, or that and a rank, as in `fail:1`.
// A first word such as `previous:1` makes that rank run the previous release.
import type { Container, KvObject, Pool, Tx, daosInit } from '@daos/client';
import type { Epoch, ObjectId } from '@daos/common';
import { PoolRebuildStatus_State } from '@daos/proto/mgmt/pool';
import { InvariantError, runSeeds, type Simulation } from '@daos/simulation';

import { Administrator } from './administrator.js';
import { PLAIN_SETTINGS } from './cases.js';
import { Cluster } from './cluster.js';
import { imageOf } from './devices/data_disks.js';
import { buildProgram, previousProgram } from './program.js';
import { BRIEF, type Client } from './workloads/workload.js';

const SETTINGS = { ...PLAIN_SETTINGS, ranks: 4, hasSpare: true, targets: 2 };
const LABEL = 'plain';
const RUN_MS_MAX = 1_800_000;
const POLL_MS = 1000;
const STARTED_MS = 30_000;
const AGGREGATED_MS = 90_000;
const CLASSES = ['S1', 'S2', 'SX'];
const REDUNDANT_CLASSES = ['RP_2G1', 'RP_2G2', 'EC_2P1G1'];
const STORES = 48;
const KEYS = 6;
const WRITERS = 8;
const INTERRUPTED = 'interrupted';
/** Erasure coding splits such a value. */
const LARGE_BYTES = 6000;
/** Its hash selects the two shards that share a rank; the step `healthy` fails otherwise. */
const PLANTED = 'key5';

/** What the owner of the container does and checks. */
class Owner {
  private readonly oids: ObjectId[] = [];
  classes = CLASSES;
  /** Whether it opens an unclean container by force, instead of giving up the data of the ranks that are out. */
  forces = false;
  /** A value is its key, padded to this length. */
  valueBytes = 0;
  private readonly planted: string[] = [];
  private generation = 0;
  private snapshot: { readonly epoch: Epoch; readonly generation: number } | undefined;
  /** Whether each transaction was acknowledged. */
  private readonly transactions: boolean[] = [];

  constructor(private readonly pool: Pool) {}

  async create(redundancyFactor: number): Promise<void> {
    await this.pool.contCreate({ label: LABEL, props: { rd_fac: String(redundancyFactor) } });
  }

  async destroy(): Promise<void> {
    await this.pool.contDestroy(LABEL);
  }

  /** Replaces the keys of all stores by others. */
  async write(): Promise<void> {
    const container = await this.openToWrite();
    while (this.oids.length < STORES)
      this.oids.push((await container.kvCreate({ class: this.classes[this.oids.length % this.classes.length] ?? '' })).oid);
    const [old, keys] = [keysOf(this.generation), keysOf(++this.generation)];
    await Promise.all(
      this.stores(container).flatMap((kv) => [
        ...old.map((key) => kv.remove(key)),
        ...keys.map((key) => kv.put(key, key.padEnd(this.valueBytes))),
      ]),
    );
  }

  /** Writes one key of each store again. */
  async touch(): Promise<void> {
    const [key = ''] = keysOf(this.generation);
    await Promise.all(this.stores(await this.openToWrite()).map((kv) => kv.put(key, key)));
  }

  /** Without `force`, so DER_RF unless it is healthy already. */
  async setHealthy(): Promise<void> {
    await (await this.pool.contOpen(LABEL, { mode: 'rw' })).clearStatus();
  }

  /** Makes a single erasure-coded store, of which the rank has two shards, with a single key. A small value is on two of the three. */
  async plant(rank: number): Promise<void> {
    const container = await this.open();
    // That fetches the current map.
    await this.pool.query();
    for (let tries = 0; this.oids.length === 0; tries++) {
      if (tries === STORES) throw new InvariantError(`no object has two shards on rank ${rank}`);
      const { oid } = await container.kvCreate({ class: 'EC_2P1G1' });
      const { groups } = container.objOpen(oid).layout();
      if (groups.flat().filter((place) => place.rank === rank).length === 2) this.oids.push(oid);
    }
    this.planted.push(PLANTED);
    await this.stores(container)[0]?.put(PLANTED, PLANTED);
  }

  async takeSnapshot(): Promise<void> {
    this.snapshot = { epoch: await (await this.open()).createSnapshot(), generation: this.generation };
  }

  /** Each transaction adds a key to all stores. `strike` is called while some are under way. */
  async transact(strike: () => void): Promise<void> {
    const container = await this.open();
    const stores = this.stores(container);
    const writes = Array.from({ length: WRITERS }, async () => {
      const id = this.transactions.push(false) - 1;
      await container.runTx((tx) => Promise.all(stores.map((kv) => kv.put(`${INTERRUPTED} ${id}`, `${INTERRUPTED} ${id}`, { tx }))), BRIEF);
      this.transactions[id] = true;
    });
    await Promise.race(writes);
    strike();
    await Promise.allSettled(writes);
  }

  async repair(): Promise<void> {
    const container = await this.open();
    for (const oid of this.oids) await container.objOpen(oid, { mode: 'rw' }).repair({ force: true });
  }

  async check(): Promise<void> {
    const { snapshot, transactions } = this;
    const container = await this.open();
    const stores = this.stores(container);
    const committed: string[] = [];
    for (const [id, isAcknowledged] of transactions.entries())
      if (isAcknowledged || (await stores[0]?.get(`${INTERRUPTED} ${id}`))) committed.push(`${INTERRUPTED} ${id}`);
    await expectKeys(stores, [...keysOf(this.generation), ...this.planted, ...committed]);
    if (snapshot) await expectKeys(stores, keysOf(snapshot.generation), container.txOpenSnap(snapshot.epoch));
  }

  private stores(container: Container): KvObject[] {
    return this.oids.map((oid) => container.kvOpen(oid, { mode: 'rw' }));
  }

  private openToWrite(): Promise<Container> {
    return this.forces ? this.pool.contOpen(LABEL, { mode: 'rw', force: true }) : this.open();
  }

  /** Gives up the data of the ranks that are out. */
  async open(): Promise<Container> {
    await (await this.pool.contOpen(LABEL, { mode: 'rw', force: true })).clearStatus({ force: true });
    return this.pool.contOpen(LABEL, { mode: 'rw' });
  }
}

function keysOf(generation: number): string[] {
  return Array.from({ length: generation > 0 ? KEYS : 0 }, (_, i) => `${generation}.${i}`);
}

async function expectKeys(stores: readonly KvObject[], keys: readonly string[], tx?: Tx): Promise<void> {
  for (const [i, kv] of stores.entries()) {
    const found: string[] = [];
    for await (const key of kv.keys(tx && { tx })) found.push(String(await kv.get(key, tx && { tx })).trimEnd());
    if (String(found.sort()) !== String(keys.toSorted()))
      throw new InvariantError(`store ${i}${tx ? ' in the snapshot' : ''} has [${found}] instead of [${keys}]`);
  }
}

class Steps {
  private readonly images = new Map<number, () => void>();

  constructor(
    private readonly cluster: Cluster,
    private readonly admin: Administrator,
    private readonly thread: Client['thread'],
    private readonly owner: Owner,
  ) {}

  /** Before the first write: the container promises to survive one failure. */
  promise(): Promise<void> {
    return this.thread.run(async () => {
      await this.owner.destroy();
      await this.owner.create(1);
    });
  }

  /** Before the first write: the objects get redundancy, whatever their container promises. */
  async mirror(): Promise<void> {
    this.owner.classes = REDUNDANT_CLASSES;
    // While one of two ranks is back, an empty spare is in service beside it.
    this.cluster.expectsDamage = true;
  }

  /** Before the first write: two replicas, which may never disagree. Later writes leave the container unclean. */
  async replicate(): Promise<void> {
    this.owner.classes = ['RP_2G1'];
    this.owner.forces = true;
  }

  /** Before the first write: erasure coding only. Writes accept no loss. */
  async encode(): Promise<void> {
    this.owner.classes = ['EC_2P1G1'];
    this.owner.forces = true;
  }

  /** Before the first write: no shard of an erasure-coded object has a whole value. */
  async enlarge(): Promise<void> {
    this.owner.valueBytes = LARGE_BYTES;
  }

  /** As the runbook says for a rank that is lost for good. Then it checks the data. */
  salvage(): Promise<void> {
    return this.thread.run(async () => {
      await this.owner.repair();
      await this.owner.check();
    });
  }

  write(): Promise<void> {
    return this.thread.run(() => this.owner.write());
  }

  /** Instead of `write`: one object, of which no other rank has anything. */
  plant(rank: number): Promise<void> {
    return this.thread.run(() => this.owner.plant(rank));
  }

  touch(): Promise<void> {
    return this.thread.run(() => this.owner.touch());
  }

  /** The owner gives up the data of the ranks that are out. */
  async accept(): Promise<void> {
    await this.thread.run(() => this.owner.open());
  }

  /** The container is healthy, and its owner says so too. */
  healthy(): Promise<void> {
    return this.thread.run(() => this.owner.setHealthy());
  }

  snapshot(): Promise<void> {
    return this.thread.run(() => this.owner.takeSnapshot());
  }

  aggregate(): Promise<void> {
    return this.admin.sleep(AGGREGATED_MS);
  }

  /** As `aggregate`, before the pending rebuild. */
  postpone(): Promise<void> {
    return this.admin.postponeRebuild(AGGREGATED_MS);
  }

  extend(): Promise<void> {
    return this.admin.extend(SETTINGS.ranks);
  }

  drain(rank: number): Promise<void> {
    return this.admin.remove(rank, 'drain');
  }

  fail(rank: number): Promise<void> {
    return this.admin.remove(rank, 'exclude', true);
  }

  /** It loses power during transactions, and is excluded. */
  async crash(rank: number): Promise<void> {
    const { simulation, servers } = this.cluster;
    await this.thread.run(() => this.owner.transact(() => simulation.after(0, () => servers[rank]?.hold())));
    await this.fail(rank);
  }

  /** Takes an image of its disks, which then becomes outdated. */
  async image(rank: number): Promise<void> {
    const host = this.cluster.servers[rank];
    await this.admin.sleep(STARTED_MS);
    if (host) this.images.set(rank, imageOf(host));
    await this.admin.sleep(STARTED_MS);
  }

  /** It starts from its image. */
  restore(rank: number): Promise<void> {
    this.cluster.servers[rank]?.hold();
    this.images.get(rank)?.();
    return this.start(rank);
  }

  start(rank: number): Promise<void> {
    this.cluster.servers[rank]?.release();
    return this.admin.sleep(STARTED_MS);
  }

  reintegrate(rank: number): Promise<void> {
    return this.admin.reintegrate(rank);
  }

  async rebuild(): Promise<void> {
    do await this.admin.sleep(POLL_MS);
    while ((await this.admin.query()).rebuild?.state !== PoolRebuildStatus_State.DONE);
  }
}

async function play(cluster: Cluster, words: readonly string[], refusals: string[]): Promise<void> {
  const admin = new Administrator(cluster);
  await admin.createPool();
  const thread = cluster.launch(cluster.simulation.process('client', () => undefined)).main;
  const owner = await thread.run(async () => {
    const daos = await thread.require<{ daosInit: typeof daosInit }>('@daos/client').daosInit({ agentDir: '/run' });
    return new Owner(await daos.poolConnect('tank'));
  });
  await thread.run(() => owner.create(0));
  const steps = new Steps(cluster, admin, thread, owner);
  for (const [name, rank] of words.map((word) => word.split(':'))) await steps[name as keyof Steps](Number(rank));
  const refused = refusals.length;
  await admin.untilHealthy();
  // The recovery repeats its commands.
  refusals.length = refused;
  await steps.rebuild();
  await thread.run(() => owner.check());
}

const [seeds, ...words] = process.argv.slice(2);
const previousRank = words[0]?.startsWith('previous:') ? Number(words.shift()?.split(':')[1]) : undefined;
const [program, previous] = await Promise.all([buildProgram(), previousRank === undefined ? undefined : previousProgram()]);
/** A refused command would leave nothing to test. */
const refusals: string[] = [];
const run = (simulation: Simulation<never>): Promise<void> => {
  const cluster = new Cluster(simulation, program, SETTINGS, (line) => void (line.includes('dmg:') && refusals.push(line)), previous);
  for (const host of cluster.servers.filter(({ id }) => previous && id !== previousRank)) {
    host.hold();
    cluster.install(host);
    host.release();
  }
  return simulation.complete('the steps', RUN_MS_MAX, play(cluster, words, refusals));
};
await runSeeds({
  scenario: { name: 'only copies', faults: () => [], run },
  firstSeed: 1,
  seeds: Number(seeds),
  shrink: { runsMax: 0 },
  env: {},
});
console.log(JSON.stringify({ refusals }));
