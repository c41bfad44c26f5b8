import type { RpcReply, RpcRequest } from '@daos/cart';
import { DtxStanding } from '@daos/dtx/ds';
import { dsPoolChildLookup } from '@daos/pool/ds';

import { Outcome, type ObjHead, type ObjOutcome } from '../../rpc.js';
import type { ObjTarget } from '../target.js';

const OUTCOMES: Record<DtxStanding, number> = {
  [DtxStanding.UNKNOWN]: Outcome.ABSENT,
  [DtxStanding.UNDECIDED]: Outcome.UNDECIDED,
  [DtxStanding.PREPARED]: Outcome.UNDECIDED,
  [DtxStanding.COMMITTED]: Outcome.APPLIED,
  [DtxStanding.FORGOTTEN]: Outcome.FORGOTTEN,
};

/** Serves OBJ_OUTCOME. It needs no lease: the client judges the reply by its own pool map. */
export async function serveOutcome(target: ObjTarget, { input: { head } }: RpcRequest<{ head: ObjHead }>): Promise<RpcReply<ObjOutcome>> {
  const { pool, dtiClient: uuid, dtiHlc: hlc } = head;
  const { containerUuid: container } = await target.handleOf(head);
  const child = dsPoolChildLookup(target.xs, pool);
  const { mapVersion, openedAt } = child;
  const { standing, epoch } = await target.dtx.outcome({ pool, container }, { uuid, hlc });
  const outcome = OUTCOMES[standing];
  const detail = outcome === Outcome.ABSENT ? BigInt(child.mapVersionAt?.(hlc) ?? 0) : epoch;
  return { output: { outcome, epoch: detail, mapVersion, openedAt } };
}
