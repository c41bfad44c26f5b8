import { DaosError, objectIdClass } from '@daos/common';

import { ObjFlag, TX_OPS_MAX, TxOpKind, type ObjCpdIn, type ObjTxOp } from '../../rpc.js';
import type { WriteMessage } from '../write.js';

const NO_VALUE = new Uint8Array(0);

/** An operation of one participant. */
export interface TxPart {
  readonly op: ObjTxOp;
  /** View of the request's data. */
  readonly value: Uint8Array;
  /** Shards of the object that the participant holds. */
  readonly shards: number[];
}

/** A transaction as its request brings it, cut into what each participant has to do. Participants are told by their places. */
export class TxParts {
  private readonly parts: TxPart[][] = [];
  private removes: boolean | undefined;

  /** DER_INVAL for operations that are none, DER_IO_INVAL when the data do not fit them. `isReadOnly`: nothing is written anywhere. */
  constructor(
    private readonly input: ObjCpdIn,
    data: Uint8Array,
    ownPlace: number,
    private readonly isReadOnly: boolean,
    private readonly isOfOneDkey: boolean,
  ) {
    const { ops, participants } = input;
    if (ops.length > TX_OPS_MAX)
      throw new DaosError('INVAL', `a transaction can have at most ${TX_OPS_MAX} operations, not ${ops.length}: split it`);
    for (let i = 0; i < participants.length; i += 3) this.parts.push([]);
    let at = 0;
    for (const op of ops) {
      const bytes = op.dataBytes === 0 || (this.isDeposited && !isAt(op, ownPlace)) ? 0 : op.dataBytes;
      this.add(op, bytes === 0 ? NO_VALUE : data.subarray(at, (at += bytes)));
    }
    if (at !== data.length) throw new DaosError('IO_INVAL', `operations describe ${at} bytes, ${data.length} were sent`);
  }

  /** Never nothing: DER_INVAL. */
  at(place: number): readonly TxPart[] {
    const own = this.parts[place] ?? [];
    if (own.length === 0) throw new DaosError('INVAL', `participant ${place} of a transaction has nothing to do`);
    return own;
  }

  /** What another participant gets: its own operations. */
  messageFor(place: number): WriteMessage<ObjCpdIn> {
    const { input } = this;
    const own = this.at(place);
    const told =
      (this.isReadOnly ? ObjFlag.READ_ONLY : 0) | (this.isOfOneDkey ? ObjFlag.ONE_DKEY : 0) | (this.isReplacement ? ObjFlag.REMOVES : 0);
    const flags = (input.head.flags & ~(ObjFlag.READ_ONLY | ObjFlag.ONE_DKEY)) | told;
    const ops = own.map(({ op, shards }) => ({ ...op, places: shards.flatMap((shard) => [place, shard]) }));
    return {
      input: { ...input, head: { ...input.head, flags }, ops },
      data: this.isDeposited ? [] : own.flatMap(({ value }) => (value.length > 0 ? [value] : [])),
    };
  }

  /** It punches keys or values, on any participant, and its client has not declared that it needs space. */
  get isReplacement(): boolean {
    const { head, ops } = this.input;
    if ((head.flags & ObjFlag.STORES) !== 0) return false;
    return (this.removes ??= (head.flags & ObjFlag.REMOVES) !== 0 || ops.some(isPunch));
  }

  /** Each participant has only its own values. */
  private get isDeposited(): boolean {
    return (this.input.head.flags & ObjFlag.BULK_BIND) !== 0;
  }

  private add(op: ObjTxOp, value: Uint8Array): void {
    const { places } = op;
    if (places.length === 0 || places.length % 2 !== 0)
      throw new DaosError('INVAL', 'an operation of a transaction has an invalid list of places');
    for (let i = 0; i < places.length; i += 2) {
      const parts = this.parts[places[i] as number];
      if (!parts) throw new DaosError('INVAL', `an operation is at place ${places[i]} of ${this.parts.length}`);
      const shard = places[i + 1] as number;
      const last = parts.at(-1);
      if (last?.op === op) last.shards.push(shard);
      else parts.push({ op, value, shards: [shard] });
    }
  }
}

function isAt({ places }: ObjTxOp, place: number): boolean {
  return places.some((one, i) => i % 2 === 0 && one === place);
}

export function hasValuesAt({ ops }: ObjCpdIn, place: number): boolean {
  return ops.some((op) => op.dataBytes > 0 && isAt(op, place));
}

/** True for an operation that only looks whether something is as the transaction has it. */
export function isCheck({ kind }: ObjTxOp): boolean {
  return kind === TxOpKind.READ || kind === TxOpKind.EXPECT;
}

export function isUpdate({ kind }: ObjTxOp): boolean {
  return kind === TxOpKind.UPDATE || kind === TxOpKind.STAMPED_UPDATE;
}

function isPunch(op: ObjTxOp): boolean {
  return isUpdate(op) ? op.dataBytes === 0 : !isCheck(op);
}

/**
 * True for an update of an object with erasure code: it is a transaction only because each shard of the group writes something else. The clock of
 * their leader, which is the same for all modifications of a dkey, puts these in order. Others than the leader have only their own operations: it tells them.
 */
export function isOfOneDkey({ head, ops }: ObjCpdIn, isLeader: boolean): boolean {
  if (!isLeader) return (head.flags & ObjFlag.ONE_DKEY) !== 0;
  const [first] = ops;
  if (!first?.dkey || objectIdClass(first.oid).kind !== 'ec') return false;
  const { oid, dkey } = first;
  return ops.every(
    (op) => op.kind === TxOpKind.UPDATE && op.oid.lo === oid.lo && op.oid.hi === oid.hi && op.dkey && Buffer.compare(op.dkey, dkey) === 0,
  );
}

/** True when a transaction writes nothing anywhere. Others than the leader have only their own operations: it tells them. */
export function isReadOnly({ head, ops }: ObjCpdIn, isLeader: boolean): boolean {
  return ops.every(isCheck) && (isLeader || (head.flags & ObjFlag.READ_ONLY) !== 0);
}
