import { TAG_SYSTEM, targetTag } from '@daos/cart';

import type { RankReport } from '../../lease_rpc.js';
import type { PoolProblem } from '../../types.js';
import type { Silence } from './silences.js';

/** Each is also the name of a metric, which counts the problems of that kind. */
export const FAULT_KINDS = {
  broken_links: 'Links between ranks on which requests fail',
  stalled_ranks: 'Ranks with a disk or a target that does not respond',
  rolled_back_ranks: 'Ranks whose storage has gone back in time',
  slow_ranks: 'Ranks with a write that has taken more than 5 s',
  failing_ranks: 'Ranks whose storage has failed a write in the last 10 s',
  doubting_ranks: 'Ranks with transactions that have been undecided for more than 10 s',
  rebuild_stalled: '1 while a rebuild has made no progress for a minute',
  client_complaints: 'Ranks to which a client has given up a request in the last minute',
} as const;
export type FaultKind = keyof typeof FAULT_KINDS;

export interface Fault extends PoolProblem {
  readonly kind: FaultKind;
  /** With the kind, it identifies the fault while its text changes. */
  readonly subject: string;
}

export interface ProblemFacts {
  /** The pool's label or UUID, for commands. */
  readonly name: string;
  readonly leader: number;
  readonly silences: readonly Silence[];
  readonly reports: ReadonlyMap<number, RankReport>;
  /** Of ranks that are out of the pool: a failed disk explains why they do not return. */
  readonly excludedReports?: ReadonlyMap<number, RankReport>;
  readonly rebuildIdleMs: number;
  /** By rank: the host of a client that has lately given up a request to it. */
  readonly complaints: ReadonlyMap<number, { readonly host: string }>;
}

const REBUILD_STALLED_MS = 60_000;

/** What applications feel although every rank is alive. */
export function findFaults(facts: ProblemFacts): Fault[] {
  const { name, leader, silences, reports, rebuildIdleMs, complaints } = facts;
  const faults = [...reports].flatMap(([rank, report]) => faultsOfRank(rank, report, facts));
  for (const [rank, report] of facts.excludedReports ?? []) {
    faults.push(...faultsOfRank(rank, report, facts).filter(({ kind }) => kind === 'stalled_ranks'));
  }
  for (const { rank, cause } of silences) if (cause === 'cutOff') faults.push(brokenLink(leader, rank, TAG_SYSTEM));
  if (rebuildIdleMs >= REBUILD_STALLED_MS) {
    const text = `the rebuild has made no progress for ${Math.floor(rebuildIdleMs / 1000)} s`;
    faults.push({ kind: 'rebuild_stalled', subject: '', text, command: `dmg pool list-transactions ${name}` });
  }
  for (const [rank, { host }] of complaints) {
    const text = `warning: a client on ${host} has given up a request to rank ${rank}; check the network between them`;
    if (reports.has(rank)) faults.push({ kind: 'client_complaints', subject: `${rank}`, text, command: `daos health net-test` });
  }
  const order = Object.keys(FAULT_KINDS);
  return faults.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind));
}

function faultsOfRank(rank: number, report: RankReport, { name, reports }: ProblemFacts): Fault[] {
  const { unreachable, stalled, isRolledBack, slowWriteSeconds, writeError, doubtCount } = report;
  const faults = unreachable.filter((to) => reports.has(to.rank)).map((to) => brokenLink(rank, to.rank, to.tag));
  const add = (kind: FaultKind, text: string, command: string): void => void faults.push({ kind, subject: `${rank}`, text, command });
  const devices = `dmg storage query list-devices --rank=${rank}`;
  if (stalled !== undefined) add('stalled_ranks', `on rank ${rank}, ${stalled} does not respond`, devices);
  if (isRolledBack) {
    const text = `the storage of rank ${rank} has gone back in time; it serves nothing until it is refilled or the rollback is accepted`;
    add('rolled_back_ranks', text, 'dmg system accept-rollback --dry-run');
  }
  if (slowWriteSeconds > 0) add('slow_ranks', `a write on rank ${rank} has been waiting for ${slowWriteSeconds} s`, devices);
  if (writeError !== undefined) {
    const command = writeError === 'NOSPACE' ? `dmg pool query-targets --rank=${rank} ${name}` : devices;
    add('failing_ranks', `writes on rank ${rank} fail with DER_${writeError}`, command);
  }
  if (doubtCount > 0) add('doubting_ranks', `transactions in doubt on rank ${rank}: ${doubtCount}`, `dmg pool list-transactions ${name}`);
  return faults;
}

function brokenLink(from: number, to: number, tag: number): Fault {
  const port = tag === TAG_SYSTEM ? '' : `target ${tag - targetTag(0)} of `;
  const text = `rank ${from} cannot reach ${port}rank ${to}; check the network and the firewalls between their hosts`;
  return { kind: 'broken_links', subject: `${from} ${to}`, text, command: 'dmg system query --verbose' };
}
