import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { assert } from '@daos/gurt';
import { SimProgram, type SimThread } from '@daos/simulation';
import { build, type Plugin } from 'esbuild';

import { PREVIOUS_RELEASE, oldCheckout } from '../old_checkout.js';
import type { SourceChange } from './planted_bugs.js';

const PACKAGES = fileURLToPath(new URL('../../../../packages', import.meta.url));
const BASE_URL = 'file:///daos/';
const LIBRARIES = [
  'archive/internal',
  'bio/internal',
  'common',
  'client',
  'client/internal',
  'dfs',
  'dfs/keyspace',
  'dfs/vfs',
  'engine',
  'mgmt/ds',
  'pool/ds',
  'pool/internal',
  'container/ds',
  'dtx/ds',
  'object/ds',
  'rebuild/ds',
];
const DIRECT_POOL = 'new BufferPool(memoryBudget(DIRECT_POOL_BYTES))';
const THREAD_SCRIPTS = ['swim/swim_thread.js', 'xstream/target_worker.js'];
/**
 * Threads share the program's modules, so a thread's script becomes a function, and this state gets an instance per thread. What other
 * modules keep does not change behavior: caches, scratch buffers and metrics.
 */
const FOR_THREADS: readonly SourceChange[] = [
  ...THREAD_SCRIPTS.map((name) => ({ file: `engine/dist/src/${name}`, from: 'void main();', to: 'export { main };' })),
  { file: 'vos/dist/src/shard/open_shards.js', from: 'new Map()', to: 'perThread(() => new Map())' },
  { file: 'bio/dist/src/buffer_pool.js', from: 'new BufferPool()', to: 'perThread(() => new BufferPool())' },
  { file: 'bio/dist/src/direct_io.js', from: DIRECT_POOL, to: `perThread(() => ${DIRECT_POOL})` },
  // They would keep the engines of all earlier seeds in memory.
  { file: 'gurt/dist/src/telemetry/telemetry.js', from: '/* @__PURE__ */ new Set()', to: 'perThread(() => new Set())' },
  { file: 'cart/dist/src/net_metrics.js', from: '/* @__PURE__ */ new Map()', to: 'perThread(() => new Map())' },
];
/** Limits that no setting changes. A small timestamp table evicts entries all the time, and a coarser timer saves a quarter of all events. */
const LIMITS: readonly SourceChange[] = [
  {
    file: 'vos/dist/src/ts/timestamp_table.js',
    from: 'this.levels = capacities',
    to: 'const entries = Number(process.env.TIMESTAMPS); this.levels = capacities.map((level) => ({ positive: entries, negative: Math.min(level.negative, entries), absent: level.absent && entries }))',
  },
  { file: 'cart/dist/src/call/deadline_timer.js', from: 'TICK_MS = 20', to: 'TICK_MS = 100' },
  // Quotas that a few small files reach.
  { file: 'common/dist/src/property/container_property.js', from: 'QUOTA_BYTES_MIN = 1n << 20n', to: 'QUOTA_BYTES_MIN = 1n' },
  { file: 'container/dist/src/ds/quota/slice.js', from: 'SLICE_BYTES_MIN = 512 * 1024', to: 'SLICE_BYTES_MIN = 4096' },
  // Files with more shards than the pool has targets, as if restored from a larger pool.
  {
    file: 'common/dist/src/object/object_id_generate.js',
    from: 'if (groups * found.groupSize > space.targetCount',
    to: 'if (found.groupSize > space.targetCount',
  },
  // All simulated targets share one registry.
  {
    file: 'pool/dist/src/ds/shard/pool_metrics.js',
    from: 'addEphemeralDirectory(directory)',
    to: 'addEphemeralDirectory(directory, 4096)',
  },
];
/** Imported on demand, for logs and metrics in other formats. */
const UNUSED = ['pino', 'prom-client', 'yaml'];
/** The name under which a thread gets its dRPC sockets. */
export const DRPC_MODULE = 'simulated-drpc';
/** The addon's functions that only compute. */
const KERNELS = ['crc32', 'crc32c', 'crc32cChunks', 'crc32cImplementation', 'digestUpdate', 'galoisMultiply'];

const requireReal = createRequire(import.meta.url);

let previous: Promise<SimProgram> | undefined;

/** The program of the previous release. The first call on a host builds that, which takes minutes. */
export function previousProgram(): Promise<SimProgram> {
  const bundle = async (): Promise<SimProgram> =>
    buildProgram(undefined, join(await oldCheckout(PREVIOUS_RELEASE, { isBundled: true }), 'packages'));
  return (previous ??= bundle());
}

/** Bundles the compiled engine and client libraries. */
export async function buildProgram(bug?: SourceChange, packages = PACKAGES): Promise<SimProgram> {
  const entries = [
    ...LIBRARIES.map((name) => `'@daos/${name}': () => require('@daos/${name}')`),
    ...THREAD_SCRIPTS.map((name) => `'${BASE_URL}${name}': () => require('./engine/dist/src/${name}').main()`),
  ];
  const { outputFiles } = await build({
    stdin: { contents: `module.exports = { ${entries.join()} };`, resolveDir: packages },
    absWorkingDir: packages,
    ...{ bundle: true, write: false, format: 'cjs', platform: 'node', target: 'node20', logLevel: 'error' },
    external: ['lmdb', '@node-rs/crc32', 'msgpackr-extract', ...UNUSED],
    supported: { 'dynamic-import': false },
    define: { ...SimProgram.REPLACEMENTS, 'import.meta.url': JSON.stringify(BASE_URL) },
    plugins: [DRPC_SOCKETS, ...[...FOR_THREADS, ...LIMITS, ...(bug ? [bug] : [])].map(changing)],
  });
  return new SimProgram(outputFiles[0]?.text ?? '', packages === PACKAGES ? 'simulated_daos.cjs' : 'previous_daos.cjs');
}

/** The native modules of a thread: real checksums and erasure codes, simulated files. Undefined for any other name. */
export function nativeModule(name: string, thread: SimThread): unknown {
  if (name === '@node-rs/crc32') return requireReal(name);
  if (name !== '@daos/native/addon') return undefined;
  const addon = requireReal(name) as Record<string, unknown>;
  return { ...Object.fromEntries(KERNELS.map((kernel) => [kernel, addon[kernel]])), ...thread.addonFileCalls() };
}

const DRPC_SOCKETS: Plugin = {
  name: 'drpc-sockets',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^\.\/(client|server)\.js$/ }, ({ importer }) =>
      importer.includes('/drpc/') ? { path: DRPC_MODULE, external: true } : undefined,
    );
  },
};

function changing({ file, from, to }: SourceChange): Plugin {
  return {
    name: `change ${file}`,
    setup(esbuild) {
      let isApplied = false;
      esbuild.onEnd(() => assert(isApplied, `${file} is not part of the program, or has another change`));
      esbuild.onLoad({ filter: new RegExp(`/${file}$`) }, async ({ path }) => {
        isApplied = true;
        const text = await readFile(path, 'utf8');
        assert(text.split(from).length === 2, `"${from}" does not occur exactly once in ${file}`);
        return { contents: text.replace(from, to) };
      });
    },
  };
}
