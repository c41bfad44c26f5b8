import { iodChecksums, iodChecksumsVerify, type IodChecksums, type Recx, type ShardIod } from '@daos/common';

import type { ObjContent } from '../verify_values.js';
import type { Remainder } from './resolve.js';

interface Value {
  readonly iod: ShardIod;
  readonly bytes: Uint8Array;
  readonly checksums: IodChecksums | undefined;
}

/** The parts of an update's values that remain. DER_CSUM if a value that needs new checksums does not match those of its client. */
export function reducedContent({ iods, values, checksums }: ObjContent, remainders: readonly Remainder[]): ObjContent {
  const left = iods.flatMap((iod, i): Value[] => {
    const value = { iod, bytes: values[i] as Uint8Array, checksums: checksums?.[i] };
    const remainder = remainders[i] as Remainder;
    if (remainder === false) return [];
    return [remainder === true ? value : trimmed(value, remainder)];
  });
  const content = { iods: left.map(({ iod }) => iod), values: left.map(({ bytes }) => bytes) };
  return checksums ? { ...content, checksums: left.map((value) => value.checksums) } : content;
}

/** The new checksums are computed before the old ones are verified, so no byte changes unnoticed. */
function trimmed(value: Value, parts: readonly (readonly Recx[])[]): Value {
  const { iod: whole, checksums: sent } = value;
  const slices: Uint8Array[] = [];
  let start = 0;
  for (const [i, { idx: first, nr: count }] of (whole.size > 0 ? whole.recxs : []).entries()) {
    for (const { idx, nr } of parts[i] ?? []) {
      const from = start + whole.size * Number(idx - first);
      slices.push(value.bytes.subarray(from, from + whole.size * Number(nr)));
    }
    start += whole.size * Number(count);
  }
  const [iod, bytes] = [{ ...whole, recxs: parts.flat() }, Buffer.concat(slices)];
  const checksums = sent && iodChecksums(sent.type, sent.chunkBytes, iod, bytes);
  if (sent) iodChecksumsVerify(whole, value.bytes, sent, 'a value that the transaction overwrites in part');
  return { iod, bytes, checksums };
}
