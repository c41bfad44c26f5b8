import { ChecksumType, IodType, checksumChunkPhase, checksumChunkRecords, iodChecksumsVerify, type Iod } from '@daos/common';
import type { IodChecksums, VosUpdate } from '@daos/vos';

import type { Admitted, ObjTarget } from './target.js';

/** What an update stores below a dkey. */
export type ObjContent = Pick<VosUpdate, 'iods' | 'values' | 'checksums' | 'intake'>;

/** Name of the job. */
export const VERIFY_VALUE = 'obj.verifyValue';

/** What a helper thread needs to verify one value. */
interface ValueToVerify {
  readonly iod: Iod;
  readonly value: Uint8Array;
  readonly checksums: IodChecksums;
  readonly what: string;
}

/** Ns per byte, by type, as measured over 32 KiB on a small server. */
const COST_NS: Readonly<Record<number, number>> = {
  [ChecksumType.CRC16]: 0.8,
  [ChecksumType.CRC32]: 0.05,
  [ChecksumType.CRC64]: 0.5,
  [ChecksumType.SHA1]: 0.5,
  [ChecksumType.SHA256]: 2,
  [ChecksumType.SHA512]: 1.3,
  [ChecksumType.ADLER32]: 0.3,
};
/** What takes less is done here: a hop to another thread and back costs this one a quarter of that. */
const OFFLOAD_NS_MIN = 100_000;

/** An array that is still arriving is verified in slices of about this size. */
const SLICE_BYTES = 256 * 1024;

/**
 * With server verification, compares values with the checksums that came with them: at once when that is quick, else on
 * helper threads, and the values must stay until the promise settles. Throws DER_CSUM.
 */
export function verifyValues(
  { xs }: ObjTarget,
  { handle: { checksum } }: Pick<Admitted, 'handle'>,
  { iods, values, checksums }: ObjContent,
): Promise<unknown> | undefined {
  if (!checksum?.serverVerify || !checksums) return undefined;
  const slow: ValueToVerify[] = [];
  iods.forEach((iod, i) => {
    const own = checksums[i];
    if (!own) return;
    const job = { iod, value: values[i] as Uint8Array, checksums: own, what: `value ${i}` };
    if (isQuick(job)) verifyValue(job);
    else slow.push(job);
  });
  return slow.length > 0 ? all(slow.map((job) => xs.offload(VERIFY_VALUE, job))) : undefined;
}

/** As `verifyValues`, for values that are still being received: each slice is verified when it has arrived. */
export class StreamVerifier {
  private readonly slices: Iterator<Slice>;
  private next: IteratorResult<Slice>;
  private readonly offloaded: Promise<unknown>[] = [];

  constructor(
    private readonly xs: ObjTarget['xs'],
    content: ObjContent,
  ) {
    this.slices = slicesOf(content);
    this.next = this.slices.next();
  }

  /** The first `bytes` bytes of the values have arrived. Throws DER_CSUM. */
  received(bytes: number): void {
    for (; !this.next.done && this.next.value.end <= bytes; this.next = this.slices.next()) {
      const { job } = this.next.value;
      if (isQuick(job)) {
        verifyValue(job);
        continue;
      }
      const verified = this.xs.offload(VERIFY_VALUE, job);
      // `complete` reports the failure, unless the transfer fails first
      verified.catch(() => undefined);
      this.offloaded.push(verified);
    }
  }

  /** All bytes have arrived. Rejects with DER_CSUM. */
  async complete(): Promise<void> {
    this.received(Infinity);
    await all(this.offloaded);
  }
}

interface Slice {
  readonly job: ValueToVerify;
  /** Where it ends in the update's values, taken back to back. */
  readonly end: number;
}

/** A single value has one checksum, so it is one slice. Extents are cut between chunks. */
function* slicesOf({ iods, values, checksums }: ObjContent): Generator<Slice> {
  let start = 0;
  for (const [i, iod] of iods.entries()) {
    const [value, own, what] = [values[i] as Uint8Array, checksums?.[i], `value ${i}`];
    if (own && iod.type === IodType.SINGLE) yield { job: { iod, value, checksums: own, what }, end: start + value.length };
    else if (own) yield* arraySlices({ iod, value, checksums: own, what }, start);
    start += value.length;
  }
}

function* arraySlices({ iod, value, checksums, what }: ValueToVerify, start: number): Generator<Slice> {
  const chunkRecords = checksumChunkRecords(checksums.chunkBytes, iod.size);
  const sliceRecords = chunkRecords * Math.ceil(SLICE_BYTES / (chunkRecords * iod.size));
  let [at, checksumsAt] = [0, 0];
  for (const recx of iod.recxs) {
    for (let done = 0; done < recx.nr;) {
      const idx = recx.idx + BigInt(done);
      const phase = checksumChunkPhase(idx, chunkRecords);
      const records = Math.min(sliceRecords - phase, Number(recx.nr) - done);
      const [end, checksumsEnd] = [at + records * iod.size, checksumsAt + Math.ceil((phase + records) / chunkRecords) * checksums.length];
      const job = {
        iod: { ...iod, recxs: [{ idx, nr: BigInt(records) }] },
        value: value.subarray(at, end),
        checksums: { ...checksums, bytes: checksums.bytes.subarray(checksumsAt, checksumsEnd) },
        what,
      };
      yield { job, end: start + end };
      [done, at, checksumsAt] = [done + records, end, checksumsEnd];
    }
  }
}

function isQuick({ value, checksums }: ValueToVerify): boolean {
  return value.length * (COST_NS[checksums.type] ?? 0) < OFFLOAD_NS_MIN;
}

/** Throws DER_CSUM when a value is not what its checksums say. */
export function verifyValue({ iod, value, checksums, what }: ValueToVerify): void {
  iodChecksumsVerify(iod, value, checksums, what);
}

/** Waits for all, whose bytes must not change before, then throws the first error. */
async function all(jobs: readonly Promise<unknown>[]): Promise<void> {
  for (const result of await Promise.allSettled(jobs)) if (result.status === 'rejected') throw result.reason;
}
