import { isDaosError, uuidFromBytes, uuidToBytes, type Uuid } from '@daos/common';
import { Upkeep, getLogger } from '@daos/gurt';
import { poolRetiredRanks, type PoolService } from '@daos/pool/ds';
import { RDB_ROOT, rdbIntegerKey, rdbIntegerOf, type RdbTx } from '@daos/rdb';

import type { ContServiceHost } from './cont_service.js';
import { PATH_LEFTOVERS, RootKey, leftoversPath } from './layout.js';

const RETRY_MS = 10_000;
/** Containers that are crossed off together: a transaction of so few deletions gets through a full database, too. */
const BATCH = 8;
const log = getLogger('cont');

/**
 * Shards of destroyed containers on ranks that were away, out of the pool, or had a faulty device when the containers were destroyed.
 * 1. The destroy records the ranks, durably, before the container's metadata goes.
 * 2. The leader notifies the ranks that are members of the system: when it begins to lead, and when ranks or targets come back.
 * 3. What a rank has removed is crossed off. Until then no container can be made with that UUID: it would find the old data.
 */
export class ContLeftovers {
  private readonly upkeep: Upkeep;

  constructor(
    private readonly pool: PoolService,
    private readonly host: Pick<ContServiceHost, 'destroy'>,
  ) {
    this.upkeep = new Upkeep(() => this.clear(), { retryMs: RETRY_MS, onFailure: (error) => this.complain(error) });
  }

  /** From now on ranks are told. */
  start(): void {
    this.upkeep.start();
  }

  /** A call that is under way ends by itself: another leader makes it again. */
  stop(): void {
    void this.upkeep.stop();
  }

  /** Ranks may have come back. */
  request(): void {
    this.upkeep.request();
  }

  /** Commits that the ranks still have their shards of the container. */
  async add(tx: RdbTx, container: Uuid, away: readonly number[]): Promise<void> {
    const ranks = mayReturn(tx, away);
    if (ranks.length === 0) return;
    if (!tx.exists(PATH_LEFTOVERS)) tx.createKvs(RDB_ROOT, RootKey.LEFTOVERS, 'integer');
    for (const rank of ranks) {
      const path = leftoversPath(rank);
      if (!tx.exists(path)) tx.createKvs(PATH_LEFTOVERS, rdbIntegerKey(BigInt(rank)));
      tx.updateCritical(path, uuidToBytes(container), Buffer.of(1));
    }
    await tx.commit();
    this.request();
  }

  /** Some rank still has shards of a destroyed container of this UUID. */
  has(tx: RdbTx, container: Uuid): boolean {
    return mayReturn(tx, ranksOf(tx)).some((rank) => tx.lookup(leftoversPath(rank), uuidToBytes(container)) !== undefined);
  }

  private async clear(): Promise<void> {
    const ranks = await this.pool.read(ranksOf);
    const back = ranks.filter((rank) => this.pool.host.isMember(rank));
    const results = await Promise.allSettled(back.map((rank) => this.clearRank(rank)));
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  private async clearRank(rank: number): Promise<void> {
    for (;;) {
      const containers = await this.pool.read((tx) => firstOf(tx, rank));
      if (containers.length === 0) return;
      const away = await Promise.all(containers.map((container) => this.host.destroy([rank], this.pool.uuid, container)));
      // it went again, or its device is still faulty
      if (away.some(({ length }) => length > 0)) return;
      await this.pool.change(async (tx) => {
        for (const container of containers) tx.delete(leftoversPath(rank), uuidToBytes(container));
      });
      log.info(`pool ${this.pool.uuid}: rank ${rank} has removed ${containers.length} containers that were destroyed while it was down`);
    }
  }

  private complain(error: unknown): void {
    if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED')) return;
    log.warn(`pool ${this.pool.uuid}: cannot remove the shards of destroyed containers: ${String(error)}`);
  }
}

/** Ranks that have, or had, something left. */
function ranksOf(tx: RdbTx): number[] {
  return tx.exists(PATH_LEFTOVERS) ? [...tx.childKeys(PATH_LEFTOVERS)].map((key) => Number(rdbIntegerOf(key))) : [];
}

function mayReturn(tx: RdbTx, ranks: readonly number[]): number[] {
  const retired = poolRetiredRanks(tx);
  return ranks.filter((rank) => !retired.includes(rank));
}

function firstOf(tx: RdbTx, rank: number): Uuid[] {
  const found: Uuid[] = [];
  for (const { key } of tx.iterate(leftoversPath(rank))) {
    found.push(uuidFromBytes(key));
    if (found.length === BATCH) break;
  }
  return found;
}
