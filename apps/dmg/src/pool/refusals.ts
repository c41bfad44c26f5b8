import type { CliOutput } from '@daos/control/cli';
import type { PoolRanksResp } from '@daos/proto/mgmt/system';

type Change = 'exclude' | 'drain' | 'reintegrate';

/** What a pool means by an error, where its name does not say it: the change, the error, and what to do. */
const REASONS: readonly (readonly [Change, string, string])[] = [
  [
    'exclude',
    'DER_RF',
    'Excluding it would cost the pool data that no other rank holds. If the rank can come back, wait for it; ' +
      '--force excludes it all the same',
  ],
  [
    'reintegrate',
    'DER_RF',
    'What the rank holds is deleted when it is taken back, and another rank is away that may have the only other replicas. ' +
      'Start that one first (dmg system query)',
  ],
  [
    'reintegrate',
    'DER_NO_PERM',
    'The rank missed what was written while it was excluded. Set the pool property reintegration:data_sync, and it is filled anew',
  ],
];

/** Explains refusals on stderr, each once. */
export function noticeReasons(io: CliOutput, change: Change, pools: readonly PoolRanksResp[]): void {
  const texts = pools.flatMap(({ results }) => results.filter(({ errored }) => errored).map(({ msg }) => msg));
  for (const [of, name, reason] of REASONS) if (of === change && texts.some((text) => text.includes(name))) io.notice(reason);
}
