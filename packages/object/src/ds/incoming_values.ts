import type { VosIntake } from '@daos/vos';

import type { ObjUpdateIn } from '../rpc.js';
import type { Admitted, ObjTarget } from './target.js';
import { StreamVerifier, type ObjContent } from './verify_values.js';

/**
 * The values of an update while they are pulled from its sender. What has arrived is verified and written to the data file at once, so
 * that network, CPU and device work at the same time. Nothing is visible or durable before the update is made.
 */
export class IncomingValues {
  private readonly verifier: StreamVerifier | undefined;
  private intake: VosIntake | undefined;
  private hasBegun = false;

  constructor(
    { xs }: Pick<ObjTarget, 'xs'>,
    private readonly admitted: Pick<Admitted, 'handle'>,
    private readonly input: Pick<ObjUpdateIn, 'head' | 'dkey'>,
    private readonly content: ObjContent,
  ) {
    this.verifier = admitted.handle.checksum?.serverVerify ? new StreamVerifier(xs, content) : undefined;
  }

  /** The first `bytes` bytes have arrived, and more will. Throws DER_CSUM. */
  received(bytes: number): void {
    if (!this.hasBegun) {
      this.hasBegun = true;
      const { dkey, head } = this.input;
      this.intake = this.admitted.handle.container.intake?.({ ...this.content, dkey, flags: head.apiFlags });
    }
    this.intake?.received(bytes);
    this.verifier?.received(bytes);
  }

  /** All bytes have arrived. Resolves with what to store; rejects with DER_CSUM. */
  async complete(): Promise<ObjContent> {
    await this.verifier?.complete();
    return { ...this.content, intake: this.intake };
  }

  /** The update has ended, or will not be made. */
  release(): void {
    this.intake?.release();
  }
}
