import type { RpcReply } from '@daos/cart';
import { Cond, DaosError } from '@daos/common';

import type { ObjAnswer } from '../rpc.js';
import { answerOf, checkKey, type ObjPart, type ObjTarget } from './target.js';
import { inAllShards, type ObjWrite, type WriteIn, type WriteTask } from './write.js';

/** What is punched: akeys, else the dkey, else the object. */
export interface PunchKeys {
  readonly dkey?: Uint8Array;
  readonly akeys?: readonly Uint8Array[];
}

/** Serves the three punches: of an object, of a dkey, of akeys. Answers when the punch is durable. */
export async function servePunch(target: ObjTarget, write: ObjWrite<PunchKeys & WriteIn>): Promise<RpcReply<ObjAnswer>> {
  const { input } = write.request;
  const { head, dkey, akeys } = input;
  const looked = target.admitWrite(head);
  const admitted = looked instanceof Promise ? await looked : looked;
  if ((head.apiFlags & ~Cond.PUNCH) !== 0) throw new DaosError('INVAL', 'invalid flags for a punch');
  checkPunchKeys(input, admitted);
  const {
    handle: { container },
    unit,
    flavours,
  } = admitted;
  const conditions = dkey ? head.apiFlags : 0;
  const task: WriteTask<PunchKeys & WriteIn> = {
    make: (dtx) =>
      inAllShards(write.shards, unit, conditions, dtx, (oid, flags) =>
        container.punch({ oid, flavours, epoch: dtx.epoch, flags, dkey, akeys }, dtx),
      ),
    modifies: [{ oid: unit.oid, dkey }],
    container,
    unit,
    modificationCount: write.shards.length,
    messageFor: () => ({ input, data: [] }),
    answer: (epoch) => ({ output: answerOf(admitted, epoch) }),
  };
  return write.run(task);
}

/** Throws DER_INVAL for keys that the object cannot have. */
export function checkPunchKeys({ dkey, akeys }: PunchKeys, { flavours }: ObjPart): void {
  if (dkey) checkKey(dkey, flavours.dkey, 'dkey');
  if (akeys) for (const akey of akeys) checkKey(akey, flavours.akey, 'akey');
}
