import type { CliOutput } from '@daos/control/cli';
import type { PoolRanksResp } from '@daos/proto/mgmt/system';

type Change = 'exclude' | 'drain' | 'reintegrate';

/** What a pool means by an error, where its name does not say it: the change, the error, and what to do. */
const REASONS: readonly (readonly [Change, string, string])[] = [
  [
    'exclude',
    'DER_RF',
    'Excluding this rank would lose data that no other rank holds. If the rank can be restarted, wait for it; use --force to exclude ' +
      'it anyway',
  ],
  [
    'reintegrate',
    'DER_RF',
    'Reintegration discards the data on this rank, and another rank that is down may hold the only other replicas. Start that rank ' +
      'first (see dmg system query)',
  ],
];

/** Explains refusals on stderr, each once. */
export function noticeReasons(io: CliOutput, change: Change, pools: readonly PoolRanksResp[]): void {
  const texts = pools.flatMap(({ results }) => results.filter(({ errored }) => errored).map(({ msg }) => msg));
  for (const [of, name, reason] of REASONS) if (of === change && texts.some((text) => text.includes(name))) io.notice(reason);
}
