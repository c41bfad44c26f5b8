import { threadId } from 'node:worker_threads';

import { DaosError } from '@daos/common';

import type { EngineModule } from '../../src/index.js';

/** The thread that a job ran in, and the sum of the bytes that it was given. */
export interface Summed {
  readonly threadId: number;
  readonly sum: number;
}

/** Hands work to helper threads from each of its xstreams; used by the tests of offloading. */
export const offloadModule: EngineModule = {
  name: 'offload',
  id: 42,
  version: 1,
  start(xs) {
    xs.operation<undefined, number>('thread', () => threadId);
    xs.operation<readonly number[], Summed[]>('sums', (lengths) =>
      Promise.all(lengths.map((length, i) => xs.offload<Uint8Array, Summed>('offload.sum', new Uint8Array(length).fill(i + 1)))),
    );
    xs.operation<number, number[]>('many', (count) =>
      Promise.all(Array.from({ length: count }, () => xs.offload<undefined, number>('offload.thread', undefined))),
    );
    xs.operation<string, unknown>('run', (name) => xs.offload(name, undefined));
    // what two jobs give back one after the other, by their first bytes
    xs.operation('part', async () => {
      const parts: Uint8Array[] = [];
      for (const value of [1, 2]) parts.push(await xs.offload<Uint8Array, Uint8Array>('offload.part', new Uint8Array(100_000).fill(value)));
      return parts.map(([first]) => first);
    });
    return {};
  },
  offload: {
    'offload.sum': (bytes: Uint8Array): Summed => ({ threadId, sum: bytes.reduce((sum, byte) => sum + byte, 0) }),
    'offload.thread': () => threadId,
    'offload.part': (bytes: Uint8Array) => bytes.subarray(1),
    'offload.fail': () => {
      throw new DaosError('CSUM', 'no match');
    },
  },
};
