import { DaosError, Retry, type Uuid } from '@daos/common';
import { IntMap } from '@daos/gurt';
import type { DtxId } from '@daos/vos';

import type { DtxHost, DtxPeers, DtxPlace, DtxStanding, DtxTry } from './host.js';
import { targetNo, type DtxParticipant } from './participants.js';

/** Something that another target has to answer. */
export interface WaitingCall {
  readonly place: DtxPlace;
  readonly to: DtxParticipant;
  readonly fail: (error: DaosError) => void;
}

/** Calls to other targets. They end at once, with DER_UNREACH, when the pool does not count on the other one any more. */
export class DtxCalls implements DtxPeers {
  private readonly waiting = new IntMap<WaitingCall>();
  private lastNo = 0;
  /** As of the last `takeSuspects`. */
  private readonly waitedBefore = new WeakSet<WaitingCall>();
  private readonly silentRanks = new Set<number>();

  constructor(private readonly host: DtxHost) {}

  commit(to: DtxParticipant, place: DtxPlace, ids: readonly DtxId[]): Promise<void> {
    return this.wait(place, to, this.host.peers.commit(to, place, ids));
  }

  abort(to: DtxParticipant, place: DtxPlace, tried: DtxTry): Promise<void> {
    return this.wait(place, to, this.host.peers.abort(to, place, tried));
  }

  check(to: DtxParticipant, place: DtxPlace, tries: readonly DtxTry[]): Promise<readonly DtxStanding[]> {
    return this.wait(place, to, this.host.peers.check(to, place, tries));
  }

  /** Waits for the answer of another target. */
  wait<T>(place: DtxPlace, to: DtxParticipant, answer: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const call = this.begin({ place, to, fail: reject });
      answer.then(
        (value) => {
          this.end(call);
          resolve(value);
        },
        (error: unknown) => {
          this.end(call);
          if (Retry.isSilent(error)) this.silentRanks.add(to.rank);
          reject(error as Error);
        },
      );
    });
  }

  /** Somebody waits for an answer; give the result to `end` when it is there. */
  begin(call: WaitingCall): number {
    this.lastNo = (this.lastNo + 1) | 0;
    this.waiting.set(this.lastNo, call);
    return this.lastNo;
  }

  end(call: number): void {
    this.waiting.delete(call);
  }

  /** The ranks that have failed a call since this was last asked, or that have kept one of this pool waiting since then. */
  takeSuspects(pool: Uuid): number[] {
    const ranks = new Set(this.silentRanks);
    this.silentRanks.clear();
    for (const call of this.waiting.values().filter(({ place }) => place.pool === pool)) {
      if (this.waitedBefore.has(call)) ranks.add(call.to.rank);
      this.waitedBefore.add(call);
    }
    return [...ranks];
  }

  async mapChanged(pool: Uuid): Promise<void> {
    const calls = this.waiting.values().filter(({ place }) => place.pool === pool);
    const [first] = calls;
    if (!first) return;
    const serving = new Set(
      (
        await this.host.inService(
          first.place,
          calls.map(({ to }) => to),
        )
      ).map(targetNo),
    );
    for (const { to, fail } of calls) {
      if (!serving.has(targetNo(to))) fail(new DaosError('UNREACH', `rank ${to.rank} target ${to.target} was excluded from the pool`));
    }
  }
}
