import type { PoolHealth } from './pool_health.js';

/** Begins each warning about an SSD in the reason of a joined rank. They follow what it says about a full disk. */
export const SSD_WARNING = 'warning: SSD ';

/** The problems that the reason of a joined rank names. */
export function joinedRankProblems(rank: number, reason: string): PoolHealth['problems'] {
  const parts = reason === '' ? [] : reason.split(new RegExp(`; (?=${SSD_WARNING})`));
  return parts.map((text) =>
    text.startsWith(SSD_WARNING)
      ? { text, command: `dmg storage query list-devices --health --rank=${rank}` }
      : { text: `rank ${rank} ${text}`, command: 'dmg storage query usage' },
  );
}
