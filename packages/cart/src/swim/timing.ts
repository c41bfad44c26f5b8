import type { SwimParameters } from './parameters.js';

/** With more glitches than this the time-outs double. */
const GLITCHES_MAX = 10;
/** After so many good messages the ping time-out follows what was measured. */
const GOOD_MESSAGES = 1000;
/** Smaller changes of the ping time-out are not made. */
const PING_TIMEOUT_STEP_MS = 32;
/** Time-outs double this often at most: a network that is still too slow then is down. */
const DOUBLINGS_MAX = 4;

/** The parameters as they are now: a bad network stretches them, and a good one shrinks them again. */
export class SwimTiming {
  periodMs: number;
  suspectTimeoutMs: number;
  pingTimeoutMs: number;
  private newGlitches = 0;
  private glitches = 0;
  private goodMessages = 0;
  private doublings = 0;

  constructor(private readonly configured: SwimParameters) {
    this.periodMs = configured.periodMs;
    this.suspectTimeoutMs = configured.suspectTimeoutMs;
    this.pingTimeoutMs = configured.pingTimeoutMs;
  }

  /** A one-way delay, or a stay of this process, above this is a glitch. */
  get glitchMs(): number {
    return (this.pingTimeoutMs * 2) / 3;
  }

  /** Silence of all others for longer than this is an outage of this member, not of them. */
  get outageMs(): number {
    return (this.suspectTimeoutMs * 2) / 3;
  }

  /** How long a ping to a member may take, given the one-way delay that was measured. */
  pingDelay(delayMs: number): number {
    const roundTripMs = 2 * delayMs;
    return roundTripMs >= this.pingTimeoutMs && roundTripMs <= 3 * this.pingTimeoutMs ? roundTripMs : this.pingTimeoutMs;
  }

  /** Glitches since this was asked last. */
  takeGlitches(): number {
    const glitches = this.newGlitches;
    this.newGlitches = 0;
    return glitches;
  }

  glitch(): void {
    this.newGlitches++;
    if (++this.glitches <= GLITCHES_MAX) return;
    this.glitches = 0;
    if (this.doublings >= DOUBLINGS_MAX) return;
    this.doublings++;
    this.periodMs *= 2;
    this.suspectTimeoutMs *= 2;
    this.pingTimeoutMs *= 2;
  }

  /** A message came in time. True when it is time to `follow` the delays. */
  good(): boolean {
    if (++this.goodMessages < GOOD_MESSAGES) return false;
    this.goodMessages = 0;
    if (this.glitches === 0 && this.doublings > 0) {
      this.doublings--;
      this.periodMs /= 2;
      this.suspectTimeoutMs /= 2;
      this.pingTimeoutMs = Math.max(this.configured.pingTimeoutMs, this.pingTimeoutMs / 2);
    }
    this.glitches = 0;
    return true;
  }

  /** Takes over the mean one-way delay of all members. */
  follow(averageDelayMs: number): void {
    const wanted = Math.max(this.configured.pingTimeoutMs, Math.min(2 * averageDelayMs, this.suspectTimeoutMs / 3));
    if (Math.abs(wanted - this.pingTimeoutMs) >= PING_TIMEOUT_STEP_MS) this.pingTimeoutMs = wanted;
  }
}
