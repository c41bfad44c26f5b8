import { f, messageCodec } from '@daos/cart';
import { ContProp, isDaosError, type PoolMap, type PoolTarget, type Uuid } from '@daos/common';
import { Upkeep, getLogger } from '@daos/gurt';
import type { AuditTargets } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';

import { contNumber, contPropsStore } from './cont_props.js';
import type { ContService } from './cont_service.js';
import { ContKey, contPath } from './layout.js';
import { recoveryBegin, recoveryState, withAudited, type Recovery, type RecoveryState } from './recovery_plan.js';
import { contHealthyVersion, contIsMarkedUnclean, contStatusNow } from './redundancy.js';

const RETRY_MS = 5000;
const codec = messageCodec({ healthyVersion: f.u32, since: f.u32, audited: f.array(f.struct({ id: f.u32, failSeq: f.u32 })) });
const log = getLogger('cont');

/**
 * Makes unclean containers healthy again when they have lost nothing; see `Recovery`.
 * 1. The transaction that marks a container unclean after an exclusion stores the record (`contRecoveryBegin`).
 * 2. Targets are audited before they are reintegrated. A failed audit deletes the record, which leaves the container to its owner.
 * 3. When the last of them serves again, the container is set healthy.
 */
export class ContRecovery {
  private readonly upkeep: Upkeep;

  constructor(private readonly service: ContService) {
    this.upkeep = new Upkeep(() => this.restore(), { retryMs: RETRY_MS, onFailure: (error) => this.complain(error) });
  }

  start(): void {
    this.upkeep.start();
  }

  /** A notification that is under way ends by itself; targets also verify a container's health with each new pool map. */
  stop(): void {
    void this.upkeep.stop();
  }

  /** Targets may be back in service. */
  request(): void {
    this.upkeep.request();
  }

  async audit(targets: readonly PoolTarget[], audit: AuditTargets): Promise<void> {
    const { pool } = this.service;
    const containers = await pool.read((tx) =>
      this.recovering(tx).map(([uuid, { since }]) => ({ uuid, since, faultLevel: Number(contNumber(tx, uuid, ContProp.REDUN_LVL)) })),
    );
    if (containers.length === 0) return;
    // a target that failed earlier takes over objects from those that hold the container's only copies
    const intact = new Set(await audit(containers.filter(({ since }) => targets.every(({ failSeq }) => failSeq > since))));
    await pool.change(async (tx) => {
      for (const [uuid, recovery] of this.recovering(tx)) {
        if (intact.has(uuid)) store(tx, uuid, withAudited(recovery, targets));
        else contRecoveryEnd(tx, uuid);
      }
    });
  }

  private async restore(): Promise<void> {
    const { service } = this;
    const { pool } = service;
    const complete = (tx: RdbTx): Uuid[] =>
      this.recovering(tx).flatMap(([uuid, recovery]) => (recoveryState(pool.map, recovery) === 'complete' ? [uuid] : []));
    if ((await pool.read(complete)).length === 0) return;
    const restored = await pool.change(async (tx) => {
      const containers = complete(tx);
      for (const uuid of containers) {
        contPropsStore(tx, uuid, [contStatusNow(pool.map, true)]);
        contRecoveryEnd(tx, uuid);
      }
      return containers;
    });
    for (const uuid of restored) {
      log.info(`container ${uuid} of pool ${pool.uuid} is healthy again: the failed targets have returned with its data`);
      await service.tellStatus(uuid, false);
    }
  }

  private recovering(tx: RdbTx): [Uuid, Recovery][] {
    return this.service.living(tx).flatMap((uuid): [Uuid, Recovery][] => {
      const recovery = load(tx, uuid);
      return recovery ? [[uuid, recovery]] : [];
    });
  }

  private complain(error: unknown): void {
    if (isDaosError(error, 'NOTLEADER', 'SHUTDOWN', 'CANCELED', 'UNINIT')) return;
    log.warn(`pool ${this.service.pool.uuid}: cannot restore the health of containers: ${String(error)}`);
  }
}

export function contRecoveryBegin(tx: RdbTx, map: PoolMap, container: Uuid): void {
  store(tx, container, recoveryBegin(map, contHealthyVersion(tx, container)));
}

export function contRecoveryEnd(tx: RdbTx, container: Uuid): void {
  if (tx.lookup(contPath(container), ContKey.RECOVERY)) tx.delete(contPath(container), ContKey.RECOVERY);
}

/** Of an unclean container. */
export function contRecoveryState(tx: RdbTx, map: PoolMap, container: Uuid): RecoveryState {
  const recovery = contIsMarkedUnclean(tx, container) ? load(tx, container) : recoveryBegin(map, contHealthyVersion(tx, container));
  return recovery ? recoveryState(map, recovery) : 'void';
}

function load(tx: RdbTx, container: Uuid): Recovery | undefined {
  const bytes = contIsMarkedUnclean(tx, container) ? tx.lookup(contPath(container), ContKey.RECOVERY) : undefined;
  const recovery = bytes && codec.decode(bytes);
  return recovery?.healthyVersion === contHealthyVersion(tx, container) ? recovery : undefined;
}

function store(tx: RdbTx, container: Uuid, recovery: Recovery): void {
  tx.update(contPath(container), ContKey.RECOVERY, codec.encode(recovery));
}
