import type { RankReport } from '../../lease_rpc.js';
import { coverLinks, type BrokenLink } from './link_cover.js';
import type { Silence } from './silences.js';

export interface FaultFacts {
  readonly leader: number;
  /** How long a rank may be silent. */
  readonly delayMs: number;
  readonly silences: readonly Silence[];
  /** Of the ranks in the pool that are not silent. */
  readonly reports: ReadonlyMap<number, RankReport>;
  /** Between such ranks, and confirmed for long enough. */
  readonly links: readonly BrokenLink[];
}

export interface Exclusion {
  readonly rank: number;
  readonly reason: string;
  /**
   * `none`: no container may become unclean by it. `unreplicated`: only those without redundancy, whose data on the rank is out of reach
   * anyway. With `outdated`, the exclusion is needed even in a pool without any redundancy, because it reports the loss.
   */
  readonly sacrifices: 'none' | 'unreplicated' | 'outdated';
}

/** A rank that replies, or has not been heard yet, gets this many times the delay. */
const PATIENCE = 3;

/** The ranks without which the pool would work again, the most certain first. No I/O and no clock. */
export function planExclusions({ leader, delayMs, silences, reports, links }: FaultFacts): Exclusion[] {
  const overdue = silences.filter(({ ms, cause, wasHeard }) => ms >= (wasHeard && cause !== 'idle' ? delayMs : PATIENCE * delayMs));
  const exclusions: Exclusion[] = [];
  for (const [rank, { isRolledBack, stalled }] of reports) {
    if (isRolledBack) exclusions.push({ rank, reason: 'its storage has gone back in time', sacrifices: 'outdated' });
    else if (stalled !== undefined) exclusions.push({ rank, reason: `${stalled} does not respond`, sacrifices: 'unreplicated' });
  }
  for (const { rank, cause } of overdue) {
    if (cause === 'hung' || cause === 'stopped') exclusions.push({ rank, reason: 'it does not respond', sacrifices: 'unreplicated' });
    if (cause === 'restarting' || cause === 'idle') exclusions.push({ rank, reason: 'it does not serve the pool', sacrifices: 'none' });
  }
  const isFailed = (rank: number): boolean => exclusions.some((exclusion) => exclusion.rank === rank);
  const cutOff = overdue.filter(({ cause }) => cause === 'cutOff').map(({ rank }) => ({ from: leader, to: rank }));
  const isUnexplained = ({ from, to }: BrokenLink): boolean => !isFailed(from) && !isFailed(to);
  const lasting = [...links, ...cutOff].filter(isUnexplained);
  // The links of one rank break together, but are noticed one by one. The recent ones show which end of a lasting one is at fault.
  const recent = [...reports]
    .flatMap(([from, { unreachable }]) => unreachable.map(({ rank: to }) => ({ from, to })))
    .filter((link) => reports.has(link.to) && isUnexplained(link) && !lasting.some(({ from, to }) => from === link.from && to === link.to));
  for (const rank of coverLinks([...lasting, ...recent], leader)) {
    if (!lasting.some(({ from, to }) => from === rank || to === rank)) continue;
    exclusions.push({ rank, reason: 'a network link to it is broken', sacrifices: 'none' });
  }
  return exclusions;
}
