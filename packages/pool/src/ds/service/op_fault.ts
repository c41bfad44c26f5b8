import { DaosError } from '@daos/common';
import { FailId, faults } from '@daos/gurt';

/** By fail id: whether the operation fails, and whether the leader steps down behind it. */
const KINDS: readonly (readonly [failId: number, fails: boolean, resigns: boolean])[] = [
  [FailId.MD_OP_PASS_NOREPLY, false, false],
  [FailId.MD_OP_FAIL_NOREPLY, true, false],
  [FailId.MD_OP_PASS_NOREPLY_NEWLDR, false, true],
  [FailId.MD_OP_FAIL_NOREPLY_NEWLDR, true, true],
];

/**
 * What a test does to an operation that changes metadata: it is done, or fails for good, and its caller hears
 * DER_TIMEDOUT, as if the reply were lost. The resend must be told the first outcome.
 */
export class OpFault {
  private constructor(
    private readonly fails: boolean,
    private readonly resigns: boolean,
  ) {}

  /** For the operation that begins now. */
  static next(): OpFault | undefined {
    const kind = KINDS.find(([failId]) => faults.check(failId));
    return kind && new OpFault(kind[1], kind[2]);
  }

  /** DER_MISC, which is recorded as the outcome. */
  failIfWanted(): void {
    if (this.fails) throw new DaosError('MISC', 'the operation failed by fault injection');
  }

  /** Runs the operation and throws DER_TIMEDOUT, whatever came of it. */
  async loseReply(run: () => Promise<unknown>, resign: () => void): Promise<never> {
    await run().catch(() => undefined);
    if (this.resigns) resign();
    throw new DaosError('TIMEDOUT', 'the reply was lost');
  }
}
