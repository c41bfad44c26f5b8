import type { RpcReply, RpcRequest } from '@daos/cart';
import { DaosError, IodType, QueryFlag, isDaosError, type Uuid } from '@daos/common';
import { rewriteRefusal } from '@daos/container/internal';

import { encodeChunk, isBounded } from '../../bound.js';
import {
  BATCH_ITEMS_MAX,
  GRANT_BYTES_MAX,
  LeaseLevel,
  ObjFlag,
  PRIVATE_AKEY,
  PRIVATE_BYTES_MAX,
  PRIVATE_DKEY,
  type ObjAnswer,
  type ObjHead,
  type SessionAcquire,
  type SessionPoll,
  type SessionPolled,
  type ShardAcquired,
  type ShardState,
} from '../../rpc.js';
import { readBound } from '../bound.js';
import { awaitAllowance } from '../quota.js';
import { answerOf, objectOf, type Admitted, type ObjPart, type ObjTarget } from '../target.js';
import { acquire, hasEnded } from './admission.js';
import type { LeaseKey } from './lease_table.js';

type Incoming<T> = RpcRequest<T & { readonly head: ObjHead }>;

const LAST_EXTENT = QueryFlag.MAX | QueryFlag.DKEY | QueryFlag.RECX;
const PRIVATE_IODS = [{ akey: PRIVATE_AKEY, type: IodType.SINGLE, size: 0, recxs: [] }];

/** Serves OBJ_SESSION. */
export async function serveSession(target: ObjTarget, { input }: Incoming<SessionPoll>): Promise<RpcReply<ObjAnswer & SessionPolled>> {
  const { head } = input;
  const admitted = await target.admitChecks(head);
  if (input.ownLo !== undefined) requireWritable(admitted);
  const polled = await target.sessions.of(admitted.handle).table.poll(head, head.mapVersion, input);
  return { output: { ...polled, ...answerOf(admitted, 0n) } };
}

/** Serves OBJ_ACQUIRE. */
export async function serveAcquire(
  target: ObjTarget,
  { input }: Incoming<SessionAcquire>,
): Promise<RpcReply<ObjAnswer & { readonly objects: ShardAcquired[] }>> {
  const { head, objects, akey } = input;
  if (objects.length > BATCH_ITEMS_MAX) throw new DaosError('INVAL', `at most ${BATCH_ITEMS_MAX} objects can be leased at once`);
  if (input.level > LeaseLevel.EXCLUSIVE) throw new DaosError('INVAL', `unknown lease level ${input.level}`);
  if (objects.some(({ dkey }) => dkey?.length === 0)) throw new DaosError('INVAL', 'empty dkey');
  const admitted = await target.admitChecks(head);
  if (input.level === LeaseLevel.EXCLUSIVE) requireWritable(admitted);
  if (admitted.handle.frozenBy) throw rewriteRefusal(head.container, admitted.handle.frozenBy);
  const parts = objects.map((object) => objectOf(object, head));
  const sessions = target.sessions.find(head.container);
  const session = sessions?.table.find(head, input.instance);
  const insists = (head.flags & ObjFlag.INSISTS) !== 0;
  // Nothing may be buffered that cannot be stored.
  const level = Math.min(input.level, admitted.handle.standing === 'readOnly' ? LeaseLevel.SHARED : LeaseLevel.EXCLUSIVE) as LeaseLevel;
  const hasReadLease = (key: LeaseKey): boolean => target.leases.isReliedOn(head, key);
  const levels = sessions ? await acquire(sessions, sessions.table, head, session, objects, level, insists, hasReadLease) : [];
  const { container, uncleanSince } = admitted.handle;
  // Whether an object of an unclean container may be read is decided per request.
  const states = await Promise.all(
    parts.map(async (part, i) => (objects[i]?.dkey || uncleanSince !== undefined ? undefined : stateOf(target, admitted, part, akey))),
  );
  await Promise.all(parts.map(async ({ unit, flavours }) => container.readIsDurable(unit, flavours)));
  const output = { objects: states.map((state, i) => ({ level: levels[i] ?? LeaseLevel.NONE, state })), ...answerOf(admitted, 0n) };
  return { output };
}

/** Serves OBJ_GRANT. */
export async function serveGrant(
  target: ObjTarget,
  { input: { head, wantedBytes, owedBytes } }: Incoming<{ readonly wantedBytes: number; readonly owedBytes: number }>,
): Promise<RpcReply<ObjAnswer & { readonly bytes: number }>> {
  if (wantedBytes < 0 || owedBytes < 0) throw new DaosError('INVAL', 'a grant of space cannot be negative');
  const first = await target.admitWrite(head);
  const admitted = (await awaitAllowance(target, first, head, { bytes: GRANT_BYTES_MAX, isEssential: false, isGranted: false })) ?? first;
  const { container, allowance } = admitted.handle;
  const [holder, wanted] = [head.handle + head.dtiClient, Math.min(wantedBytes, GRANT_BYTES_MAX)];
  const bytes = container.grantSpace?.(holder, allowance?.grant(holder, wanted, owedBytes) ?? wanted, owedBytes);
  return { output: { bytes: bytes ?? 0, ...answerOf(admitted, 0n) } };
}

/** Serves OBJ_CLIENT_ENDED. */
export async function serveClientEnded(
  target: ObjTarget,
  { input: { head, client } }: Incoming<{ readonly client: Uuid }>,
): Promise<RpcReply<ObjAnswer & { readonly hasEnded: boolean }>> {
  const admitted = await target.admitChecks(head);
  const sessions = target.sessions.find(head.container);
  return { output: { hasEnded: sessions !== undefined && (await hasEnded(sessions, sessions.table, client)), ...answerOf(admitted, 0n) } };
}

async function stateOf(
  target: ObjTarget,
  { handle }: Admitted,
  { unit: oid, flavours }: ObjPart,
  akey: Uint8Array,
): Promise<ShardState | undefined> {
  const epoch = target.xs.hlc.get();
  const isArray = flavours.dkey === 'uint64';
  try {
    const found = handle.container.queryKey({ oid, flavours, epoch, flags: isArray ? LAST_EXTENT : 0, akey, mayFindNothing: true });
    const { dkey, recx, maxWrite: maxEpoch } = found;
    const last = dkey && recx && [Buffer.from(dkey).readBigUInt64LE(), recx.idx, recx.nr];
    if (isBounded(handle.containerUuid, oid.oid)) {
      return { maxEpoch, last, privateValue: encodeChunk(await readBound(handle.container, { unit: oid, flavours }, epoch)) };
    }
    if (last) return { maxEpoch, last };
    if (isArray || maxEpoch === 0n) return { maxEpoch };
    const request = { oid, flavours, epoch, flags: 0, dkey: PRIVATE_DKEY, iods: PRIVATE_IODS, bytesMax: PRIVATE_BYTES_MAX };
    const value = (await handle.container.fetch(request))[0]?.pieces[0]?.data;
    return { maxEpoch, privateValue: value && Buffer.from(value) };
  } catch (error) {
    target.readFailed({ pool: handle.poolUuid, container: handle.containerUuid }, error);
    // The client then reads the state with ordinary requests, which retry or report the error.
    if (isDaosError(error)) return undefined;
    throw error;
  }
}

function requireWritable({ handle }: Admitted): void {
  if (!handle.canWrite) throw new DaosError('NO_PERM', `an exclusive lease needs container ${handle.containerUuid} open for writing`);
}
