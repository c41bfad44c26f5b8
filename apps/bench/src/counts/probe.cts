// Preloaded into every thread of a process under test. A connection to the thread's socket names a counter, which runs until the
// connection's input ends; the reply is its value.
import inspector = require('node:inspector');
import net = require('node:net');
import path = require('node:path');
import v8 = require('node:v8');
import threads = require('node:worker_threads');

/** By function name; a counter of anything else has one entry. */
type Tally = Record<string, number>;

const directory = process.env['DAOS_PROBE_DIR'] ?? '';
const OWN_SCRIPTS = /apps\/bench\/|node:inspector/;
/** What is left of a path tells the bundles apart, most of which have the same name. */
const INSTALLATION = /.*\/(?=(apps|packages|node_modules|release)\/)/;
const SAMPLE_BYTES = 1024;

function countCalls(): () => Tally {
  const session = new inspector.Session();
  session.connect();
  session.post('Profiler.enable');
  session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  session.post('Profiler.takePreciseCoverage');
  return () => {
    const tally: Tally = {};
    // in the session's own thread the callback is synchronous
    session.post('Profiler.takePreciseCoverage', (_, { result }) => {
      for (const { url, functions } of result.filter((script) => !OWN_SCRIPTS.test(script.url))) {
        for (const { functionName, ranges } of functions) {
          const [range] = ranges;
          if (range?.count) tally[`${functionName || '(anonymous)'} ${url.replace(INSTALLATION, '')}:${range.startOffset}`] = range.count;
        }
      }
    });
    session.disconnect();
    return tally;
  };
}

function countPromises(): () => Tally {
  const tally: Tally = {};
  const count = (): void => {
    const trace = { stack: '' };
    Error.captureStackTrace(trace, count);
    const creator = trace.stack.split('\n').find((line) => line.includes('/') && !line.includes('node:internal/promise_hooks')) ?? '';
    const name = creator.trim().replace(/^at |\S*\/|\)$/g, '');
    if (!OWN_SCRIPTS.test(creator)) tally[name] = (tally[name] ?? 0) + 1;
  };
  const stop = v8.promiseHooks.onInit(count) as () => void;
  return () => {
    stop();
    return tally;
  };
}

function countHeapBytes(): () => Tally {
  const profiler = new v8.GCProfiler();
  profiler.start();
  const before = v8.getHeapStatistics().used_heap_size;
  return () => {
    let total = v8.getHeapStatistics().used_heap_size - before;
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      total += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return { total };
  };
}

/** An estimate of the same bytes, by the function that allocates them. Inlined functions count for their caller. */
function sampleAllocations(): () => Tally {
  const session = new inspector.Session();
  session.connect();
  const collected = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true };
  session.post('HeapProfiler.startSampling', { samplingInterval: SAMPLE_BYTES, ...collected });
  return () => {
    const tally: Tally = {};
    const add = ({ callFrame, selfSize, children }: inspector.HeapProfiler.SamplingHeapProfileNode, caller: string): void => {
      const { functionName, url } = callFrame;
      const name = url ? `${functionName || '(anonymous)'} ${url.replace(INSTALLATION, '')}` : `${functionName} in ${caller}`;
      if (selfSize > 0 && !OWN_SCRIPTS.test(name)) tally[name] = (tally[name] ?? 0) + selfSize;
      for (const child of children) add(child, name);
    };
    session.post('HeapProfiler.stopSampling', (_, { profile }) => add(profile.head, 'V8'));
    session.disconnect();
    return tally;
  };
}

const COUNTERS: Record<string, () => () => Tally> = {
  calls: countCalls,
  promises: countPromises,
  heapBytes: countHeapBytes,
  allocations: sampleAllocations,
};

if (threads.isMainThread) {
  const log = path.join(directory, `${process.pid}.deopts`);
  for (const flag of ['--redirect-code-traces', `--redirect-code-traces-to=${log}`, '--trace-deopt']) v8.setFlagsFromString(flag);
}
net
  .createServer({ allowHalfOpen: true }, (socket) => {
    socket.once('data', (name) => {
      const stop = COUNTERS[name.toString()]?.();
      socket.on('end', () => socket.end(JSON.stringify(stop?.()))).write('\n');
    });
  })
  .listen(path.join(directory, `${process.pid}.${threads.threadId}.sock`))
  .unref();
