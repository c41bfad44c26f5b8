// @ts-check
import { relative } from 'node:path';
import { runInContext } from 'node:vm';

import { TestEnvironment } from 'jest-environment-node';

import { recordCpuTime, secondsUsed } from './cpu_time.mjs';

/** Built-ins that the data path uses. Those that fake timers replace (`Date`, `performance`) must stay properties of the global object. */
const BUILT_INS = `Array, ArrayBuffer, BigInt, BigInt64Array, BigUint64Array, Buffer, DataView, Float64Array, Int32Array, JSON, Map, Math,
  Number, Object, Promise, Set, String, Symbol, Uint8Array, Uint16Array, Uint32Array`;

/** Where `until` of `@daos/gurt/testing` keeps the errors of its waits in progress. */
const PENDING_WAITS = Symbol.for('daos.pendingWaits');

/**
 * Jest's Node.js environment with fast access to built-ins. In a vm context, each use of a global calls an interceptor that V8 cannot
 * optimize. This does for ES modules what the option `sandboxInjectedGlobals` does for CommonJS.
 */
export default class Environment extends TestEnvironment {
  #start = secondsUsed();
  #path;

  /** @param {ConstructorParameters<typeof TestEnvironment>} parameters */
  constructor(...parameters) {
    super(...parameters);
    const [{ projectConfig }, { testPath }] = parameters;
    this.#path = relative(projectConfig.rootDir, testPath);
  }

  /** @override */
  async setup() {
    await super.setup();
    if (this.context) runInContext(`const { ${BUILT_INS} } = globalThis;`, this.context);
  }

  /**
   * Adds the conditions that a test or hook was waiting for to its timeout, and ends those waits.
   * @param {import('@jest/types').Circus.Event} event
   * @param {import('@jest/types').Circus.State} state
   * @returns {void}
   */
  handleTestEvent(event, state) {
    if (event.name !== 'test_fn_failure' && event.name !== 'hook_failure') return;
    if (typeof event.error !== 'string' || !event.error.startsWith('Exceeded timeout')) return;
    const pending = /** @type {Set<Error> | undefined} */ (Reflect.get(this.global, PENDING_WAITS));
    (event.test?.errors ?? state.unhandledErrors).push(...(pending ?? []));
    pending?.clear();
  }

  /** @override */
  async teardown() {
    await super.teardown();
    recordCpuTime(this.#path, this.#start);
  }
}
