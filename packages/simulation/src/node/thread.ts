import { createCipheriv, createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { constants } from 'node:os';
import { TLSSocket } from 'node:tls';

import { assert, type Random } from '@daos/gurt';

import { addonFileCalls, fsModule, fsPromisesModule } from './fs_modules.js';
import { performanceOf } from './globals.js';
import type { SimHost } from './host.js';
import { lmdbModule } from './lmdb.js';
import { SimTimers } from './timers.js';

const MEMORY_BYTES = 2 ** 33;

/** One end of the channel between two threads. */
class Port extends EventEmitter {
  other: Port | undefined;

  constructor(private readonly timers: SimTimers) {
    super();
  }

  postMessage(message: unknown): void {
    const { other } = this;
    const copy = structuredClone(message);
    other?.timers.enqueue(() => other.emit('message', copy));
  }
}

/** A thread of a simulated process: its event loop, and Node.js's modules for the host that it runs on. */
export class SimThread {
  readonly timers: SimTimers;
  readonly timeOriginMs: number;
  private readonly parentPort: Port | null;
  private readonly values = new Map<unknown, unknown>();

  constructor(
    readonly host: SimHost,
    parent?: Port,
    private readonly workerData?: unknown,
  ) {
    const { clock } = host.process;
    this.timeOriginMs = Math.round(clock.wallMs() - clock.monotonicMs());
    this.timers = new SimTimers(host.process, this.enter);
    this.parentPort = parent ? Object.assign(new Port(this.timers), { other: parent }) : null;
    if (parent && this.parentPort) parent.other = this.parentPort;
  }

  readonly enter = (): void => this.host.options.program.enter(this);

  /** The only way for a scenario to call production code: `work` starts in an event of this thread. It never settles if the process ends. */
  async run<T>(work: () => T | Promise<T>): Promise<T> {
    await this.timers.promises.setImmediate();
    return work();
  }

  async sleep(ms: number): Promise<void> {
    await this.timers.promises.setTimeout(ms);
  }

  /** An entry of the program. Call it in this thread. */
  require<T>(name: string): T {
    return this.host.options.program.require(name);
  }

  /** This thread's value for a key. */
  once<T>(key: unknown, create: () => T): T {
    return (this.values.get(key) ?? this.values.set(key, create()).get(key)) as T;
  }

  /** This thread's instance of a module of the platform, if there is one of that name. */
  module(name: string): unknown {
    return this.once(name, () => this.host.options.module(name, this) ?? this.platformModule(name));
  }

  /** The file operations of `@daos/native`'s addon, on the simulated disk. */
  addonFileCalls(): object {
    return addonFileCalls(this.host.files);
  }

  private platformModule(name: string): object | undefined {
    const { host } = this;
    switch (name) {
      case 'child_process':
        return { execFile: () => assert(false, 'child processes are not simulated') };
      case 'crypto':
        return cryptoModule(host.process.random);
      case 'fs':
        return fsModule(host.files, host.options.print);
      case 'fs/promises':
        return fsPromisesModule(host.files);
      case 'lmdb':
        return lmdbModule(host.files);
      case 'module':
        return { createRequire: () => (specifier: string) => this.require(specifier) };
      case 'net':
        return host.tcp.module(this.enter);
      case 'os':
        return osModule(host);
      case 'perf_hooks':
        return { performance: performanceOf(() => this) };
      case 'timers/promises':
        return this.timers.promises;
      case 'tls':
        return { TLSSocket };
      case 'worker_threads':
        return { isMainThread: !this.parentPort, parentPort: this.parentPort, workerData: this.workerData, Worker: workerClass(this) };
      default:
        return undefined;
    }
  }
}

/** A worker runs the entry that is named like the URL of its script. */
function workerClass({ host, timers }: SimThread): unknown {
  return class extends Port {
    private readonly thread: SimThread;

    constructor(script: URL, { workerData }: { readonly workerData?: unknown }) {
      super(timers);
      const thread = new SimThread(host, this, structuredClone(workerData));
      thread.timers.enqueue(() => thread.require(script.href));
      this.thread = thread;
    }

    terminate(): Promise<number> {
      this.thread.timers.end();
      timers.enqueue(() => this.emit('exit', 1));
      return Promise.resolve(1);
    }
  };
}

function cryptoModule(random: Random): object {
  return {
    ...{ createCipheriv, createHash, createHmac, timingSafeEqual },
    randomBytes: (length: number) => random.bytes(length),
    randomFillSync: (into: NodeJS.ArrayBufferView) => {
      new Uint8Array(into.buffer, into.byteOffset, into.byteLength).set(random.bytes(into.byteLength));
      return into;
    },
    randomInt: (first: number, end?: number) => {
      const [from, to] = end === undefined ? [0, first] : [first, end];
      return from + Math.floor(random.next() * (to - from));
    },
  };
}

function osModule({ process }: SimHost): object {
  return {
    constants,
    hostname: () => process.name,
    uptime: () => process.clock.monotonicMs() / 1000,
    networkInterfaces: () => ({}),
    availableParallelism: () => 1,
    totalmem: () => MEMORY_BYTES,
    tmpdir: () => '/tmp',
  };
}
