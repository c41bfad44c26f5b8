import { Worker, type MessagePort } from 'node:worker_threads';

import { DaosError, type Hlc } from '@daos/common';
import { getLogger } from '@daos/gurt';

import { plainError, rebuildError, type PlainError } from './plain_error.js';
import { ThreadLink } from './thread_link.js';

const log = getLogger('server');

/** What a thread is started with. */
export interface ThreadStart {
  /** Of the thread itself, as tools show it. */
  readonly name: string;
  /** In messages: `target 0`. */
  readonly subject: string;
  readonly script: URL;
  /** A structured clone reaches the script as `workerData`. */
  readonly data: unknown;
  /** Ports in `data`: they go over to the thread. */
  readonly ports?: readonly MessagePort[];
}

/** First message of a thread: no error when it is ready, else why it is not. */
export interface ThreadStarted {
  readonly kind: 'started';
  readonly error: PlainError | undefined;
}

/** A thread of the engine as the system xstream sees it. */
export class EngineThread {
  readonly link: ThreadLink;
  private stopping = false;

  private constructor(
    private readonly subject: string,
    private readonly worker: Worker,
    link: ThreadLink,
  ) {
    this.link = link;
  }

  /**
   * Starts a thread and waits until it is ready; throws what kept it from that. `serve` runs operations that it asks
   * for, `onDeath` is called when it ends by itself afterwards.
   */
  static async start(
    { name, subject, script, data, ports = [] }: ThreadStart,
    hlc: Hlc,
    serve: (to: number, name: string, args: unknown) => Promise<unknown>,
    onDeath: (error: Error) => void,
  ): Promise<EngineThread> {
    const worker = new Worker(script, { workerData: data, name, transferList: [...ports] });
    const thread = new EngineThread(subject, worker, new ThreadLink(worker, serve, hlc));
    await thread.started();
    worker.on('exit', (code) => thread.onExit(code, onDeath));
    return thread;
  }

  async terminate(): Promise<void> {
    this.stopping = true;
    this.link.close(new DaosError('SHUTDOWN', `${this.subject} is stopped`));
    await this.worker.terminate();
  }

  private started(): Promise<void> {
    const { worker, subject } = this;
    return new Promise((resolve, reject) => {
      worker.on('message', (message: ThreadStarted) => {
        if (message.kind !== 'started') return;
        if (message.error) reject(rebuildError(message.error));
        else resolve();
      });
      worker.on('error', (error: unknown) => {
        const plain = plainError(error);
        log.crit(`${subject} failed: ${plain.stack ?? plain.message}`);
        reject(rebuildError(plain));
      });
      worker.once('exit', (code) => reject(new Error(`the thread of ${subject} exited with code ${code}`)));
    });
  }

  private onExit(code: number, onDeath: (error: Error) => void): void {
    this.link.close(new DaosError('SHUTDOWN', `the thread of ${this.subject} has exited`));
    if (!this.stopping) onDeath(new Error(`the thread of ${this.subject} exited with code ${code}`));
  }
}
