import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';

import { PoolMap, STATUS_MOVING, type Uuid } from '@daos/common';
import { isExcluded } from '@daos/common/internal';
import { contCatalog, contRelabel, contSkipOids } from '@daos/container/ds';
import type { Xstream } from '@daos/engine';
import { POOL_PATH_ROOT, PoolKey, decodeU32, encodeText, poolLabel, type PoolStorage } from '@daos/pool/ds';
import { absencesUpdate, raiseLevelFor, storeMap } from '@daos/pool/internal';
import { RdbReplica, RdbRouter, type RdbQueries, type RdbTx } from '@daos/rdb';
import { RsvcRegistry, type RsvcLeader } from '@daos/rsvc';

import type { PoolClue, ServiceEdit, ServiceMetadata } from '../../check_rpc.js';
import { damageOf, retire } from './damage.js';

/** Keeps a log entry small. */
const CONTAINERS_PER_TX = 256;

/** Leads without the duties of a pool service, which would exclude ranks, move replicas and resume rebuilds. */
const PASSIVE_LEADER: RsvcLeader = {
  stepUp: () => Promise.resolve('up'),
  drain: () => Promise.resolve(),
  stepDown: () => Promise.resolve(),
};

/** This engine's replicas of pool services in check mode. They are read while stopped, and run only to commit an edit. */
export class CheckReplicas {
  private readonly services: RsvcRegistry<RsvcLeader>;

  constructor(
    private readonly xs: Xstream,
    private readonly storage: PoolStorage,
  ) {
    this.services = new RsvcRegistry({
      name: (id) => `service of pool ${id}`,
      locate: (id) => storage.rdbPath(id),
      transport: new RdbRouter({ cart: xs.cart, handle: (rpc, handler) => xs.handle(rpc, handler) }),
      leader: () => PASSIVE_LEADER,
    });
  }

  stop(pool: Uuid): Promise<void> {
    return this.services.stop(pool);
  }

  stopAll(): Promise<void> {
    return this.services.stopAll();
  }

  /** Reads the stopped replica, if the rank has one. */
  inspect(pool: Uuid): Promise<ReplicaInspection> {
    return inspectReplica({ path: this.storage.rdbPath(pool), uuid: pool }, this.xs.engine.rank);
  }

  /** The state file sorts first: a log without it is not a replica. */
  async retire(pool: Uuid): Promise<void> {
    const path = this.storage.rdbPath(pool);
    const names = (await readdir(dirname(path))).filter((name) => name.startsWith(basename(path)));
    await retire(names.sort().map((name) => join(dirname(path), name)));
  }

  /** Ranks ignore maps from a leader whose term is below one that they have seen, hence `termMin`. */
  async dictate(pool: Uuid, termMin: number): Promise<void> {
    const file = { path: this.storage.rdbPath(pool), uuid: pool };
    await RdbReplica.dictate(file);
    const { term } = await RdbReplica.glance(file);
    // A sole replica has won an election when this resolves.
    await this.services.start(pool, { callerTerm: Math.max(term, termMin) });
    await this.stop(pool);
  }

  /** DER_NOTLEADER unless this replica leads. */
  async edit(pool: Uuid, edit: ServiceEdit): Promise<void> {
    await this.asLeader(pool, async (rdb, term) => {
      const tx = await rdb.begin(term);
      queueEdit(tx, edit);
      const containers = edit.skipsObjectIds ? contCatalog(tx).containers : [];
      await tx.commit();
      for (let first = 0; first < containers.length; first += CONTAINERS_PER_TX) {
        const batch = await rdb.begin(term);
        for (const { uuid } of containers.slice(first, first + CONTAINERS_PER_TX)) contSkipOids(batch, uuid);
        await batch.commit();
      }
      const dropped = rdb.replicas().filter(({ rank }) => rank === edit.dropReplica);
      const { error } = await rdb.modifyReplicas('remove', dropped);
      if (error) throw error;
    });
  }

  /** DER_NOTLEADER unless this replica leads. */
  async trust(pool: Uuid, rank: number): Promise<void> {
    await this.asLeader(pool, async (rdb, term) => {
      const tx = await rdb.begin(term);
      const map = readMap(tx);
      const excluded = map ? PoolMap.decode(map.bytes, map.version).targetsOfRank(rank).filter(isExcluded) : [];
      const absence = { rank, targets: excluded.map(({ id, failSeq }) => ({ id, failSeq })), attempts: 0, attemptedMs: 0 };
      if (excluded.length > 0) absencesUpdate(tx, (absences) => [...absences.filter((other) => other.rank !== rank), absence]);
      await tx.commit();
    });
  }

  private async asLeader(pool: Uuid, work: (rdb: RdbReplica, term: number) => Promise<void>): Promise<void> {
    if (!this.services.ids().includes(pool)) await this.services.start(pool);
    const service = this.services.lookup(pool);
    await service.serve((_leader, term) => work(service.rdb, term));
  }
}

type ReplicaInspection = Pick<PoolClue, 'replica' | 'replicaDamage'>;

/** Reads the files of a replica that does not run, if there are any. `rank` is the one whose storage they are in. */
export async function inspectReplica(file: { readonly path: string; readonly uuid: Uuid }, rank: number): Promise<ReplicaInspection> {
  if (!RdbReplica.exists(file.path)) return {};
  try {
    const { self, term, lastIndex, lastTerm, replicas, isCorrupt } = await RdbReplica.glance(file);
    if (self.rank !== rank) return { replicaDamage: `it was copied from rank ${self.rank}` };
    const metadata = await RdbReplica.readLocal(file, readMetadata);
    const replica = { generation: self.generation, term, lastIndex, lastTerm, members: replicas, ...(metadata && { metadata }) };
    return { replica, ...(isCorrupt && { replicaDamage: 'its state does not match its checksum' }) };
  } catch (error) {
    return { replicaDamage: damageOf(error) };
  }
}

function readMetadata(state: RdbQueries): ServiceMetadata | undefined {
  const map = readMap(state);
  if (!map) return undefined;
  const label = poolLabel(state);
  return { ...(label !== undefined && { label }), map, ...contCatalog(state) };
}

function readMap(state: RdbQueries): ServiceMetadata['map'] | undefined {
  if (!state.exists(POOL_PATH_ROOT)) return undefined;
  const version = state.lookup(POOL_PATH_ROOT, PoolKey.MAP_VERSION);
  const bytes = state.lookup(POOL_PATH_ROOT, PoolKey.MAP_BUFFER);
  return version && bytes && { version: decodeU32(version), bytes };
}

export function queueEdit(tx: RdbTx, { label, map, containerLabel, skipsObjectIds }: ServiceEdit): void {
  if (label !== undefined) tx.update(POOL_PATH_ROOT, PoolKey.LABEL, encodeText(label));
  const stored = readMap(tx);
  if (map && map.version > (stored?.version ?? 0)) {
    const next = PoolMap.decode(map.bytes, map.version);
    // A service that has lost commits may have missed maps, too.
    const before = stored && !skipsObjectIds ? PoolMap.decode(stored.bytes, stored.version) : undefined;
    storeMap(tx, next, before, () => true);
    raiseLevelFor(tx, next);
    // The map may have ended a movement. A leader that finds no record of rebuild deletes what was left on its destinations.
    if (next.targetsByStatus(STATUS_MOVING).length === 0) tx.delete(POOL_PATH_ROOT, PoolKey.REBUILD);
  }
  if (containerLabel) contRelabel(tx, containerLabel.container, containerLabel.label);
}
