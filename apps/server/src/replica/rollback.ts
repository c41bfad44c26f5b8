// Decides whether the replicas of the system database need a rollback to be accepted, and which copy is kept.
import { DatabaseRollbackResp } from '@daos/proto/mgmt/rollback';
import type { RaftCopy, RaftHello } from '@daos/proto/raft/transport';
import { ACCEPT_ROLLBACK } from '@daos/rdb';

/** A configured replica, and its reply to a greeting. */
export interface SurveyedReplica {
  readonly address: string;
  readonly hello: RaftHello | undefined;
}

export type Copy = RaftCopy & Pick<RaftHello, 'replica' | 'address'>;

/** This server accepts rollbacks without a command. */
export function isUnattended(): boolean {
  return process.env[ACCEPT_ROLLBACK] === '1';
}

/** A copy is chosen only when all replicas have replied: a silent one may have the most recent copy, or complete a quorum. */
export function assessRollback(database: string, surveyed: readonly SurveyedReplica[]): DatabaseRollbackResp {
  const replicas = surveyed.map(({ address, hello }) => ({
    address: hello?.address ?? address,
    state: stateOf(database, hello),
    imageTimeMs: Number(hello?.copy?.imageMark ?? 0n),
  }));
  const report = (fields: Partial<DatabaseRollbackResp>) => DatabaseRollbackResp.fromPartial({ replicas, ...fields });
  const waiting = (problem: string) => report({ state: 'unverified', problem });
  const addresses = (state: string): string => replicas.flatMap((one) => (one.state === state ? one.address : [])).join(', ');
  const holders = surveyed.flatMap(({ hello }) => (hello?.database === database ? hello : []));
  const copies = holders.flatMap(({ copy, replica, address }) => (copy?.voters.length ? { ...copy, replica, address } : []));
  const voting = holders.filter((hello) => stateOf(database, hello) === 'current').map(({ replica }) => replica);
  const canLead = ({ replica, voters }: Copy): boolean =>
    voting.includes(replica) && 2 * voters.filter((voter) => voting.includes(voter)).length > voters.length;

  if (copies.some(canLead)) return report({ state: 'current' });
  if (addresses('absent') !== '') {
    return waiting(
      `start daos_server on ${addresses('absent')}; if it is lost, run \`daos_server ms recover\` on the most recent replica, which loses any later change`,
    );
  }
  if (addresses('unverified') !== '') return waiting(`the copy on ${addresses('unverified')} is not verified yet`);
  const outdated = holders.find(({ copy }) => !copy);
  if (outdated) return waiting(`upgrade daos_server on ${outdated.address}, which cannot describe its copy`);
  const [kept] = copies.sort(mostRecentFirst);
  if (!kept || addresses('rolledBack') === '') return waiting('too few replicas have a copy; see `daos_server ms recover`');
  return report({ state: 'rolledBack', keptAddress: kept.address });
}

/** A server of an earlier release does not describe its copy. */
function stateOf(database: string, hello: RaftHello | undefined): string {
  if (!hello) return 'absent';
  return hello.database === '' || hello.database !== database ? 'empty' : (hello.copy?.state ?? 'current');
}

/** Raft's order of logs, which holds only within one history. It is total, so that all replicas choose the same copy. */
export function mostRecentFirst(a: Copy, b: Copy): number {
  const byLog = Number(a.hasDiverged) - Number(b.hasDiverged) || Number(b.lastTerm - a.lastTerm) || Number(b.lastIndex - a.lastIndex);
  return byLog || Number(b.imageMark - a.imageMark) || (a.replica < b.replica ? -1 : 1);
}
