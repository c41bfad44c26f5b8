import { assert } from './assert.js';
import { systemRandom, type Random } from './random.js';

export interface BackoffOptions {
  /** So many first pauses are none. */
  readonly zeros: number;
  /** Longest of the pause after those, in ms. */
  readonly firstMs: number;
  /** What the longest pause grows by, each time. */
  readonly factor: number;
  /** It grows no further than this, in ms. */
  readonly maxMs: number;
}

/**
 * Pauses between tries: first none, then each a random whole number of ms from 0 to a limit that grows, so that those
 * who failed together do not try again together.
 */
export class Backoff {
  private zerosLeft: number;
  private limitMs: number;

  constructor(
    private readonly options: BackoffOptions,
    private readonly random: Random = systemRandom,
  ) {
    const { zeros, firstMs, factor, maxMs } = options;
    assert(
      zeros >= 0 && factor >= 1 && firstMs > 0 && firstMs <= maxMs,
      'a backoff needs a positive initial delay that does not exceed its maximum',
    );
    this.zerosLeft = zeros;
    this.limitMs = firstMs;
  }

  /** The next pause in ms. */
  nextMs(): number {
    if (this.zerosLeft > 0) {
      this.zerosLeft--;
      return 0;
    }
    const pauseMs = this.random.below(this.limitMs + 1);
    this.limitMs = Math.min(this.limitMs * this.options.factor, this.options.maxMs);
    return pauseMs;
  }
}
