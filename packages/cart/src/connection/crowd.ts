/** Below this a second send costs more than it hides. */
const CROWD_MIN = 16;
const ALONE_BELOW = 1.5;
/** A larger crowd counts at once, a smaller one after some hundreds of frames. */
const FORGET = 1 / 256;

/**
 * How many calls a connection carries at a time. Their frames leave in halves: in one piece they would pass client, leader and followers one
 * after the other, and each would be idle most of the time. Smaller parts cost more flushes of the log than they save.
 */
export class Crowd {
  /** A new connection has yet to show that its calls come one at a time. */
  private size = 2;

  /** No second frame is worth waiting for. */
  get isAlone(): boolean {
    return this.size < ALONE_BELOW;
  }

  /** Asked for each frame that is written: whether those that are `unsent` shall leave now. */
  isHalf(unsent: number, underWay: number): boolean {
    this.size = Math.max(underWay, this.size + (underWay - this.size) * FORGET);
    return unsent * 2 >= this.size && Math.ceil(this.size) >= CROWD_MIN;
  }
}
