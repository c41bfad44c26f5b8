import { DaosError } from './error.js';
import type { Epoch } from './io.js';

/**
 * Hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014) in DAOS's form: 64 bits in units of 1/16 ns
 * since 2021-01-01T00:00:00Z, the low 18 bits a logical counter. Every value handed out is larger than all before it
 * and than all seen in messages.
 */
const LOGICAL_MASK = 0x3ffffn;
const PHYSICAL_MASK = ~LOGICAL_MASK & 0xffff_ffff_ffff_ffffn;
const START_UNIX_MS = Date.UTC(2021, 0, 1);
const START_UNIX_NS = BigInt(START_UNIX_MS) * 1_000_000n;
const TICKS_PER_MS = 16_000_000n;

/** Largest clock offset between two servers that is accepted, in HLC ticks (1 s). */
export const HLC_EPSILON_DEFAULT = 16_000_000_000n;

export type WallClockMs = () => number;

/** The low word without its logical part. */
const PHYSICAL_LOW = ~0x3ffff;

/** Where the words of a 64-bit value lie in memory. */
const scratch = new BigUint64Array([1n]);
const scratchWords = new Int32Array(scratch.buffer);
const LOW = scratchWords[0] === 1 ? 0 : 1;
const HIGH = 1 - LOW;

/** The HLC value of two words, which may be signed. */
export function hlcOfWords(high: number, low: number): Epoch {
  scratchWords[HIGH] = high;
  scratchWords[LOW] = low;
  return scratch[0] as bigint;
}

/** True when the value of the first two words is above that of the others. All may be signed. */
export function hlcWordsAbove(high: number, low: number, otherHigh: number, otherLow: number): boolean {
  return high === otherHigh ? low >>> 0 > otherLow >>> 0 : high >>> 0 > otherHigh >>> 0;
}

/**
 * A clock. Every message moves it and carries it, so it counts in two signed 32-bit words: a bigint per step would be most
 * of what it costs.
 */
export class Hlc {
  /** The last value handed out. */
  high = 0;
  low = 0;
  /** Told by how many ms, rounded up, a message was ahead that was let in, when that is above the usual bound and more than ever before. */
  onLead: ((leadMs: number) => void) | undefined;
  private lead = HLC_EPSILON_DEFAULT;
  private isHeld = false;
  private wallMs = -1;
  private wallHigh = 0;
  private wallLow = 0;

  constructor(
    private readonly nowMs: WallClockMs = Date.now,
    public epsilon: bigint = HLC_EPSILON_DEFAULT,
  ) {}

  /** A new value, larger than every value returned or received before. */
  get(): Epoch {
    this.advance();
    return hlcOfWords(this.high, this.low);
  }

  /** As `get`, with the value left in `high` and `low`. */
  advance(): void {
    this.readWall();
    this.step();
  }

  /**
   * Merges a value received in a message and returns a new one.
   * Throws DER_HLC_SYNC, leaving the clock unchanged, when the message is ahead of this host by more than epsilon.
   */
  receive(message: Epoch): Epoch {
    scratch[0] = message;
    this.merge(scratchWords[HIGH] as number, scratchWords[LOW] as number);
    return hlcOfWords(this.high, this.low);
  }

  /** As `receive`, of two signed words, with the new value left in `high` and `low`. */
  merge(high: number, low: number): void {
    this.readWall();
    const messageLow = low & PHYSICAL_LOW;
    if (hlcWordsAbove(high, messageLow, this.wallHigh, this.wallLow)) this.checkAhead(high, messageLow);
    if (hlcWordsAbove(high, low, this.high, this.low)) this.set(high, low);
    this.step();
  }

  /** Makes later values larger than one of another thread of this process, which has checked its lead already. */
  catchUp(value: Epoch): void {
    scratch[0] = value;
    const [high, low] = [scratchWords[HIGH] as number, scratchWords[LOW] as number];
    if (hlcWordsAbove(high, low, this.high, this.low)) this.set(high, low);
  }

  /** The wall clock that this one follows, in ms since 1970. */
  nowWallMs(): number {
    return this.nowMs();
  }

  /**
   * Until `release`, the wall clock stands still for this clock, and its values rise all the same: for a burst of messages,
   * of which each would read it twice. Returns the wall clock, in ms since 1970.
   */
  hold(): number {
    this.isHeld = false;
    this.readWall();
    this.isHeld = true;
    return this.wallMs;
  }

  release(): void {
    this.isHeld = false;
  }

  private checkAhead(high: number, low: number): void {
    const ahead = hlcOfWords(high, low) - hlcOfWords(this.wallHigh, this.wallLow);
    if (ahead > this.epsilon) throw new DaosError('HLC_SYNC', `a peer's clock is ${hlcToMs(ahead)} ms ahead of this host`);
    if (ahead <= this.lead) return;
    this.lead = ahead;
    this.onLead?.(hlcToMs(ahead) + 1);
  }

  /** Goes to the wall clock if that is ahead, and counts otherwise. */
  private step(): void {
    if (hlcWordsAbove(this.wallHigh, this.wallLow, this.high, this.low & PHYSICAL_LOW)) this.set(this.wallHigh, this.wallLow);
    else this.count();
  }

  private set(high: number, low: number): void {
    this.high = high;
    this.low = low;
  }

  private count(): void {
    this.low = (this.low + 1) | 0;
    if (this.low === 0) this.high = (this.high + 1) | 0;
  }

  private readWall(): void {
    if (this.isHeld) return;
    const ms = this.nowMs();
    if (ms === this.wallMs) return;
    this.wallMs = ms;
    scratch[0] = unixMsToHlc(ms);
    this.wallHigh = scratchWords[HIGH] as number;
    this.wallLow = scratchWords[LOW] as number;
  }
}

/** HLC value (logical part 0) of a wall-clock time; 0 before 2021. */
export function unixMsToHlc(ms: number): Epoch {
  const since = Math.floor((ms - START_UNIX_MS) * 1000);
  return since <= 0 ? 0n : (BigInt(since) * (TICKS_PER_MS / 1000n)) & PHYSICAL_MASK;
}

/** HLC value of a Unix time in nanoseconds; 0 when it lies before 2021 or out of range. */
export function unixNsToHlc(ns: bigint): Epoch {
  if (ns < START_UNIX_NS) return 0n;
  const ticks = (ns - START_UNIX_NS) * 16n;
  return ticks >> 64n === 0n ? ticks : 0n;
}

/** Unix time in nanoseconds of an HLC value. */
export function hlcToUnixNs(hlc: Epoch): bigint {
  return hlc / 16n + START_UNIX_NS;
}

/** HLC ticks in a span of nanoseconds, modulo 2^64. */
export function nsToHlc(ns: bigint): Epoch {
  return BigInt.asUintN(64, ns * 16n);
}

/** HLC value of a Unix time in seconds and nanoseconds, modulo 2^64: times before 2021 wrap around. */
export function timespecToHlc(seconds: bigint, nanoseconds: bigint): Epoch {
  return nsToHlc(seconds * 1_000_000_000n + nanoseconds - START_UNIX_NS);
}

/** Nanoseconds in a span of HLC ticks. */
export function hlcToNs(hlc: Epoch): bigint {
  return hlc / 16n;
}

/** Milliseconds in a span of HLC ticks. */
export function hlcToMs(hlc: Epoch): number {
  return Number(hlc / TICKS_PER_MS);
}

/** A clock offset bound as it takes effect when it is set: rounded up to whole physical units. */
export function hlcEpsilonRound(epsilon: bigint): bigint {
  return (epsilon + LOGICAL_MASK) & PHYSICAL_MASK;
}

/** Upper bound of the values that a correct clock can have handed out by `hlc`, modulo 2^64. */
export function hlcEpsilonBound(hlc: Epoch, epsilon: bigint = HLC_EPSILON_DEFAULT): Epoch {
  return BigInt.asUintN(64, (hlc + epsilon) | LOGICAL_MASK);
}
