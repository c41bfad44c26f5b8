import { isDaosError } from '@daos/common';
import type { DtxHandle, DtxId } from '@daos/vos';

import type { DtxHost, DtxPlace } from '../host.js';
import type { DtxResync } from './resync.js';

/** A transaction gives way after so many questions about others that are in its way, with growing pauses. */
const QUESTIONS_MAX = 4;
/** One that nobody waits for, or only younger ones do, goes on asking for so long. */
const WAIT_MS_MAX = 1000;
const PAUSE_MS_MAX = 50;

/** Says whether what is in the way of a modification may be gone when it is tried again. */
export class Patience {
  private questions = 0;
  private readonly endMs: number;

  /** `holdsNothing`: it has not been prepared anywhere yet, so nobody waits for it. */
  constructor(
    private readonly host: DtxHost,
    private readonly resync: DtxResync,
    private readonly place: DtxPlace,
    private readonly id: DtxId,
    private readonly holdsNothing: boolean,
  ) {
    this.endMs = host.clock.monotonicMs() + WAIT_MS_MAX;
  }

  /** After an error of `make`: resolves when it is worth another try, and throws the error otherwise. */
  async wait(error: unknown, { waitFor }: DtxHandle): Promise<void> {
    const {
      host: { clock },
      place,
      questions,
    } = this;
    if (!isDaosError(error, 'INPROGRESS') || (waitFor.length === 0 && !this.holdsNothing)) throw error;
    const isPatient = waitFor.length > 0 && (this.holdsNothing || waitFor.every((other) => this.isOlderThan(other)));
    if (isPatient ? clock.monotonicMs() >= this.endMs : questions >= QUESTIONS_MAX) throw error;
    this.questions++;
    if (waitFor.length > 0 && (await this.resync.settle(place, waitFor))) return;
    await new Promise<void>((resolve) => {
      clock.setTimer(Math.min(PAUSE_MS_MAX, 2 ** questions), resolve);
    });
  }

  /** The younger one of two gives way, so that they do not wait for each other for ever. */
  private isOlderThan(other: DtxId): boolean {
    const { id } = this;
    return id.hlc < other.hlc || (id.hlc === other.hlc && id.uuid < other.uuid);
  }
}
