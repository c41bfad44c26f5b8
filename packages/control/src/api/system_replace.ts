import { pause } from '@daos/common';
import { unaryMethod } from '@daos/proto';
import { SystemReplaceReq, SystemReplaceReq_Action as Action, SystemReplaceResp } from '@daos/proto/mgmt/replace';

import type { ControlClient, ControlOptions } from './control_client.js';

const SYSTEM_REPLACE = unaryMethod('/mgmt.MgmtSvc/SystemReplace', SystemReplaceReq, SystemReplaceResp);
const POLL_MS = 250;

export interface ReplaceParams {
  readonly rank: number;
  /** A rank that has joined, and is in no pool. */
  readonly successor: number;
  /** Gives up the data without redundancy that only `rank` has, if that has failed. */
  readonly force?: boolean;
  /** Accepts a successor that has less space than the pools may take. */
  readonly overcommit?: boolean;
}

/** Begins to give the place of a rank in all pools to another, or asks about or cancels the last such replacement. Idempotent. */
export function systemReplace(
  client: ControlClient,
  what: ReplaceParams | 'query' | 'cancel',
  options: ControlOptions = {},
): Promise<SystemReplaceResp> {
  const fields = typeof what === 'string' ? { action: what === 'query' ? Action.QUERY : Action.CANCEL } : what;
  return client.callMs('SystemReplaceReq', SYSTEM_REPLACE, SystemReplaceReq.fromPartial({ sys: client.sys, ...fields }), options);
}

/** Returns when the replacement is done, blocked or cancelled. That takes as long as the data does. */
export async function systemReplaceWait(
  client: ControlClient,
  onProgress: (detail: string) => void,
  signal?: AbortSignal,
): Promise<SystemReplaceResp> {
  for (;;) {
    const status = await systemReplace(client, 'query');
    if (status.state !== 'running') return status;
    onProgress(status.detail);
    await pause(POLL_MS, signal);
    signal?.throwIfAborted();
  }
}

/** Why a replacement that is not running is no success. */
export function replaceProblem({ state, ranks: [rank], successor, detail, losses }: SystemReplaceResp): string | undefined {
  if (state === 'blocked') return `rank ${successor} cannot go on replacing rank ${rank}: ${detail}`;
  return losses.length > 0 ? `rank ${successor} is filled, but ${losses.join('; ')}` : undefined;
}
