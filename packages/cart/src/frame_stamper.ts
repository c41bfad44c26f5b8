import { hlcOfWords, hlcWordsAbove } from '@daos/common';
import { getLogger, RateLimit } from '@daos/gurt';

import { moduleOf } from './call/handler_table.js';
import type { PrimaryGroup } from './group/primary_group.js';
import type { CartOptions } from './options.js';
import { SWIM_MODULE } from './swim/rpc.js';
import { NO_RANK, type FrameHeader } from './wire/frame.js';

const log = getLogger('crt');
const CLOCK_COMPLAINT_INTERVAL_MS = 3_600_000;

/** Puts sender and time on the frames of a context, and keeps its clock in step with the frames that come. */
export class FrameStamper {
  /** A client's view of the servers' clock: the latest HLC that came, in words. */
  private serverHlcHigh = 0;
  private serverHlcLow = 0;
  private readonly clockComplaints = new RateLimit(CLOCK_COMPLAINT_INTERVAL_MS);

  constructor(
    private readonly group: PrimaryGroup,
    private readonly tag: number,
    /** False for a client. */
    private readonly listens: boolean,
    private readonly options: Pick<CartOptions, 'hlc' | 'onClockDrift'>,
  ) {}

  /** The context's own time; without a clock, the latest that came from a server. */
  now(): bigint {
    return this.options.hlc?.get() ?? hlcOfWords(this.serverHlcHigh, this.serverHlcLow);
  }

  /** Who and when: clients forward the servers' clock, so that theirs never moves it. */
  stamp(header: FrameHeader): void {
    header.srcRank = this.group.selfRankOnWire;
    header.srcTag = this.tag;
    header.dstRank = NO_RANK;
    header.dstTag = 0;
    header.groupVersion = this.group.version;
    const { hlc } = this.options;
    if (this.listens && hlc) {
      hlc.advance();
      header.hlcHigh = hlc.high;
      header.hlcLow = hlc.low;
    } else {
      header.hlcHigh = this.serverHlcHigh;
      header.hlcLow = this.serverHlcLow;
    }
  }

  /** A clock that is too far ahead is no reason to take its owner for dead, so SWIM goes on. */
  merge(high: number, low: number, opcode: number): void {
    if (high === 0 && low === 0) return;
    if (!this.listens && hlcWordsAbove(high, low, this.serverHlcHigh, this.serverHlcLow)) {
      this.serverHlcHigh = high;
      this.serverHlcLow = low;
    }
    try {
      this.options.hlc?.merge(high, low);
    } catch (error) {
      this.complainOfClock(error as Error);
      if (moduleOf(opcode) !== SWIM_MODULE) throw error;
    }
  }

  private complainOfClock(error: Error): void {
    this.clockComplaints.run('', () => {
      log.crit(error.message);
      this.options.onClockDrift?.();
    });
  }
}
