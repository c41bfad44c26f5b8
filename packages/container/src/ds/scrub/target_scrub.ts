import { objectIdToString, type Uuid } from '@daos/common';
import { IdleWatch, RasId, RasSeverity, RasType, ReqType, raiseRas, type TargetXstream } from '@daos/engine';
import { POOL_CHILDREN, dsPoolDrainSelf, type DsPoolChild } from '@daos/pool/ds';
import { SCRUB_DISABLED_VARIABLE, ScrubMode, type ScrubPlace, type ScrubValue } from '@daos/vos';

import type { ContHistory } from '../aggregate/host.js';
import { ContTargetOp, type ContUuids } from '../target_op.js';
import { PoolScrub } from './pool_scrub.js';

/** Asks others for the bytes of a damaged value; undefined: nobody has them. */
export type FindSoundBytes = (pool: Uuid, container: Uuid, value: ScrubValue) => Promise<Uint8Array | undefined>;

/** Scrubbers of all pools on one target: each begins and ends with its pool's shard. */
export class TargetScrub {
  private readonly pools = new Map<Uuid, PoolScrub>();
  private readonly idle: IdleWatch;
  private findSoundBytes: FindSoundBytes | undefined;

  constructor(
    private readonly xs: TargetXstream,
    private readonly departing: ReadonlySet<Uuid>,
    /** No passes are made. What reads find is still repaired. */
    private readonly isDisabled = false,
  ) {
    this.idle = new IdleWatch(xs);
  }

  /** See `dsContOnDamage`. */
  onDamage(find: FindSoundBytes): void {
    this.findSoundBytes = find;
  }

  begin(child: DsPoolChild): void {
    if (child.isDetached) return;
    const { xs, idle } = this;
    const { uuid: pool, vos } = child;
    const scrub = new PoolScrub({
      vos,
      settings: () => (this.isDisabled ? { ...child.props.scrub, mode: ScrubMode.OFF } : child.props.scrub),
      isIdle: () => idle.isIdle(),
      isDeparting: (container) => this.departing.has(container),
      turns: xs.sched.request({ type: ReqType.SCRUB, pool }),
      history: (container) => xs.onSystem<ContUuids, ContHistory>(ContTargetOp.HISTORY, { pool, container }),
      drain: () => dsPoolDrainSelf(xs, pool),
      soundBytes: async (container, value) => this.findSoundBytes?.(pool, container, value),
      corrupted: (container, value) => {
        const objId = textOf(value);
        child.device?.mediaError('checksum', `object ${objId} of pool ${pool}`);
        raiseCorruption(xs, { pool, container }, value, objId);
      },
    });
    this.pools.set(pool, scrub);
    scrub.start();
  }

  suspect(pool: Uuid, container: Uuid, place: ScrubPlace): void {
    this.pools.get(pool)?.suspect(container, place);
  }

  async end(pool: Uuid): Promise<void> {
    const scrub = this.pools.get(pool);
    this.pools.delete(pool);
    await scrub?.stop();
  }

  /** Lets go of a container that is about to be destroyed. */
  async leave(pool: Uuid, container: Uuid): Promise<void> {
    await this.pools.get(pool)?.leave(container);
  }
}

function textOf({ where: { oid } }: ScrubValue): string {
  return `${objectIdToString(oid.oid)}.${oid.shard}`;
}

function raiseCorruption(xs: TargetXstream, { pool, container }: ContUuids, { where }: ScrubValue, objId: string): void {
  raiseRas(xs, {
    id: RasId.POOL_CORRUPTION_DETECTED,
    type: RasType.INFO,
    severity: RasSeverity.ERROR,
    msg: `data corruption detected on target ${xs.target}: object ${objId}, epoch ${where.epoch}`,
    poolUuid: pool,
    contUuid: container,
    objId,
  });
}

export function startScrub(xs: TargetXstream, departing: ReadonlySet<Uuid>): TargetScrub {
  const scrub = new TargetScrub(xs, departing, isSet(process.env[SCRUB_DISABLED_VARIABLE]));
  const children = xs.tls(POOL_CHILDREN);
  children.onStart((child) => scrub.begin(child));
  children.onStop((pool) => scrub.end(pool));
  return scrub;
}

function isSet(text: string | undefined): boolean {
  return text !== undefined && text !== '' && text !== '0';
}
