import { isDaosError, recxChecksums, recxChecksumsVerify, DaosError } from '@daos/common';
import type { VeaReservation } from '@daos/vea';

import { EMPTY } from '../layout/bytes.js';
import type { IodChecksums } from '../types.js';
import { recordsPerChunk, wholeChunks } from '../value/chunks.js';
import type { ExtentWatch } from '../value/extent/extent_watch.js';
import { minOf } from '../value/extent/extent_ref.js';
import { ValueRecord } from '../value/value_record.js';
import type { VisiblePiece } from '../value/visibility.js';
import { bytesOf, type Output } from './merge_plan.js';
import type { Path } from './path.js';
import { swapObjection } from './swap_check.js';
import { akeyNow, isSamePunch, stampOf, type PunchStamp, type AggregationContext } from './aggregation_context.js';

/** Bytes that are verified, copied and summed in one go: far below a slice, whatever the checksum. */
const STEP_BYTES = 128 * 1024;
/** What a rewrite adds to the index beyond its values. */
const ROW_BYTES = 512;

export type RewriteResult = 'done' | 'disturbed' | 'damaged' | 'no space' | 'gone' | 'contradicted';

interface Made {
  readonly output: Output;
  readonly record: ValueRecord;
  readonly reservation: VeaReservation | undefined;
}

/**
 * Writes records that take the place of others: their data is read and verified, the new data is written and durable,
 * and then one batch puts the new records in the place of the old ones. When something of the array changed
 * meanwhile that matters, nothing is done and the space is given back. Nor is anything done when readers see something else than was read
 * (see `swapObjection`): that would be a fault of the index or of this code.
 */
export class Rewrite {
  constructor(
    private readonly work: AggregationContext,
    private readonly path: Path,
    private readonly watch: ExtentWatch,
  ) {}

  /**
   * `sources` leave the array: what shows of them, and only that, is in the outputs. `punch`: in force when that was
   * found out; what it hides must not come up again in something newer. `disturbed` also when there is too much on its
   * way to the disk, after waiting for that.
   */
  async run(outputs: readonly Output[], sources: readonly ValueRecord[], punch: PunchStamp): Promise<RewriteResult> {
    const { data, space, umem } = this.work.container.store;
    const made: Made[] = [];
    let isPublished = false;
    try {
      space.checkPunch(outputs.reduce((sum, output) => sum + ROW_BYTES + (data.takes(sizeOf(output)) ? 0 : sizeOf(output)), 0));
      for (const output of outputs) made.push(await this.make(output));
      if (made.some(({ reservation }) => reservation)) await this.work.pacer.wait(data.flush());
      this.work.container.checkOpen();
      const result = this.apply(made, sources, punch);
      isPublished = result === 'done';
      if (isPublished) {
        this.work.counts.mergedRecs += sources.length;
        this.work.counts.mergedBytes += outputs.reduce((sum, output) => sum + sizeOf(output), 0);
      }
      return result;
    } catch (error) {
      if (isDaosError(error, 'CSUM')) return 'damaged';
      if (isDaosError(error, 'NOSPACE')) return 'no space';
      if (isDaosError(error, 'OVERLOAD_RETRY')) {
        await this.work.pacer.wait(umem.durable());
        return 'disturbed';
      }
      throw error;
    } finally {
      if (!isPublished) data.cancel(made.flatMap(({ reservation }) => reservation ?? []));
    }
  }

  private apply(made: readonly Made[], sources: readonly ValueRecord[], punch: PunchStamp): RewriteResult {
    const { heads, data, extents, umem } = this.work.container.store;
    const now = akeyNow(this.work, this.path);
    if (!now) return 'gone';
    if (this.watch.isDisturbed || !isSamePunch(punch, stampOf(now.state))) return 'disturbed';
    const objection = swapObjection(
      { extents, head: now.head, epoch: this.work.range.hi, punch: now.state.punch },
      made.map(({ output }) => output),
      sources,
    );
    if (objection !== undefined) {
      this.work.outcome.contradictions.push(objection);
      return 'contradicted';
    }
    umem.touch();
    for (const { reservation } of made) if (reservation) data.publish(reservation);
    const merged = made.map(({ record }) => record);
    this.work.container.meter.reclaim(this.path.keys, () => extents.merge(now.head, merged, sources));
    heads.modified(now.head);
    this.work.pacer.replaced(sources.length);
    // our own changes
    this.watch.isDisturbed = false;
    return 'done';
  }

  /** One new record, with its data where it will stay. */
  private async make(output: Output): Promise<Made> {
    const { lo, hi, epoch, minor, parts } = output;
    const size = parts[0]?.record.size ?? 0;
    if (size === 0) return { output, record: ValueRecord.hole(epoch, minor, lo, hi), reservation: undefined };
    const { data } = this.work.container.store;
    const { bytes, checksums } = await this.build(output, size);
    if (!data.takes(bytes.length)) {
      return { output, record: new ValueRecord(epoch, minor, size, lo, hi, true, -1, checksums, bytes), reservation: undefined };
    }
    const reservation = data.reserve(bytes.length);
    try {
      await this.work.pacer.wait(data.write(reservation, bytes));
    } catch (error) {
      data.cancel([reservation]);
      throw error;
    }
    return { output, record: new ValueRecord(epoch, minor, size, lo, hi, true, reservation.offset, checksums, EMPTY), reservation };
  }

  /** The data of an output and its checksums, in steps between which others get the thread. DER_CSUM. */
  private async build({ lo, hi, parts }: Output, size: number): Promise<{ bytes: Uint8Array; checksums: IodChecksums | undefined }> {
    const { pacer } = this.work;
    const bytes = new Uint8Array(new ArrayBuffer(Number(hi - lo + 1n) * size));
    const like = parts.find(({ record }) => record.checksums)?.record.checksums;
    const stepRecords = recordsPerStep(size, like);
    for (const part of parts) {
      for (const step of stepsOf(part, stepRecords)) {
        const piece = await this.read(step);
        bytes.set(piece, Number(step.lo - lo) * size);
        // bytes that stand in the index cost no more than a row
        if (pacer.spend(part.record.block < 0 ? 'scan' : 'merge')) await pacer.pause();
      }
    }
    if (!like) return { bytes, checksums: undefined };
    const sums: Uint8Array[] = [];
    for (const step of stepsOf({ record: (parts[0] as VisiblePiece).record, lo, hi }, stepRecords)) {
      const from = Number(step.lo - lo) * size;
      const recx = { idx: step.lo, nr: step.hi - step.lo + 1n };
      const made = recxChecksums(like.type, like.chunkBytes, size, recx, bytes.subarray(from, from + bytesOf(step)));
      if (made) sums.push(made.bytes);
      if (pacer.isLate()) await pacer.pause();
    }
    return {
      bytes,
      checksums: { type: like.type, chunkBytes: like.chunkBytes, length: like.length, bytes: new Uint8Array(Buffer.concat(sums)) },
    };
  }

  /** A part of a source, verified over whole chunks. */
  private async read(piece: VisiblePiece): Promise<Uint8Array> {
    const { record, lo, hi } = piece;
    if (record.isCorrupted) throw new DaosError('CSUM', `the extent of epoch ${record.epoch} was found damaged`);
    const whole = record.checksums ? wholeChunks(record, record.checksums, lo, hi) : { lo, hi, checksums: undefined };
    const { data } = this.work.container.store;
    const count = Number(whole.hi - whole.lo + 1n) * record.size;
    const found = data.read(record, Number(whole.lo - record.lo) * record.size, count);
    const bytes = found instanceof Promise ? await this.work.pacer.wait(found) : found;
    if (whole.checksums) {
      const recx = { idx: whole.lo, nr: whole.hi - whole.lo + 1n };
      recxChecksumsVerify(recx, record.size, bytes, whole.checksums, `the extent [${record.lo}, ${record.hi}]@${record.epoch}`);
    }
    const from = Number(lo - whole.lo) * record.size;
    return bytes.subarray(from, from + bytesOf(piece));
  }
}

/** Counts what could not be done, for the outcome of the whole. Always false. */
export function note({ outcome, counts }: AggregationContext, result: RewriteResult): false {
  if (result === 'damaged') {
    outcome.checksumErrors++;
    counts.checksumErrors++;
  }
  if (result === 'no space') outcome.isOutOfSpace = true;
  return false;
}

function sizeOf({ lo, hi, parts }: Output): number {
  return Number(hi - lo + 1n) * (parts[0]?.record.size ?? 0);
}

/** Whole checksum chunks, so that none is verified twice. */
function recordsPerStep(size: number, checksums: IodChecksums | undefined): bigint {
  const wanted = BigInt(Math.max(1, Math.floor(STEP_BYTES / size)));
  if (!checksums) return wanted;
  const perChunk = recordsPerChunk(checksums.chunkBytes, size);
  return wanted < perChunk ? perChunk : wanted - (wanted % perChunk);
}

/** A piece in steps that end at multiples of `stepRecords`. */
function* stepsOf({ record, lo, hi }: VisiblePiece, stepRecords: bigint): Generator<VisiblePiece> {
  for (let at = lo; at <= hi;) {
    const end = minOf(hi, (at / stepRecords + 1n) * stepRecords - 1n);
    yield { record, lo: at, hi: end };
    at = end + 1n;
  }
}
