import { f, messageCodec } from '@daos/cart';
import { DaosError, UUID_NIL, isDaosError, type Epoch, type Uuid } from '@daos/common';
import { poolHandle, type ContainerState, type OpId } from '@daos/pool/ds';
import type { RdbTx } from '@daos/rdb';
import { canWriteData } from '@daos/security/rpc';

import { OtherWriters } from '../../types.js';
import type { ContService } from '../cont_service.js';
import { ContKey, contPath } from '../layout.js';
import { checkWrites, openHandle, type HandleRef } from '../ops/open_handle.js';
import { findHandle, handlesOf } from '../records.js';
import { forgetAttributes } from '../undo/attributes.js';
import { beginGeneration, generationRefusal, standingOf } from './generation.js';
import { takeSnapshot } from './store.js';

/**
 * Makes any number of modifications by one handle atomic, for a rollback or an incremental restore.
 *
 * 1. The writes of all other handles are stopped.
 * 2. A snapshot is taken, and they read that in place of the present.
 * 3. The owner modifies the container. If it dies, step 2 stays in force until another handle takes over.
 * 4. The owner ends the rewrite, which begins a generation, and all handles see the result. Or it is aborted: see `ContUndos`.
 */
export interface Rewrite {
  /** A container handle; nil once it is aborted. */
  readonly owner: Uuid;
  /** The snapshot; 0 in step 1. */
  readonly stable: Epoch;
}

interface BeginRequest {
  readonly name: string;
  readonly writers: number;
}

interface Begun {
  readonly stable: Epoch;
  readonly isResumed: boolean;
}

const CODEC = messageCodec({ owner: f.uuid, stable: f.u64 });

/** One whose owner has died in step 1 has modified nothing, and does not count. */
export function rewriteOf(tx: RdbTx, container: Uuid): Rewrite | undefined {
  const bytes = tx.lookup(contPath(container), ContKey.REWRITE);
  const rewrite = bytes && CODEC.decode(bytes);
  return rewrite && (rewrite.stable > 0n || findHandle(tx, rewrite.owner)) ? rewrite : undefined;
}

export function isAborted({ owner }: Rewrite): boolean {
  return owner === UUID_NIL;
}

/** What the pool's health reports of a rewrite. */
export function rewriteState(tx: RdbTx, container: Uuid): ContainerState['rewrite'] {
  const rewrite = rewriteOf(tx, container);
  if (!rewrite) return undefined;
  const owner = findHandle(tx, rewrite.owner);
  return { stable: rewrite.stable, host: owner && poolHandle(tx, owner.poolHandle).user.machineName };
}

export function rewriteRefusal(container: Uuid, { stable }: Rewrite): DaosError {
  const remedy = `; if that was interrupted, repeat it, or undo it with: daos container rollback POOL CONTAINER --epc 0x${stable.toString(16)}`;
  return new DaosError('BUSY', `container ${container} is read-only during a rollback or restore${stable > 0n ? remedy : ''}`);
}

export function ownerIsRunning(): DaosError {
  return new DaosError('BUSY', 'another rollback or restore of the container is running; if its host has crashed, use --force');
}

export function checkNoRewrite(tx: RdbTx, container: Uuid): void {
  const rewrite = rewriteOf(tx, container);
  if (rewrite) throw rewriteRefusal(container, rewrite);
}

/** Steps 1 and 2, or takes an interrupted rewrite over. `name` is that of the snapshot. Idempotent. DER_BUSY, DER_NO_PERM. */
export function contBeginRewrite(service: ContService, ref: HandleRef, request: BeginRequest): Promise<Begun> {
  return service.rewriteStarts.serve(ref.container, () => begin(service, ref, request));
}

async function begin(service: ContService, ref: HandleRef, { name, writers }: BeginRequest): Promise<Begun> {
  const { pool, host } = service;
  const { container, handle: owner } = ref;
  const checkRight = (tx: RdbTx): void => {
    const record = openHandle(service, tx, ref);
    checkWrites(record, 'roll back', ref);
    const standing = standingOf(tx, record);
    if (standing !== 'current') throw generationRefusal(container, standing);
  };
  const takeOver = async (tx: RdbTx): Promise<Epoch> => {
    checkRight(tx);
    const rewrite = rewriteOf(tx, container);
    if (rewrite && isAborted(rewrite)) {
      const remedy = `this waits for it: daos container rollback POOL CONTAINER --epc 0x${rewrite.stable.toString(16)}`;
      throw new DaosError('BUSY', `an earlier rollback or restore of the container is being undone; ${remedy}`);
    }
    const stable = rewrite?.stable ?? 0n;
    await dealWithWriters(service, tx, ref, writers);
    storeRewrite(service, tx, container, { owner, stable });
    return stable;
  };
  await pool.read(checkRight);
  const earlier = await service.rewriteGate.change(container, () => pool.change(takeOver));
  // Writes under way may restart at later epochs. They have to be below a new snapshot, and an earlier owner's in the change log.
  await host.snapshotTaken(service.ranks(), pool.uuid, container, pool.host.hlc.get());
  if (earlier > 0n) return { stable: earlier, isResumed: true };
  const check = (tx: RdbTx): void => {
    if (ownRewrite(service, tx, ref).stable > 0n) throw new DaosError('ALREADY', 'another attempt of this request has just succeeded');
  };
  const changeRewrite = (tx: RdbTx, stable: Epoch): void => storeRewrite(service, tx, container, { owner, stable });
  try {
    return { stable: await takeSnapshot(service, container, { name, check, changeRewrite }), isResumed: false };
  } catch (error) {
    if (!isDaosError(error, 'ALREADY')) throw error;
    // Through the gate, so that the reply follows that attempt's notification of the targets.
    return begin(service, ref, { name, writers });
  }
}

/** Step 4. With a name, the same commit takes a snapshot of the result. */
export async function contEndRewrite(service: ContService, op: OpId, ref: HandleRef, name: string | undefined): Promise<void> {
  const check = (tx: RdbTx): void => void ownRewrite(service, tx, ref);
  const changeRewrite = (tx: RdbTx): void => {
    storeRewrite(service, tx, ref.container, undefined);
    beginGeneration(tx, ref.container, service.pool.host.hlc.get(), ref.handle);
  };
  const end = async (tx: RdbTx): Promise<{ result: undefined }> => {
    check(tx);
    changeRewrite(tx);
    return { result: undefined };
  };
  if (name !== undefined) return void (await takeSnapshot(service, ref.container, { op, name, check, changeRewrite }));
  await service.pool.read((tx) => checkWrites(openHandle(service, tx, ref), 'roll back', ref));
  await service.rewriteGate.change(ref.container, () => service.pool.write(op, end, () => undefined));
}

async function dealWithWriters(service: ContService, tx: RdbTx, { container, handle }: HandleRef, policy: number): Promise<void> {
  const others = handlesOf(tx, container).filter(
    ({ uuid, record }) => uuid !== handle && canWriteData(record.capas) && standingOf(tx, record) !== 'readOnly',
  );
  const owner = rewriteOf(tx, container)?.owner;
  const rivals = others.filter(({ uuid }) => uuid === owner);
  // The new generation stops the other writers, so they lose nothing if none begins.
  if (policy === OtherWriters.evict) return service.closeHandles(tx, rivals);
  if (rivals.length > 0) {
    throw ownerIsRunning();
  }
  if (others.length === 0 || policy === OtherWriters.keep) return;
  const count = others.length === 1 ? '1 other client has' : `${others.length} other clients have`;
  throw new DaosError('BUSY', `${count} the container open for writing; stop its mounts and programs, or use --force`);
}

function ownRewrite(service: ContService, tx: RdbTx, ref: HandleRef): Rewrite {
  openHandle(service, tx, ref);
  const rewrite = rewriteOf(tx, ref.container);
  if (rewrite?.owner === ref.handle) return rewrite;
  throw new DaosError('NO_PERM', `this handle has begun no rollback or restore of container ${ref.container}`);
}

/** Within `RewriteGate.change`. */
export function storeRewrite(service: ContService, tx: RdbTx, container: Uuid, rewrite: Rewrite | undefined): void {
  service.rewriteGate.check();
  const path = contPath(container);
  if (!rewrite) {
    tx.delete(path, ContKey.REWRITE);
    forgetAttributes(tx, container);
  } else if (isAborted(rewrite)) tx.updateCritical(path, ContKey.REWRITE, CODEC.encode(rewrite));
  else tx.update(path, ContKey.REWRITE, CODEC.encode(rewrite));
}
