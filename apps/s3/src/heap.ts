import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** As much as Node.js 20 ever uses. Node.js 24 goes up to 128 MiB. */
const NEW_SPACE_BYTES_MAX = 32 << 20;
const GROWTH_PERCENT = 20;

/**
 * Keeps the heap close to what is live. On a host with much memory V8 lets it grow fourfold between collections, which took a gateway with a
 * full cache to 1.1 GB. The documented options for that have to be on the command line of `node`, which is not ours.
 *
 * Call it when the program has started, like `optimizeSooner`.
 */
export function keepHeapSmall(): void {
  setFlagsFromString(`--heap-growing-percent=${GROWTH_PERCENT}`);
  const isSizeChosen = /semi[-_]space/.test([...process.execArgv, process.env['NODE_OPTIONS']].join(' '));
  if (isSizeChosen || process.versions.node.startsWith('20.')) return;
  let wasFull = false;
  // The new space also shrinks, and then has to be allowed to grow again.
  new PerformanceObserver(() => {
    const bytes = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')?.space_size ?? 0;
    const isFull = bytes > NEW_SPACE_BYTES_MAX / 2;
    if (isFull !== wasFull) setFlagsFromString(`--semi-space-growth-factor=${isFull ? 1 : 2}`);
    wasFull = isFull;
  }).observe({ type: 'gc' });
}
