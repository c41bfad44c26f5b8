// Runs a test file for jest in this process. Modules are loaded as in any program, and once for all files: a context of its own for each
// file, as jest has it, takes more processor time than most tests.
import { createRequire } from 'node:module';
import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';
import { pathToFileURL } from 'node:url';

import { RunningTest } from './test_watch.mjs';
import { timeOf } from './test_times.mjs';

const jest = createRequire(createRequire(import.meta.url).resolve('jest'));
const circus = createRequire(jest.resolve('jest-circus'));
/** Connects jest-circus with jest, which loads it by this path as well. */
const ADAPTER = join(dirname(jest.resolve('jest-circus')), 'jestAdapterInit.js');
/** What it keeps in the global object for the file that runs. */
const ADAPTER_STATE = ['EVENT_HANDLERS', 'JEST_STATE_SYMBOL'];

/** Frames of an error that a test shows, without those of the runner. */
const STACK_FRAMES = 30;
const RUNNER = /\/scripts\/lib\/(jest_runner|test_file)\.mjs$/;

const LIMIT_LOOK_MS = 1000;

const nothing = () => undefined;
const asyncHooks = jest('node:async_hooks');

Error.stackTraceLimit = STACK_FRAMES;
showSources();

/** Resolves to what jest wants to know of a file. */
export async function runFile(testPath, config, globalConfig) {
  const running = new RunningTest(testPath);
  const noteTime = timeOf(testPath);
  const variables = { ...process.env };
  const start = Date.now();
  try {
    const adapter = freshAdapter(running);
    await adapter.initialize({
      config,
      globalConfig,
      testPath,
      environment: { global: globalThis, handleTestEvent: (event, state) => follow(event, state, running) },
      runtime: { enterTestCode: nothing, leaveTestCode: nothing },
      localRequire: circus,
      parentProcess: process,
      setGlobalsForRuntime: nothing,
    });
    await prepareSeeds(testPath);
    await import(pathToFileURL(testPath).href);
    const result = await adapter.runAndTransformResultsToJestFormat({ config, globalConfig, testPath });
    await cleanUp(running, globalConfig.testTimeout);
    const end = Date.now();
    const runtime = end - start;
    result.perfStats = { ...result.perfStats, start, end, runtime, slow: runtime / 1000 > config.slowTestThreshold };
    result.skipped = result.testResults.length === result.numPendingTests;
    return result;
  } finally {
    restore(variables);
    noteTime();
    running.end();
  }
}

/** One that knows no tests yet. */
function freshAdapter(running) {
  for (const key of Object.getOwnPropertySymbols(globalThis)) {
    if (ADAPTER_STATE.includes(key.description)) Reflect.deleteProperty(globalThis, key);
  }
  Reflect.deleteProperty(circus.cache, ADAPTER);
  const { AsyncLocalStorage } = asyncHooks;
  const { setTimeout } = globalThis;
  asyncHooks.AsyncLocalStorage = RunningStorage;
  // it keeps the function that it finds
  globalThis.setTimeout = (end, ms) => (ms > LIMIT_LOOK_MS ? limitTimer(running, end, ms) : setTimeout(end, ms));
  try {
    return circus(ADAPTER);
  } finally {
    asyncHooks.AsyncLocalStorage = AsyncLocalStorage;
    globalThis.setTimeout = setTimeout;
  }
}

/** Calls `end` when a test has had so much time, apart from what it has waited for a processor. */
function limitTimer(running, end, limitMs) {
  const dueMs = performance.now() + limitMs;
  const timer = setInterval(() => {
    const lateMs = performance.now() - dueMs;
    if (lateMs < 0 || lateMs < running.waitedMs) return;
    clearInterval(timer);
    end();
  }, LIMIT_LOOK_MS);
  return timer;
}

/**
 * Where jest-circus keeps which test runs. Node's own follows everything that a test begins, for which each promise of the process takes
 * several times as long. Tests here run one after the other.
 */
class RunningStorage {
  #value;

  getStore() {
    return this.#value;
  }

  run(value, work) {
    const before = this.#value;
    this.#value = value;
    const done = () => (this.#value = before);
    let result;
    try {
      result = work();
    } finally {
      if (typeof result?.finally !== 'function') done();
    }
    return typeof result?.finally === 'function' ? result.finally(done) : result;
  }
}

function follow({ name, hook, test }, { testTimeout }, running) {
  const limited = name === 'hook_start' ? hook : name === 'test_fn_start' ? test : undefined;
  if (!limited) return;
  // the limit is for what hangs: how fast the rest is depends on what else the machine does
  limited.timeout = Math.max(limited.timeout ?? 0, testTimeout);
  running.begin(hook ? hook.type : `"${test.name}"`, limited.timeout);
}

/** What modules asked for by `afterTestFile` of `@daos/gurt/testing`. */
async function cleanUp(running, limitMs) {
  const cleanUps = globalThis[Symbol.for('daos.afterTestFile')] ?? [];
  running.begin('cleaning up', limitMs);
  for (const each of cleanUps) await each();
}

async function prepareSeeds(testPath) {
  // by this name `runSeeds` finds the seeds that failed once
  process.env.DAOS_TEST_SUITE = relative(join(process.cwd(), 'dist', 'test'), testPath).replace(/\.test\.js$/, '');
  // Properties that name no seed have the same one every time. Loading fast-check takes a while: only where it is used.
  if (!readFileSync(testPath, 'utf8').includes('fast-check')) return;
  const { default: fc } = await import('fast-check');
  fc.configureGlobal({ ...fc.readConfigureGlobal(), seed: Number(process.env.DAOS_SEED || 1) });
}

/** Variables that a test file has set are its own. */
function restore(variables) {
  for (const name of Object.keys(process.env)) if (!(name in variables)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, variables);
}

/** Stacks name the TypeScript sources, and leave the runner out. */
function showSources() {
  const { SourceMapSupport } = jest('@jest/source-map');
  new SourceMapSupport().install();
  const mapped = Error.prepareStackTrace;
  Error.prepareStackTrace = (error, frames) =>
    mapped(
      error,
      frames.filter((frame) => !RUNNER.test(frame.getFileName() ?? '')),
    );
}
