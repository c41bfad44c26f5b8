import { DaosError, type Iod } from '@daos/common';
import type { DtxHandle, VosDtxRead, VosObjects } from '@daos/vos';

import { checksummerOf } from '../../checksum.js';
import { TxOpKind, type ObjCpdIn, type ObjTxOp } from '../../rpc.js';
import { expectValues } from './expect_values.js';
import { readIodsOf } from '../iods.js';
import { checkPunchKeys, type PunchKeys } from '../punch.js';
import type { ShardUpdate } from '../quota.js';
import { objectOf, type Admitted, type ObjPart, type ObjTarget } from '../target.js';
import { reducedContent } from './reduced_content.js';
import type { Remainder, Resolvable } from './resolve.js';
import type { TxPart } from './tx_parts.js';
import { contentOf, vosUpdateOf } from '../update.js';
import { verifyValues, type ObjContent } from '../verify_values.js';

/** A value that gets the commit's epoch is copied for each attempt. */
const STAMPED_BYTES_MAX = 4096;
const NO_KEYS: PunchKeys = {};

/** What a transaction does with one shard here. */
export interface TxStep extends Resolvable<TxStep> {
  readonly update?: ShardUpdate;
  /** Compares values, before any step is taken. DER_TX_RESTART. */
  readonly expects?: (container: VosObjects, dtx: DtxHandle) => void | Promise<void>;
  /** Resolves when it is durable. `spaceFlags` say which space an update may use. */
  readonly run: (container: VosObjects, dtx: DtxHandle, spaceFlags: number) => Promise<void>;
}

/** What one operation does on this target. Values are verified first. Throws DER_INVAL, DER_IO_INVAL or DER_CSUM. */
export function stepsOf(target: ObjTarget, admitted: Admitted, input: ObjCpdIn, part: TxPart): TxStep[] | Promise<TxStep[]> {
  const { op, shards } = part;
  const { kind, dkey } = op;
  if (dkey && (kind === TxOpKind.UPDATE || kind === TxOpKind.EXPECT || kind === TxOpKind.STAMPED_UPDATE)) {
    return valueSteps(target, admitted, input, part, dkey);
  }
  return shards.map((shard) => keyStep(input, op, objectOf({ oid: op.oid, shard }, input.head)));
}

/** An operation that brings no values. */
function keyStep({ readEpoch: since }: ObjCpdIn, { kind, dkey, iods, isExistence }: ObjTxOp, object: ObjPart): TxStep {
  const { unit: oid, flavours } = object;
  const keys = !dkey ? NO_KEYS : kind === TxOpKind.PUNCH_AKEYS ? { dkey, akeys: iods.map(({ akey }) => akey) } : { dkey };
  checkPunchKeys(keys, object);
  if (kind === TxOpKind.READ) return readStep({ oid, flavours, since, iods: readIodsOf(iods, object), isExistence, dkey });
  if (kind === TxOpKind.PUNCH_OBJECT) return punchStep(object, NO_KEYS);
  if (!dkey) throw new DaosError('INVAL', 'an operation of a transaction is missing its dkey');
  if (kind === TxOpKind.PUNCH_DKEY || kind === TxOpKind.PUNCH_AKEYS) return punchStep(object, keys);
  throw new DaosError('INVAL', `unknown transaction operation ${kind}`);
}

function valueSteps(
  target: ObjTarget,
  admitted: Admitted,
  { head, checksumType, checksumChunk }: ObjCpdIn,
  { op: { kind, oid, dkeyChecksum, iods: sent }, value, shards }: TxPart,
  dkey: Uint8Array,
): TxStep[] | Promise<TxStep[]> {
  const objects = shards.map((shard) => objectOf({ oid, shard }, head));
  const { unit, flavours } = objects[0] as ObjPart;
  const iods = kind === TxOpKind.STAMPED_UPDATE ? sent.slice(0, -1) : sent;
  const content = contentOf({ checksumType, checksumChunk, dkey, dkeyChecksum, iods }, { handle: admitted.handle, unit, flavours }, value);
  const verified = verifyValues(target, admitted, content);
  const steps = objects.map((object) => {
    if (kind === TxOpKind.STAMPED_UPDATE) return stampedStep(target, admitted, object, dkey, content, sent.at(-1)?.size ?? -1);
    return (kind === TxOpKind.UPDATE ? updateStep : expectStep)(target, object, dkey, content);
  });
  return verified ? verified.then(() => steps) : steps;
}

function updateStep(target: ObjTarget, object: ObjPart, dkey: Uint8Array, content: ObjContent): TxStep {
  const { unit, flavours } = object;
  return {
    update: { oid: unit, flavours, dkey, iods: content.iods },
    reducedTo: (remainders) => updateStep(target, object, dkey, reducedContent(content, remainders)),
    run: (container, dtx, flags) => container.update(vosUpdateOf(target, unit, flavours, dkey, content, flags, dtx.epoch), dtx),
  };
}

/** The checksums that the client has computed are verified before the epoch changes the value. */
function stampedStep(
  target: ObjTarget,
  admitted: Admitted,
  object: ObjPart,
  dkey: Uint8Array,
  content: ObjContent,
  offset: number,
  remainders?: readonly Remainder[],
): TxStep {
  const { iods, values, checksums } = content;
  const [iod, sent] = [iods[0] as Iod, values[0] as Uint8Array];
  if (offset < 0 || offset + 8 > sent.length || sent.length > STAMPED_BYTES_MAX) {
    throw new DaosError('INVAL', `an epoch at offset ${offset} needs a value that contains it, of at most ${STAMPED_BYTES_MAX} bytes`);
  }
  return {
    update: { oid: object.unit, flavours: object.flavours, dkey, iods: remainders ? reducedContent(content, remainders).iods : iods },
    reducedTo: (left) => stampedStep(target, admitted, object, dkey, content, offset, left),
    run(container, dtx, flags) {
      const value = Buffer.from(sent);
      value.writeBigUInt64LE(dtx.epoch, offset);
      const stamped = [value, ...values.slice(1)];
      const sums = checksums && [checksummerOf(admitted.handle)?.value(iod, value), ...checksums.slice(1)];
      const update = sums ? { iods, values: stamped, checksums: sums } : { iods, values: stamped };
      return updateStep(target, object, dkey, remainders ? reducedContent(update, remainders) : update).run(container, dtx, flags);
    },
  };
}

function expectStep(_: ObjTarget, { unit: oid, flavours }: ObjPart, dkey: Uint8Array, content: ObjContent): TxStep {
  const { iods } = content;
  return {
    expects: (container, dtx) => expectValues(container, dtx, { oid, flavours, dkey }, content),
    run: (container, dtx) => container.dtxCheckRead({ oid, flavours, since: dtx.epoch, iods, isExistence: false, dkey }, dtx),
  };
}

function punchStep(object: ObjPart, keys: PunchKeys, wasWritten = false): TxStep {
  const [{ unit: oid, flavours }, { dkey, akeys }] = [object, keys];
  return {
    punch: { oid, dkey, akeys },
    afterDroppedWrites: () => punchStep(object, keys, true),
    run: (container, dtx) => container.punch({ oid, flavours, epoch: dtx.epoch, flags: 0, dkey, akeys, wasWritten }, dtx),
  };
}

function readStep(read: VosDtxRead): TxStep {
  return { run: (container, dtx) => container.dtxCheckRead(read, dtx) };
}
