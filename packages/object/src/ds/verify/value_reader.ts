import { IodType, iodChecksumsVerify, recxChecksumsVerify, type Epoch, type Recx } from '@daos/common';
import { DtxHandle, type VosContainer, type VosLoan, type VosPiece } from '@daos/vos';
import type { AkeyPlace } from '@daos/vos/internal';

/** Of one fetch. */
const STEP_BYTES = 1024 * 1024;
const STEP_RECXS = 256;

export interface ReaderHost {
  withShard<T>(work: (vos: VosContainer) => T | Promise<T>): Promise<T>;
  /** Called after each fetch; other work gets its turn meanwhile. */
  verified(bytes: number, checksums: number): Promise<void> | undefined;
}

/** Reads the values of one akey as a client would, and verifies their checksums. DER_CSUM; DER_INPROGRESS for an undecided write. */
export class ValueReader {
  constructor(
    private readonly host: ReaderHost,
    private readonly place: AkeyPlace,
  ) {}

  /** `take` must not keep the bytes. */
  single(epoch: Epoch, take: (piece: VosPiece) => void): Promise<void> {
    return this.fetch(epoch, [], take);
  }

  /** The visible pieces within ascending extents, in their order. */
  async array(epoch: Epoch, recxs: readonly Recx[], size: number, take: (piece: VosPiece) => void): Promise<void> {
    const stepRecords = BigInt(Math.ceil(STEP_BYTES / size));
    let [step, left]: [Recx[], bigint] = [[], stepRecords];
    for (const recx of recxs) {
      for (let { idx, nr } = recx; nr > 0n;) {
        const count = nr < left ? nr : left;
        step.push({ idx, nr: count });
        [idx, nr, left] = [idx + count, nr - count, left - count];
        if (left > 0n && step.length < STEP_RECXS) continue;
        await this.fetch(epoch, step, take);
        [step, left] = [[], stepRecords];
      }
    }
    if (step.length > 0) await this.fetch(epoch, step, take);
  }

  private async fetch(epoch: Epoch, recxs: readonly Recx[], take: (piece: VosPiece) => void): Promise<void> {
    const { oid, flavours, dkey, akey } = this.place;
    const type = recxs.length > 0 ? IodType.ARRAY : IodType.SINGLE;
    const iods = [{ akey, type, size: 0, recxs }];
    const loans: VosLoan[] = [];
    let [bytes, sums] = [0, 0];
    try {
      await this.host.withShard(async (vos) => {
        const past = new DtxHandle({ epoch, isOfPast: true, modificationCount: 0 });
        const [{ size, pieces } = { size: 0, pieces: [] }] = await vos.fetch({ oid, flavours, epoch, flags: 0, dkey, iods, loans }, past);
        for (const piece of pieces) {
          const { stored } = piece;
          if (stored && type === IodType.ARRAY) recxChecksumsVerify(stored.recx, size, stored.data, stored.checksums);
          else if (stored) iodChecksumsVerify({ akey, type, size, recxs }, stored.data, stored.checksums);
          bytes += piece.data.length;
          sums += stored ? stored.checksums.bytes.length / stored.checksums.length : 0;
          take(piece);
        }
      });
    } finally {
      for (const loan of loans) loan.release();
    }
    await this.host.verified(bytes, sums);
  }
}
