/** Below this a second send costs more than it hides. */
const CROWD_MIN = 16;
/** So many frames in a row found the same number of calls under way: calls come one at a time, perhaps beside a long poll. */
const ALONE_AFTER = 8;
/** A larger crowd counts at once, a smaller one after some hundreds of frames. */
const FORGET = 1 / 256;

/**
 * How many calls a connection carries at a time. Their frames leave in halves: in one piece they would pass client, leader and followers one
 * after the other, and each would be idle most of the time. Smaller parts cost more flushes of the log than they save.
 */
export class Crowd {
  private size = 0;
  private loneFrames = 0;
  private lastUnderWay = 1;

  /** No second frame is worth waiting for. */
  get isAlone(): boolean {
    return this.loneFrames === ALONE_AFTER;
  }

  /** Asked for each frame that is written: whether those that are `unsent` shall leave now. */
  isHalf(unsent: number, underWay: number): boolean {
    this.loneFrames = underWay === this.lastUnderWay ? Math.min(this.loneFrames + 1, ALONE_AFTER) : 0;
    this.lastUnderWay = underWay;
    this.size = Math.max(underWay, this.size + (underWay - this.size) * FORGET);
    return unsent * 2 >= this.size && Math.ceil(this.size) >= CROWD_MIN;
  }
}
