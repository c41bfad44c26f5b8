import { pause } from '@daos/common';

/** A peer that serves replies at once. One that is still starting does not, and its renewals must be acknowledged meanwhile. */
const WAIT_MS = 100;

export interface PeerHost {
  /** Undefined for a rank outside the group. */
  incarnationOf(rank: number): bigint | undefined;
  /** Rejects if the engine is too old, or does not reply. */
  verify(rank: number): Promise<unknown>;
}

/** The engines that are known to run a supported release. Others get no lease, so their targets serve no request. */
export class VerifiedPeers {
  private readonly incarnations = new Map<number, bigint | undefined>();
  private readonly pending = new Set<number>();

  constructor(private readonly host: PeerHost) {}

  has(rank: number): boolean {
    const verified = this.incarnations.get(rank);
    return this.incarnations.has(rank) && verified === (this.host.incarnationOf(rank) ?? verified);
  }

  /** Waits briefly for the result; a later one counts for the next renewal. */
  async verify(rank: number): Promise<void> {
    if (this.pending.has(rank)) return;
    this.pending.add(rank);
    const incarnation = this.host.incarnationOf(rank);
    const settled = new AbortController();
    void this.host
      .verify(rank)
      .then(() => this.incarnations.set(rank, incarnation))
      .catch(() => undefined)
      .finally(() => {
        this.pending.delete(rank);
        settled.abort();
      });
    await pause(WAIT_MS, settled.signal);
  }
}
