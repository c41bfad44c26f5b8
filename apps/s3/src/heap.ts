import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';

/** As much as Node.js 20 ever uses. Node.js 24 goes up to 128 MiB. */
const NEW_SPACE_BYTES_MAX = 32 << 20;
const GROWTH_PERCENT = 20;
/** A heap may double while it has less than this with its buffers. The blocks of a few uploads would trigger a collection every 45 MB. */
const SMALL_HEAP_BYTES = 96 << 20;
const SMALL_GROWTH_PERCENT = 100;

/**
 * Keeps the heap close to what is live. On a host with much memory V8 lets it grow fourfold between collections, which took a gateway with a
 * full cache to 1.1 GB. The documented options for that have to be on the command line of `node`, which is not ours.
 *
 * Call it when the program has started, like `optimizeSooner`.
 */
export function keepHeapSmall(): void {
  const isSizeChosen = /semi[-_]space/.test([...process.execArgv, process.env['NODE_OPTIONS']].join(' '));
  const limitsNewSpace = !isSizeChosen && !process.versions.node.startsWith('20.');
  const [setGrowth, setNewSpaceGrowth] = [flag('heap-growing-percent'), flag('semi-space-growth-factor')];
  const adjust = (): void => {
    const { used_heap_size: heapBytes, external_memory: bufferBytes } = getHeapStatistics();
    setGrowth(heapBytes + bufferBytes < SMALL_HEAP_BYTES ? SMALL_GROWTH_PERCENT : GROWTH_PERCENT);
    if (!limitsNewSpace) return;
    // The new space also shrinks, and then has to be allowed to grow again.
    const bytes = getHeapSpaceStatistics().find(({ space_name: name }) => name === 'new_space')?.space_size ?? 0;
    setNewSpaceGrowth(bytes > NEW_SPACE_BYTES_MAX / 2 ? 1 : 2);
  };
  adjust();
  new PerformanceObserver(adjust).observe({ type: 'gc' });
}

/** Returns a setter that leaves V8 alone unless the value changes. */
function flag(name: string): (value: number) => void {
  let current: number | undefined;
  return (value) => {
    if (value !== current) setFlagsFromString(`--${name}=${(current = value)}`);
  };
}
