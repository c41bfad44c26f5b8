import { IodType, type Iod } from '@daos/common';

import { dcObjPunch, dcObjPunchAkeys, dcObjPunchDkey, dcObjUpdate, type DcObject, type DcTx } from '../../src/dc/index.js';

/** With two data cells, the stripes are [0, 4) and [4, 8). */
export const CELL_RECORDS = 2;
export const RECORDS = 8;
export const DKEY = Buffer.from('d');
export const ARRAY = Buffer.from('array');
export const SINGLE = Buffer.from('single');
/** The smallest single value that is split into fragments. */
const LARGE_BYTES = 4097;

/** The model of an object's only dkey. An akey that does not exist is undefined, and a hole is 0. */
export interface State {
  readonly array?: readonly number[] | undefined;
  readonly single?: { readonly size: number; readonly byte: number } | undefined;
}

export interface Operation {
  readonly name: string;
  /** All bytes that it writes are `byte`. */
  apply(state: State, byte: number): State;
  run(obj: DcObject, byte: number, tx: DcTx | undefined): Promise<unknown>;
}

/** Its transactions, in their order. */
export type History = readonly (readonly Operation[])[];

function put(size: number): Operation {
  const iod: Iod = { akey: SINGLE, type: IodType.SINGLE, size, recxs: [] };
  return {
    name: `put ${size}`,
    apply: (state, byte) => ({ ...state, single: { size, byte } }),
    run: (obj, byte, tx) => dcObjUpdate(obj, DKEY, [iod], [Buffer.alloc(size, byte)], { tx }),
  };
}

function extent(size: 0 | 1, from: number, to: number): Operation {
  const iod: Iod = { akey: ARRAY, type: IodType.ARRAY, size, recxs: [{ idx: BigInt(from), nr: BigInt(to - from) }] };
  return {
    name: `${size === 0 ? 'punch' : 'write'} [${from}, ${to})`,
    apply: (state, byte) => ({
      ...state,
      array: Array.from({ length: RECORDS }, (_, i) => (from <= i && i < to ? size * byte : (state.array?.[i] ?? 0))),
    }),
    run: (obj, byte, tx) => dcObjUpdate(obj, DKEY, [iod], [Buffer.alloc(size * (to - from), byte)], { tx }),
  };
}

function punchAkey(akey: Buffer): Operation {
  return {
    name: `punch ${String(akey)}`,
    apply: (state) => ({ ...state, [String(akey)]: undefined }),
    run: (obj, _, tx) => dcObjPunchAkeys(obj, DKEY, [akey], { tx }),
  };
}

export const Op = {
  /** Only in the first cell and the parity. */
  put: put(3),
  /** The end of one stripe, and the first cell of the next. */
  across: extent(1, 3, 6),
  stripe: extent(1, 4, 8),
  /** Only in the second cell. With `across` it completes the stripe. */
  tail: extent(1, 6, 8),
  /** A full stripe, and the end of the one before. */
  punchExtent: extent(0, 3, 8),
  punchSingle: punchAkey(SINGLE),
  punchDkey: { name: 'punch dkey', apply: () => ({}), run: (obj, _, tx) => dcObjPunchDkey(obj, DKEY, { tx }) },
  punchObject: { name: 'punch object', apply: () => ({}), run: (obj, _, tx) => dcObjPunch(obj, { tx }) },
  punchArray: punchAkey(ARRAY),
  putLarge: put(LARGE_BYTES),
  punchPart: extent(0, 5, 7),
  /** Too wide for one record, so it covers only what exists. */
  punchWide: extent(0, 5, 2 ** 50),
} satisfies Record<string, Operation>;

/** What every history is followed by. It has a part in both data cells. */
export const FURTHER_WRITES = [Op.put, extent(1, 5, 7)];

/** All sequences of exactly `length` operations, each divided into transactions in every way. */
export function* historiesOf(operations: readonly Operation[], length: number): Generator<History> {
  if (length === 0) return yield [];
  for (const before of historiesOf(operations, length - 1)) {
    const last = before.at(-1);
    for (const operation of operations) {
      yield [...before, [operation]];
      if (last) yield [...before.slice(0, -1), [...last, operation]];
    }
  }
}

/** Another one for each write. It does not depend on the transaction's earlier operations, so that equivalent histories store the same. */
export function byteOf(transaction: readonly Operation[], position: number, ordinal: number): number {
  const operation = transaction[position];
  const repeats = transaction.slice(position + 1).filter((later) => later === operation).length;
  const kind = [Op.across, Op.stripe, Op.tail, Op.putLarge].findIndex((one) => one === operation) + 1;
  return 1 + kind + 5 * repeats + 20 * ordinal;
}

export function nameOf(history: History): string {
  return history.map((transaction) => `{${transaction.map(({ name }) => name).join(', ')}}`).join(' ');
}
