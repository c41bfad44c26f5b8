import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, isDaosError } from '@daos/common';

import { objectIdClassBits } from '../../key_flavours.js';
import { rosterMark } from '../../roster_mark.js';
import { ROSTER_MARKS_MAX, type ObjRosterIn, type ObjRosterLeased } from '../../rpc.js';
import { answerOf, type AdmittedRead, type ObjTarget } from '../target.js';

type Reply = RpcReply<ObjRosterLeased>;

/** Serves OBJ_ROSTER. */
export function serveRoster(target: ObjTarget, request: RpcRequest<ObjRosterIn>): Reply | Promise<Reply> {
  const { head, marks } = request.input;
  if (head.dtiHlc === 0n || head.epoch !== 0n)
    throw new DaosError('INVAL', 'a negative-lookup lease request requires a holder and must begin at the current epoch');
  if (marks && marks.length > ROSTER_MARKS_MAX)
    throw new DaosError('INVAL', `a negative-lookup lease can check at most ${ROSTER_MARKS_MAX} dkeys`);
  return target.read(request, (admitted) => {
    const { leases } = target;
    const reply = (ms: number, isShared: boolean): Reply => ({ output: { ms, isShared, ...answerOf(admitted, admitted.epoch) } });
    if (leases.rosters.isShared(head, head.oid)) return reply(0, true);
    if (marks) {
      const isWhole = hasAllDkeys(admitted, new Set(marks));
      if (!isWhole) return reply(0, isWhole === false);
    }
    return reply(leases.grantRoster(head, marks !== undefined), false);
  });
}

/** Lists as a transaction does, so that nothing older is written afterwards. Undefined while a modification is not decided. */
function hasAllDkeys({ handle, unit, flavours, epoch, dtx }: AdmittedRead, marks: ReadonlySet<number>): boolean | undefined {
  const type = objectIdClassBits(unit.oid) >>> 24;
  try {
    const { items, next } = handle.container.listDkeys(
      { oid: unit, flavours, epr: { lo: 0n, hi: epoch }, limit: ROSTER_MARKS_MAX + 1 },
      dtx,
    );
    return !next && items.every((dkey) => marks.has(rosterMark(type, dkey)));
  } catch (error) {
    if (isDaosError(error, 'INPROGRESS')) return undefined;
    throw error;
  }
}
