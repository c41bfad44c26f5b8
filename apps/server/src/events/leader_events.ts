import type { ControlLog } from '@daos/control';
import type { RASEvent } from '@daos/proto/shared/event';

import { isAvailable, isLeftOutOfGroup, isLegalTransition } from '../system/member.js';
import type { ManagementService } from '../system/management_service.js';
import { excludesDeadRanks } from '../system/properties.js';
import type { NoteTopic } from '../system/rank_notes.js';
import type { SystemDb } from '../system/system_db.js';
import { RasId, RasSeverity } from './ras_event.js';

/**
 * What the leader of the management service does about an event. Other servers' events come here forwarded. Rejects with
 * the way to the leader when another server leads.
 */
export async function applyEventOnLeader(event: RASEvent, ms: ManagementService, log: ControlLog): Promise<void> {
  const db = ms.requireLeader();
  switch (event.id) {
    case RasId.ENGINE_DIED:
      await markMember(event, db, log, 'Errored');
      break;
    case RasId.SWIM_RANK_DEAD:
      if (!excludesDeadRanks(db.state.attributes) || !isReporterInGroup(event, db)) return;
      await markMember(event, db, log, 'Excluded');
      break;
    case RasId.ENGINE_STOPPED:
      await markMember(event, db, log, 'Stopped');
      break;
    case RasId.STORAGE_FULL:
      return note(event.rank, 'space', event.msg, ms);
    case RasId.STORAGE_HAS_ROOM:
      return note(event.rank, 'space', '', ms);
    case RasId.DEVICE_HEALTH_WARNING:
      return note(event.rank, 'ssd', event.msg, ms);
    case RasId.DEVICE_HEALTH_CLEARED:
      return note(event.rank, 'ssd', '', ms);
    case RasId.POOL_REPLICAS_UPDATED:
      await updateReplicas(event, db);
      return;
    default:
      return;
  }
  ms.groupUpdater.request();
}

/** News about an earlier life of a member that has started again since say nothing about it. */
function isStale(event: Pick<RASEvent, 'incarnation'>, memberIncarnation: string): boolean {
  return event.incarnation !== 0n && event.incarnation < BigInt(memberIncarnation);
}

/** The minority side of a partition takes all others for dead, and its reports arrive when the partition has ended. */
function isReporterInGroup({ reporter }: RASEvent, db: SystemDb): boolean {
  if (!reporter) return true;
  const member = db.state.memberByRank(reporter.rank);
  return member !== undefined && !isLeftOutOfGroup(member) && !isStale(reporter, member.incarnation);
}

async function markMember(event: RASEvent, db: SystemDb, log: ControlLog, state: 'Errored' | 'Excluded' | 'Stopped'): Promise<void> {
  await db.updateMember(event.rank, (member) => {
    if (isStale(event, member.incarnation) || !isLegalTransition(member.state, state)) return undefined;
    const isOrderly = state !== 'Excluded' && event.severity === RasSeverity.NOTICE;
    log[isOrderly ? 'notice' : 'error'](`rank ${member.rank}: ${member.state}->${state} (${event.msg})`);
    return { state, info: event.msg };
  });
}

/** For the other replicas, too. Where this one's disk is full, it waits for room. */
async function note(rank: number, topic: NoteTopic, text: string, ms: ManagementService): Promise<void> {
  ms.rankNotes.set(rank, topic, text);
  const info = ms.rankNotes.of(rank);
  await ms.requireLeader().updateMember(rank, (member) => (isAvailable(member) && member.info !== info ? { info } : undefined));
}

async function updateReplicas(event: RASEvent, db: SystemDb): Promise<void> {
  if (event.extendedInfo?.$case !== 'poolSvcInfo') return;
  const { svcReps, version } = event.extendedInfo.value;
  await db.updatePool(event.poolUuid.toLowerCase(), (pool) => {
    // The version is the leader's term, in which the replicas can change several times.
    if (pool.state === 'Destroying' || Number(version) < pool.replicasVersion) return undefined;
    return { replicas: svcReps, replicasVersion: Number(version) };
  });
}
