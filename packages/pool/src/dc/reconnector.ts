import { DaosError, Retry, isDaosError, retrying, uuidGenerate, type Uuid } from '@daos/common';
import { Backoff } from '@daos/gurt';

import { TIMEOUT_MS_DEFAULT } from './service_call.js';
import type { DcOptions, DcSystem } from './system.js';

/** Limit of each call of one attempt. Callers with a later deadline start another attempt. */
const ATTEMPT = { timeoutMs: 10_000 };
const BACKOFF = { zeros: 0, firstMs: 50, factor: 2, maxMs: 1000 };

/** A pool or container handle that can be replaced. */
export interface ReplaceableHandle {
  /** For messages, e.g. "pool tank". */
  readonly subject: string;
  current(): Uuid;
  /** Asks the service about the current handle; DER_NO_HDL when it is closed. */
  probe(options: DcOptions): Promise<unknown>;
  /** Opens `handle` and makes it the current one. Idempotent. */
  open(handle: Uuid, options: DcOptions): Promise<void>;
}

/**
 * Replaces a handle that was closed behind its owner's back.
 *
 * 1. A call fails with DER_NO_HDL and reports the handle that it used. If that one has been replaced since, the call just retries.
 * 2. The service is asked whether the handle is closed: DER_NO_HDL may be about another handle, or come from a target that is stopping.
 * 3. If it is, a new handle is opened.
 *
 * Concurrent callers share one attempt at steps 2 and 3, but each keeps its own deadline and abort signal.
 */
export class Reconnector {
  private attempt: Promise<void> | undefined;
  /** Kept until an open succeeds, so that opens whose replies were lost leave no handles behind. */
  private next = uuidGenerate();
  private isStopped = false;

  constructor(
    private readonly system: DcSystem,
    private readonly handle: ReplaceableHandle,
  ) {}

  /**
   * Resolves when the current handle is open. DER_NO_HDL when it cannot be opened again, DER_TIMEDOUT when the agent or the system stays
   * unavailable until the deadline. DER_RF while a container is unclean, as with a handle that has stayed open.
   */
  async reconnect(stale: Uuid, { timeoutMs = TIMEOUT_MS_DEFAULT, signal }: DcOptions = {}): Promise<void> {
    const { subject } = this.handle;
    try {
      await retrying({ pauses: new Backoff(BACKOFF), timeoutMs, signal, mayPass: isOutage }, async (leftMs) => {
        if (this.isStopped || this.system.cart.isClosed) throw new DaosError('NO_HDL', `${subject} was closed`);
        if (this.handle.current() !== stale) return;
        this.attempt ??= this.replace().finally(() => (this.attempt = undefined));
        await within(this.attempt, leftMs, signal);
      });
    } catch (error) {
      throw signal?.aborted ? new DaosError('CANCELED', `reconnecting to ${subject} was cancelled`) : explained(error, subject);
    }
  }

  /** Runs a call to the service, and again whenever it fails because its handle was closed. */
  async call<T>(send: (handle: Uuid, options: DcOptions) => Promise<T>, options: DcOptions): Promise<T> {
    const deadline = performance.now() + (options.timeoutMs ?? TIMEOUT_MS_DEFAULT);
    const remaining = (): DcOptions => ({ signal: options.signal, timeoutMs: Math.max(1, deadline - performance.now()) });
    for (;;) {
      const handle = this.handle.current();
      try {
        return await send(handle, remaining());
      } catch (error) {
        // DER_NONEXIST may be about the pool or container itself; the probe finds out
        if (this.isStopped || !isDaosError(error, 'NO_HDL', 'NONEXIST')) throw error;
        await this.reconnect(handle, remaining());
        if (this.handle.current() === handle || performance.now() >= deadline) throw error;
      }
    }
  }

  /** The owner closes the handle. Once this resolves, the handle does not change any more. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.attempt?.catch(() => undefined);
  }

  private async replace(): Promise<void> {
    try {
      await this.handle.probe(ATTEMPT);
    } catch (error) {
      if (!isDaosError(error, 'NO_HDL')) throw error;
      await this.handle.open(this.next, ATTEMPT);
      this.next = uuidGenerate();
    }
  }
}

/** The agent or the system is stopping, down or starting. */
function isOutage(error: unknown): boolean {
  return Retry.isUnreachable(error) || isDaosError(error, 'AGENT_COMM', 'SHUTDOWN', 'NOTLEADER', 'NOTREPLICA', 'AGAIN', 'UNINIT');
}

function explained(error: unknown, subject: string): unknown {
  if (!(error instanceof DaosError) || error.der === 'NO_HDL' || error.der === 'RF') return error;
  if (isOutage(error)) return new DaosError('TIMEDOUT', `cannot reconnect to ${subject}: ${error.detail}`, { cause: error });
  return new DaosError('NO_HDL', `the handle of ${subject} was closed and cannot be reopened: ${error.detail}; ${remedy(error)}`, {
    cause: error,
  });
}

function remedy({ der }: DaosError): string {
  if (der === 'NONEXIST' || der === 'CONT_DESTROYING') return 'it was destroyed, so close or unmount it';
  if (der === 'NO_PERM') return 'ask its owner to restore your access, then retry';
  return 'retry when that is resolved, or close or unmount it';
}

/** Waits for shared work, which continues when this caller gives up. */
function within(work: Promise<void>, ms: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => {
      release();
      reject(new DaosError('TIMEDOUT', 'the agent or the system did not respond in time'));
    };
    const release = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', giveUp);
    };
    const timer = setTimeout(giveUp, Math.min(ms, ATTEMPT.timeoutMs));
    signal?.addEventListener('abort', giveUp);
    void work.then(resolve, reject).finally(release);
    if (signal?.aborted) giveUp();
  });
}
