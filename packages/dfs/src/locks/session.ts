import { randomBytes } from 'node:crypto';

import type { DaosObject } from '@daos/client';
import { Cond, isDaosError } from '@daos/common';
import { getLogger } from '@daos/gurt';

const log = getLogger('dfs');

const AKEY_BEAT = Buffer.from('beat');
const BEAT_MS = 5000;
/** A client that has given no sign of life for so long, by the clock of the one that waits, has lost its locks. */
const SILENCE_MS = 20_000;

interface Seen {
  readonly beat: string;
  readonly since: number;
}

/**
 * This program among all that lock files of a container. It gives signs of life; the clocks of different machines are never compared.
 */
export class LockSession {
  readonly id = randomBytes(12).toString('hex');
  private readonly seen = new Map<string, Seen>();
  private timer: NodeJS.Timeout | undefined;
  private beats = 0n;
  private started: Promise<void> | undefined;

  /** `lost`: others have declared this session dead, and its locks are gone. */
  constructor(
    private readonly object: DaosObject,
    private readonly lost: () => void,
  ) {}

  /** Before the first lock: others look for the session's sign of life. */
  start(): Promise<void> {
    return (this.started ??= this.begin().catch((error: unknown) => {
      // the next lock tries again
      this.started = undefined;
      throw error;
    }));
  }

  /** False when the session was ended, or silent for too long: then nobody minds its locks any more. */
  async isAlive(id: string): Promise<boolean> {
    if (id === this.id) return true;
    const [value] = await this.object.fetch(undefined, dkeyOf(id), [{ akey: AKEY_BEAT, type: 'single' }]);
    if (!value || value.size === 0) return false;
    const beat = Buffer.from(value.data).toString('hex');
    const known = this.seen.get(id);
    if (known?.beat !== beat) {
      this.seen.set(id, { beat, since: performance.now() });
      return true;
    }
    if (performance.now() - known.since < SILENCE_MS) return true;
    this.seen.delete(id);
    log.warn(`a program that held locks (session ${id}) has been silent for ${SILENCE_MS / 1000} s: its locks are free`);
    await this.object.punchDkey(undefined, dkeyOf(id));
    return false;
  }

  async end(): Promise<void> {
    clearInterval(this.timer);
    if (!this.started) return;
    await this.started;
    await this.object.punchDkey(undefined, dkeyOf(this.id));
  }

  private async begin(): Promise<void> {
    await this.beat(Cond.DKEY_INSERT);
    this.timer = setInterval(() => {
      this.beat(Cond.DKEY_UPDATE).catch((error: unknown) => {
        if (!isDaosError(error, 'NONEXIST')) return;
        clearInterval(this.timer);
        log.error('this program was silent for so long that its file locks were given to others');
        this.lost();
      });
    }, BEAT_MS);
    this.timer.unref();
  }

  private beat(flags: number): Promise<void> {
    const value = Buffer.alloc(8);
    value.writeBigUInt64LE(++this.beats);
    return this.object.update(undefined, dkeyOf(this.id), [{ akey: AKEY_BEAT, type: 'single', value }], { flags });
  }
}

function dkeyOf(id: string): Buffer {
  return Buffer.from(`s:${id}`);
}
