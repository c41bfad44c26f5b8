'use strict';
// All processes of a test run load this first (`--require` in NODE_OPTIONS). They live for seconds, and would spend much of that on getting
// ready to live longer.
const fs = require('node:fs');
const modules = require('node:module');
const { clearInterval, setInterval } = require('node:timers');
const { URL } = require('node:url');
const { setFlagsFromString } = require('node:v8');
const threads = require('node:worker_threads');

/**
 * The budget is the bytecode that a function runs before V8 looks whether to optimize it: that took up to a fifth of the processor time. Threads
 * that help to collect garbage take more than they save where both processors are busy anyway.
 */
const FLAGS = {
  usual: `--interrupt-budget=${66 * 1024} --parallel-scavenge`,
  tests: '--interrupt-budget=1000000 --no-parallel-scavenge',
};
/**
 * Node's own modules, bundled programs and threads bring compiled code, which V8 takes only while it has its usual flags. A program has
 * loaded that when it has had the processor for so long, a thread when it says something.
 */
const LOADED_US = 400_000;
const LOOK_MS = 250;

// Node.js 20 reads each module by four trips to other threads, which is a fifth of the time that loading takes.
const { readFile } = fs.promises;
const isModule = (path) => path instanceof URL && /\.m?js$/.test(path.pathname);
fs.promises.readFile = async (path, options) => (isModule(path) && !options ? fs.readFileSync(path) : readFile(path, options));

if (threads.isMainThread) {
  const starting = new WeakSet();
  let loading = 1;
  const count = (by) => {
    loading += by;
    setFlagsFromString(loading > 0 ? FLAGS.usual : FLAGS.tests);
  };
  const looking = setInterval(() => {
    if (process.cpuUsage().user < LOADED_US) return;
    clearInterval(looking);
    count(-1);
  }, LOOK_MS).unref();

  // Engines that are started from the sources get their threads from bundles: see `thread_bundle.cjs`.
  threads.Worker = class Worker extends threads.Worker {
    constructor(script, options) {
      const bundled = require('./thread_bundle.cjs').bundled(script, options);
      count(1);
      super(...bundled);
      starting.add(this);
    }

    // not by a listener, which would keep the process running
    emit(event, ...args) {
      if ((event === 'message' || event === 'exit') && starting.delete(this)) count(-1);
      return super.emit(event, ...args);
    }
  };
  modules.syncBuiltinESMExports();

  const { runMain } = modules;
  modules.runMain = (script = process.argv[1]) => runMain(require('./test_programs.cjs').programOf(script));
}
