// The simulation has to notice when one of the mechanisms that it checks is taken out.
import { runSeeds } from '@daos/simulation';

import { ChunkCache } from '../../src/vfs/cache/chunk_cache.js';
import { KernelCoherence } from '../../src/vfs/cache/kernel_coherence.js';
import { KernelPages } from '../../src/vfs/cache/kernel_pages.js';
import { Node } from '../../src/vfs/cache/node.js';
import { Draft } from '../../src/vfs/journal/draft.js';
import { Journal } from '../../src/vfs/journal/journal.js';
import { Conflict } from '../../src/vfs/store/store.js';
import { View } from '../../src/vfs/view.js';
import { vfsScenario } from './vfs_scenario.js';

type Method = (...args: unknown[]) => unknown;
/** The class, its method, what that does instead, the invariant that breaks, and for a rare failure the seed at which the search starts. */
type Plant = [{ prototype: object }, string, (original: Method, ...args: unknown[]) => unknown, RegExp, number?];

const PLANTS: Record<string, Plant> = {
  'a recall does not wait for the pages': [
    KernelPages,
    'revoke',
    (original, node) => void original(node),
    /lineariz|an open file shows/,
    105,
  ],
  'a recall does not wait for names and attributes': [
    KernelCoherence,
    'leaseEnded',
    (original, of) => void original(of),
    /lineariz|stat shows/,
  ],
  'names are cached without a lease': [
    KernelCoherence,
    'tell',
    (original, told, ms, leasedMs) => original(told, ms, told instanceof Node ? leasedMs : 9999),
    /caches a name only under a lease/,
  ],
  'attributes are cached without a lease': [
    KernelCoherence,
    'tell',
    (original, told, ms, leasedMs) => original(told, ms, told instanceof Node ? 9999 : leasedMs),
    /lineariz|stat shows/,
  ],
  'a file that was read ahead outlives its lease': [
    ChunkCache,
    'fileOf',
    (original, node) => {
      const { id, dataFloor, lease } = node as Node;
      return original({ id, dataFloor, lease: { level: lease?.level, links: lease?.links, heldSince: 0 } });
    },
    /lineariz|an open file shows|shows what is stored/,
  ],
  // They are kept until there is space, and other clients miss or overtake them meanwhile.
  'changes are buffered without granted space': [
    View,
    'hasSpace',
    () => true,
    /lineariz|an open file shows|stat shows|nothing is lost/,
    65,
  ],
  'a modification overtakes the journal': [Journal, 'preceding', () => undefined, /leave a prefix/],
  'a conflict discards its whole batch': [Journal, 'storeSteps', () => Promise.reject(new Conflict()), /precedes it/],
  'a write is stored unchecked after a lost lease': [
    Draft,
    'toCommit',
    (original, batch) => ({ ...(original(batch) as object), untouched: [] }),
    /never overwrites/,
  ],
};

it.each(Object.entries(PLANTS))('fails when %s', async (_, [{ prototype }, name, planted, invariant, firstSeed = 1]) => {
  const methods = prototype as Record<string, Method>;
  const original = methods[name] as Method;
  methods[name] = function (this: unknown, ...args) {
    return planted(original.bind(this), ...args);
  };
  try {
    await expect(runSeeds({ scenario: vfsScenario, firstSeed, seeds: 300, shrink: { runsMax: 0 } })).rejects.toThrow(invariant);
  } finally {
    methods[name] = original;
  }
});
