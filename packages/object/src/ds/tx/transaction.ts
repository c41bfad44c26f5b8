import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError } from '@daos/common';
import { VosFlag, type DtxHandle, type VosObjects } from '@daos/vos';

import { ObjFlag, TxOpKind, type ObjAnswer, type ObjCpdIn, type ObjHead } from '../../rpc.js';
import type { ModifiedPart } from '../lease/grants.js';
import { makeInOrder } from '../make_in_order.js';
import { Charge, awaitAllowance, isSuperblock } from '../quota.js';
import { spaceFlagsOf } from '../space_wait.js';
import { answerOf, type Admitted, type ObjTarget } from '../target.js';
import { resolve } from './resolve.js';
import { isCheck, isOfOneDkey, hasValuesAt, isReadOnly, isUpdate, TxParts, type TxPart } from './tx_parts.js';
import { stepsOf, type TxStep } from './tx_steps.js';
import type { ObjWrite, WriteTask } from '../write.js';

/** Of the values that a transaction may write on a full target. The index of a key's versions has up to 256 KiB. */
const FREEING_BYTES_MAX = 512 * 1024;
const REWRITTEN_BYTES_MAX = 16 * 1024;

/** Serves OBJ_DEPOSIT. It never waits for another request, so deposits cannot deadlock with the transactions that use them. */
export async function serveDeposit(target: ObjTarget, request: RpcRequest<{ readonly head: ObjHead }>): Promise<RpcReply<ObjAnswer>> {
  const { head } = request.input;
  const { deposits } = target;
  const admitted = await target.admitWrite(head);
  deposits.checkRoom(request.dataLength);
  const data = await request.data();
  deposits.checkRoom(data.length);
  deposits.put(head, { data, release: request.keepData?.(data) ?? (() => undefined) });
  return { output: answerOf(admitted, 0n) };
}

/**
 * Serves a transaction: all that it has read is as it was, and all of its modifications are made, or none. The leader gets it from the
 * client, whom it answers when it counts; the others get their own operations from the leader.
 */
export async function serveTransaction(target: ObjTarget, write: ObjWrite<ObjCpdIn>): Promise<RpcReply<ObjAnswer>> {
  const { input } = write.request;
  const { engine, target: index } = target.xs;
  const place = write.participants.findIndex((one) => one.rank === engine.rank && one.target === index);
  const isDeposited = (input.head.flags & ObjFlag.BULK_BIND) !== 0 && hasValuesAt(input, place);
  // Another target may have refused its deposit.
  if (!isDeposited) target.deposits.drop(input.head);
  const deposit = isDeposited ? target.deposits.take(input.head) : undefined;
  try {
    return await serveOperations(target, write, place, deposit?.data);
  } finally {
    deposit?.release();
  }
}

async function serveOperations(
  target: ObjTarget,
  write: ObjWrite<ObjCpdIn>,
  ownPlace: number,
  deposited?: Uint8Array,
): Promise<RpcReply<ObjAnswer>> {
  const { request, participants } = write;
  const { input } = request;
  if (participants.length !== input.participants.length / 3) throw new DaosError('INVAL', 'a transaction lists a target twice');
  const onlyReads = isReadOnly(input, write.isLeader);
  const admit = (): Admitted | Promise<Admitted> => (onlyReads ? target.admitChecks(input.head) : target.admitWrite(input.head));
  // what goes on at once does: a small transaction waits for nothing but the disk
  const looked = admit();
  let admitted = looked instanceof Promise ? await looked : looked;
  const coming = deposited ?? request.data();
  const data = coming instanceof Promise ? await coming : coming;
  const isOrdered = isOfOneDkey(input, write.isLeader);
  const tx = new TxParts(input, data, ownPlace, onlyReads, isOrdered);
  // found out before anybody has begun
  if (write.isLeader) for (const place of participants.keys()) tx.at(place);
  const own = tx.at(ownPlace);
  const checks: TxStep[] = [];
  const sent: TxStep[] = [];
  const modifies: ModifiedPart[] = [];
  const reads: ModifiedPart[] = [];
  let hasWaited = coming instanceof Promise;
  for (const part of own) {
    const making = stepsOf(target, admitted, input, part);
    if (making instanceof Promise) hasWaited = true;
    const made = making instanceof Promise ? await making : making;
    const { kind, oid, dkey } = part.op;
    const key = { oid, dkey: kind === TxOpKind.PUNCH_OBJECT ? undefined : dkey };
    (isCheck(part.op) ? reads : modifies).push(key);
    (isCheck(part.op) ? checks : sent).push(...made);
  }
  const modifications = resolve(sent);
  // what was read is looked at before the transaction itself changes it
  const steps = [...checks, ...modifications];
  // meanwhile its handle may have been taken away
  if (hasWaited) admitted = await admit();
  const updates = admitted.handle.allowance?.isLimited ? own.filter(({ op }) => isUpdate(op)) : undefined;
  const bytes = updates?.reduce((sum, { value }) => sum + value.length, 0) ?? 0;
  const charge = updates?.length
    ? new Charge(
        request,
        admitted.handle.container,
        modifications.flatMap(({ update }) => update ?? []),
        bytes,
        tx.isReplacement || updates.every(({ op }) => isSuperblock(op.oid)),
      )
    : undefined;
  const waiting = charge && awaitAllowance(target, admitted, input.head, charge);
  if (waiting) admitted = await waiting;
  const {
    handle: { container, allowance },
  } = admitted;
  const first = own[0] as TxPart;
  const task: WriteTask<ObjCpdIn> = {
    make: (dtx) => {
      // readers ask all shards, and only the leader knows until then
      dtx.mustCommitNow = true;
      return make(container, dtx, steps, spaceFlagsOf(input.head) | reserveFlagOf(container, input.head, tx, own, modifications));
    },
    modifies,
    reads,
    container,
    unit: { oid: first.op.oid, shard: first.shards[0] as number, layoutVersion: input.head.layoutVersion },
    isWide: !isOrdered,
    bytes: data.length,
    charge: () => charge && allowance?.refusal(charge),
    modificationCount: onlyReads ? 0 : steps.length,
    messageFor: (to) => tx.messageFor(participants.indexOf(to)),
    answer: (epoch) => ({ output: answerOf(admitted, epoch) }),
  };
  return write.run(task);
}

/** How much of the reserve of punches it may use. Clients up to 0.7.0 declare no intent, so a replacement that adds no use may too. */
function reserveFlagOf(container: VosObjects, { flags }: ObjHead, tx: TxParts, own: readonly TxPart[], steps: readonly TxStep[]): number {
  const isDeclared = (flags & ObjFlag.FREES) !== 0;
  if (!isDeclared && !tx.isReplacement) return 0;
  const bytes = own.reduce((sum, { op, value }) => sum + (isUpdate(op) ? value.length : 0), 0);
  if (bytes > (isDeclared ? FREEING_BYTES_MAX : REWRITTEN_BYTES_MAX)) return 0;
  const addsUse = steps.some(({ update }) => update !== undefined && container.addsUse?.(update) !== false);
  return !addsUse ? VosFlag.CRIT : isDeclared ? VosFlag.FREEING : 0;
}

async function make(container: VosObjects, dtx: DtxHandle, steps: readonly TxStep[], spaceFlags: number): Promise<void> {
  // a value that is not there refuses the transaction before it has left a trace
  for (const step of steps) {
    const comparing = step.expects?.(container, dtx);
    if (comparing) await comparing;
  }
  await makeInOrder(dtx, steps, (step) => step.run(container, dtx, spaceFlags));
}
