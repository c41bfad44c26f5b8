import { hlcToMs, isDaosError, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import type { TargetXstream } from '@daos/engine';
import { errorMessage, getLogger } from '@daos/gurt';
import { POOL_CHILDREN, type DsPoolChild, type TargetReport } from '@daos/pool/ds';
import { REPORT_ITEMS_MAX } from '@daos/pool/rpc';
import { dtxIdText, vosDtxActive } from '@daos/vos';

import type { Dtx } from './dtx.js';
import type { OpenDtx } from './host.js';

/** A transaction that has been undecided for this long is in doubt. */
const DOUBT_MS = 10_000;
/** Participants that a report names. */
const RANKS_MAX = 64;
const log = getLogger('dtx');

/** Tells the pool which transactions this target holds undecided, also in containers that have not been opened since the start. */
export function startReports(xs: TargetXstream, dtx: Dtx): void {
  const children = xs.tls(POOL_CHILDREN);
  /** Pools in which every container with an undecided transaction is being watched. */
  const searched = new Set<Uuid>();
  children.onStart((child) => {
    search(xs, dtx, child).then(
      () => searched.add(child.uuid),
      (error: unknown) => {
        const isClosed = isDaosError(error, 'AGAIN', 'NONEXIST', 'NO_HDL');
        if (!isClosed) log.warn(`cannot search pool ${child.uuid} for undecided transactions: ${errorMessage(error)}`);
      },
    );
  });
  children.onStop((pool) => void searched.delete(pool));
  children.onReport((pool): TargetReport => {
    const { oldest, undecided, suspects } = dtx.survey(pool);
    const now = xs.hlc.get();
    const ageMs = ({ epoch }: OpenDtx): number => (epoch < now ? hlcToMs(now - epoch) : 0);
    const old = undecided.filter((one) => ageMs(one.dtx) >= DOUBT_MS).sort((a, b) => ageMs(b.dtx) - ageMs(a.dtx));
    const doubts = old.slice(0, REPORT_ITEMS_MAX).map(({ container, dtx: one }) => ({
      container,
      id: dtxIdText(one.id),
      target: xs.target,
      seconds: Math.floor(ageMs(one) / 1000),
      ranks: [...new Set(one.participants.map(({ rank }) => rank))].slice(0, RANKS_MAX),
    }));
    return { oldestOpen: searched.has(pool) ? oldest : 0n, suspects, doubtCount: old.length, doubts };
  });
}

async function search(xs: TargetXstream, dtx: Dtx, { uuid: pool, vos }: DsPoolChild): Promise<void> {
  for (const container of vos.containerList()) {
    await new Promise((resolve) => setImmediate(resolve));
    const isOpen = await dsContShard(xs, pool, container, (shard) => [...vosDtxActive(shard)].length > 0).catch((error: unknown) => {
      if (!isDaosError(error, 'NONEXIST')) throw error;
    });
    if (isOpen) dtx.opened({ pool, container });
  }
}
