import { DER, DaosError, Retry, type DerName } from '@daos/common';

/** Spelled out, so that a change of a shared list shows in every class that it reaches. */
const MEMBERS: Record<keyof typeof Retry, string> = {
  isMisaddressed: 'UNREACH HG OOG',
  isNotListening: 'UNREACH HG TIMEDOUT',
  isLeaderless: 'TIMEDOUT UNREACH HG NOTLEADER',
  isSilent: 'UNREACH HG TIMEDOUT OOG NOREPLY',
  isUnreachable: 'TIMEDOUT UNREACH HG NOREPLY CANCELED OOG GRPVER EXCLUDED',
  isTransient: 'TIMEDOUT UNREACH HG NOREPLY CANCELED OOG GRPVER EXCLUDED AGAIN BUSY NOTLEADER',
  isDamaged: 'CSUM NVME_IO TX_UNCERTAIN DATA_LOSS',
  needsMapRefresh: 'STALE TIMEDOUT EXCLUDED GRPVER HG UNREACH CANCELED NOREPLY OOG',
  isTargetBusy: 'INPROGRESS TX_BUSY NOTLEADER UPDATE_AGAIN CHKPT_BUSY OVERLOAD_RETRY TX_RESTART AGAIN',
  isUpdateUndecided: 'TIMEDOUT HG CANCELED NOREPLY OOG HLC_SYNC INPROGRESS',
  isParticipantSilent: 'UNREACH HG TIMEDOUT OOG CANCELED GRPVER',
  isParticipantBusy: 'INPROGRESS AGAIN TX_RESTART',
  canRetryRebuildStep: 'INPROGRESS UPDATE_AGAIN OVERLOAD_RETRY BUSY AGAIN TX_BUSY NOMEM',
  canRetryRebuildRun:
    'TIMEDOUT UNREACH HG NOREPLY CANCELED OOG GRPVER EXCLUDED AGAIN BUSY NOTLEADER ' +
    'STALE NONEXIST SHUTDOWN NOMEM INPROGRESS TX_RESTART UPDATE_AGAIN OVERLOAD_RETRY VOS_PARTIAL_UPDATE',
  isServiceOpUndecided: 'TIMEDOUT UNREACH HG NOREPLY CANCELED OOG GRPVER EXCLUDED NOTLEADER SHUTDOWN NOSPACE',
  canAskAnotherEngine: 'UNREACH TIMEDOUT HG OOG EXCLUDED AGAIN BUSY IO AGENT_COMM SHUTDOWN CANCELED',
  isSystemSettling: 'TIMEDOUT GRPVER AGAIN OOG UNREACH EXCLUDED',
  isDrpcUnanswered: 'IO TIMEDOUT UNREACH CANCELED PROTO',
  isSystemLost: 'TIMEDOUT UNREACH NO_HDL AGENT_COMM EXCLUDED HG OOG SHUTDOWN CONT_DESTROYING',
};

it.each(Object.entries(MEMBERS))('Retry.%s holds for exactly its errors', (name, members) => {
  const isMember = Retry[name as keyof typeof Retry];
  const found = (Object.keys(DER) as DerName[]).filter((der) => isMember(new DaosError(der)));
  expect(found.sort()).toEqual(members.split(' ').sort());
  expect(isMember(new Error('UNREACH'))).toBe(false);
});
