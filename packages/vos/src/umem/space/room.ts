import { setMaxListeners } from 'node:events';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError, diskError, isDaosError, isNoRoom } from '@daos/common';
import { getLogger } from '@daos/gurt';

/** So often it is looked whether there is room again. */
const RETRY_MS = 500;
/** What failed in company is tried again so often: each time the company is another. */
const COMPANY_TRIES = 16;

/** Blocks behind the end of the index. */
export interface RoomReserve {
  /** Resolves with an error when there is no room for it. */
  renew(): Promise<Error | undefined>;
}

export interface RoomHooks {
  /** A write that has to be made finds no room: nothing is acknowledged until it has. */
  onStuck(error: DaosError): void;
  /** All such writes have been made. */
  onFree(): void;
}

/**
 * What an index knows of the room on its disk. Three things keep a full disk from stopping it: log files that have their blocks, a
 * reserve behind the end of the index, and patience. While the reserve is not whole, updates are refused (`shortage`), and what frees
 * space uses it. What was begun and finds no room is tried until it does.
 */
export class Room {
  private lack: DaosError | undefined;
  private stuck = 0;
  private timer: NodeJS.Timeout | undefined;
  private renewing: Promise<void> | undefined;
  private readonly closed = new AbortController();
  private hooks: RoomHooks = { onStuck: () => undefined, onFree: () => undefined };

  constructor(
    private readonly path: string,
    private readonly reserve: RoomReserve | undefined,
  ) {
    // as many as there are writes that find no room
    setMaxListeners(0, this.closed.signal);
  }

  listen(hooks: RoomHooks): void {
    this.hooks = hooks;
  }

  /** DER_NOSPACE while updates are refused. */
  get shortage(): DaosError | undefined {
    return this.lack;
  }

  /** Something that was begun waits for room. */
  get isStuck(): boolean {
    return this.stuck > 0;
  }

  /** From now on nothing is waited for. */
  close(): void {
    this.closed.abort();
    clearTimeout(this.timer);
  }

  /** Makes a write that others depend on, and retries it while the disk is full. Throws any other error, and DER_NOSPACE when closed. */
  async retryWhileFull(write: () => Promise<void>): Promise<void> {
    try {
      return await write();
    } catch (error) {
      if (!isRetried(error) || this.isClosed) throw error;
      this.stuck++;
      this.lacks(error);
      this.hooks.onStuck(error);
    }
    try {
      await this.tryAgain(write);
    } finally {
      if (--this.stuck === 0) this.hooks.onFree();
    }
  }

  private async tryAgain(write: () => Promise<void>): Promise<void> {
    for (;;) {
      await this.pause();
      try {
        return await write();
      } catch (error) {
        if (!isRetried(error) || this.isClosed) throw error;
      }
    }
  }

  /** Something found no room: updates are refused until the reserve is whole. */
  lacks(error: Error): void {
    if (this.isClosed) return;
    if (!this.lack) {
      this.lack = new DaosError('NOSPACE', `the index ${this.path} is rejecting updates: ${this.detailOf(error)}`, { cause: error });
      getLogger('vos').error(this.lack.message);
    }
    this.timer ??= setTimeout(() => {
      this.timer = undefined;
      void this.renew();
    }, RETRY_MS).unref();
  }

  /** Brings the reserve up to its size; when there is room for it, updates are welcome again. */
  renew(): Promise<void> {
    return (this.renewing ??= this.look().finally(() => (this.renewing = undefined)));
  }

  /** Resolves when no renewal is allocating blocks. */
  async settled(): Promise<void> {
    await this.renewing;
  }

  /** Resolves after a while, or when this is closed. */
  async pause(): Promise<void> {
    await sleep(RETRY_MS, undefined, { signal: this.closed.signal }).catch(() => undefined);
  }

  /** The reserve has the system's own words, which do not say what to do. */
  private detailOf(error: Error): string {
    if (error instanceof DaosError) return error.detail;
    return isNoRoom(error) ? diskError(error, dirname(this.path)).detail : error.message;
  }

  private get isClosed(): boolean {
    return this.closed.signal.aborted;
  }

  private async look(): Promise<void> {
    let missing: Error | undefined;
    try {
      missing = await this.reserve?.renew();
    } catch (error) {
      if (!this.isClosed) getLogger('vos').warn(`cannot renew the space reserve of index ${this.path}: ${String(error)}`);
    }
    if (this.isClosed) return;
    if (missing ?? this.isStuck) this.lacks(missing ?? new Error('no free space'));
    else if (this.lack) {
      this.lack = undefined;
      getLogger('vos').info(`the index ${this.path} has free space again`);
    }
  }
}

/** Makes a write or flush of the data file. Those that travel together fail together, also when only another one found the disk full. */
async function inAnyCompany(travel: () => Promise<void>): Promise<void> {
  for (let triesLeft = COMPANY_TRIES; ; triesLeft--) {
    try {
      return await travel();
    } catch (error) {
      if (triesLeft === 0 || !isRetried(error)) throw error;
    }
  }
}

/** Makes a write or flush of the data file. Retries it at once, and then waits for free space, if `room` keeps track of that. */
export async function withDataRetries(write: () => Promise<void>, room: Partial<Pick<Room, 'retryWhileFull'>>): Promise<void> {
  const attempt = (): Promise<void> => inAnyCompany(write);
  await (room.retryWhileFull ? room.retryWhileFull(attempt) : attempt());
}

/** A flush that fails may have dropped what others wrote: that is final. */
function isRetried(error: unknown): error is DaosError {
  return isDaosError(error, 'NOSPACE') && (error.cause as { readonly syscall?: string } | undefined)?.syscall !== 'fdatasync';
}
