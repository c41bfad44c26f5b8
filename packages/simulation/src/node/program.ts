import { createRequire } from 'node:module';
import { compileFunction } from 'node:vm';

import { AssertionError, assert } from '@daos/gurt';

import { globalsOf } from './globals.js';
import type { SimThread } from './thread.js';

const requireReal = createRequire(import.meta.url);
/** Deterministic, so a program gets the real ones. */
const PURE_MODULES = new Set([
  ...['buffer', 'diagnostics_channel', 'events', 'path', 'path/posix', 'readline', 'stream', 'stream/web'],
  ...['string_decoder', 'url', 'util', 'util/types', 'zlib'],
]);

type Exports = Record<string, unknown>;

/**
 * Production code as one CommonJS bundle, whose globals and Node.js modules act on the simulated thread that is running. It exports a
 * function for each entry, which evaluates that module.
 *
 * All threads share one instance of the code, because V8 would compile an instance per thread again and again. So module state that
 * threads must not share has to be wrapped: `perThread(() => new Map())` stands for the running thread's own map.
 *
 * Invariant: an event, with the microtasks that it sets off, runs the code of one thread only.
 */
export class SimProgram {
  /** For the bundler: the sources of nondeterminism that are properties of objects which are not replaced as a whole. */
  static readonly REPLACEMENTS: Readonly<Record<string, string>> = {
    'Math.random': 'simulatedRandom',
    'Buffer.allocUnsafe': 'Buffer.alloc',
    'Buffer.allocUnsafeSlow': 'Buffer.alloc',
  };

  /** As V8 has compiled it. */
  readonly source: string;
  private running: SimThread | undefined;
  private readonly entries: Readonly<Record<string, (() => unknown) | undefined>>;

  constructor(
    bundle: string,
    readonly filename: string,
  ) {
    this.source = `'use strict'; ${bundle}`;
    const module = { exports: {} };
    const scope = {
      ...globalsOf(() => this.current),
      module,
      require: (name: string) => this.require(name),
      perThread: (create: () => Exports) => proxyOf(() => this.current.once(create, create)),
    };
    compileFunction(this.source, Object.keys(scope), { filename })(...Object.values(scope));
    this.entries = module.exports;
  }

  get current(): SimThread {
    assert(this.running, 'production code runs in a simulated thread');
    return this.running;
  }

  /** The present event belongs to this thread. */
  enter(thread: SimThread): void {
    this.running = thread;
  }

  /** An entry, or a module of the platform. Any other name fails, so the program cannot reach the real machine. */
  require<T>(specifier: string): T {
    const name = specifier.replace(/^node:/, '');
    if (PURE_MODULES.has(name)) return requireReal(`node:${name}`) as T;
    const entry = this.entries[name];
    if (entry) return entry() as T;
    if (!this.current.module(name)) throw new AssertionError(`the simulator has no module "${name}"`);
    return facadeOf(() => this.current.module(name) as Exports) as T;
  }
}

function proxyOf(current: () => Exports): Exports {
  const get = (_: unknown, name: string): unknown => {
    const value = current()[name];
    return typeof value === 'function' ? value.bind(current()) : value;
  };
  return new Proxy<Exports>({}, { get });
}

/** Forwards to the exports of the running thread. So does a function that is taken from it, whenever it is called. */
function facadeOf(current: () => Exports): Exports {
  const facade: Exports = {};
  for (const [name, value] of Object.entries(current())) {
    if (typeof value !== 'function') Object.defineProperty(facade, name, { enumerable: true, get: () => current()[name] });
    else {
      facade[name] = function forward(...args: unknown[]): unknown {
        const target = current()[name] as (...args: unknown[]) => unknown;
        return new.target ? Reflect.construct(target, args) : target(...args);
      };
    }
  }
  return facade;
}
