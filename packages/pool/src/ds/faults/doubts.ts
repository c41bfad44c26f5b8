import type { PoolMap } from '@daos/common';
import { isInService } from '@daos/common/internal';

import type { Doubt, RankReport } from '../../lease_rpc.js';

export interface DoubtList {
  readonly count: number;
  readonly doubts: readonly (Doubt & { readonly rank: number; readonly reason: string })[];
}

/** The transactions that the ranks report in doubt, the oldest first. A rank without a report is silent. */
export function listDoubts(map: PoolMap, reports: ReadonlyMap<number, RankReport>): DoubtList {
  const serving = new Set(map.targets.filter(isInService).map(({ rank }) => rank));
  const reasonOf = ({ ranks }: Doubt): string => {
    for (const rank of ranks) {
      const report = reports.get(rank);
      const peer = report?.unreachable.find((to) => ranks.includes(to.rank) && reports.has(to.rank));
      if (!serving.has(rank)) return `rank ${rank} is excluded; it has to return, or the container's owner has to accept the loss`;
      if (!report) return `rank ${rank} does not respond`;
      if (report.isRolledBack) return `the storage of rank ${rank} has gone back in time`;
      if (report.stalled !== undefined) return `on rank ${rank}, ${report.stalled} does not respond`;
      if (peer) return `rank ${rank} cannot reach rank ${peer.rank}`;
    }
    return 'its participants have not all replied';
  };
  const doubts = [...reports].flatMap(([rank, report]) => report.doubts.map((doubt) => ({ ...doubt, rank, reason: reasonOf(doubt) })));
  const count = [...reports.values()].reduce((sum, { doubtCount }) => sum + doubtCount, 0);
  return { count, doubts: doubts.sort((a, b) => b.seconds - a.seconds) };
}
