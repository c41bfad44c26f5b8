// A worker thread of `DigestPool`.
import { parentPort } from 'node:worker_threads';

import { createHasher, type Hasher } from './checksums.js';
import type { DigestBatch, DigestReply } from './digest_pool.js';

const jobs = new Map<number, readonly Hasher[]>();

async function run({ block, entries }: DigestBatch): Promise<void> {
  const digests: [number, Uint8Array[]][] = [];
  for (const entry of entries) {
    const hashers = jobs.get(entry.job) ?? [];
    if (entry.kind === 'begin') jobs.set(entry.job, await Promise.all(entry.names.map(createHasher)));
    else if (entry.kind === 'data') for (const hasher of hashers) hasher.update(new Uint8Array(block, entry.at, entry.length));
    else if (jobs.delete(entry.job)) digests.push([entry.job, hashers.map((hasher) => Uint8Array.from(hasher.digest()))]);
  }
  parentPort?.postMessage({ block, digests } satisfies DigestReply, [block]);
}

let running = Promise.resolve();
parentPort?.on('message', (batch: DigestBatch) => {
  running = running.then(() => run(batch));
});
