// A worker thread of `DigestPool`.
import { parentPort, workerData } from 'node:worker_threads';

import { createHasher, type Hasher } from './checksums.js';
import type { DigestBatch, DigestReply, DigestThreadOptions } from './digest_pool.js';
import { Md5Lanes, Md5Stream } from './md5_lanes.js';

const { heldBlocksMax } = workerData as DigestThreadOptions;
const jobs = new Map<number, readonly (Hasher | Md5Stream)[]>();
const lanes = new Md5Lanes();
/** The latest blocks, whose data may still be queued in `lanes`. The last has `serial`. */
const held: ArrayBuffer[] = [];
let serial = 0;

async function run({ block, entries }: DigestBatch): Promise<void> {
  held.push(block);
  serial++;
  const ended: number[] = [];
  for (const entry of entries) {
    if (entry.kind === 'begin') {
      jobs.set(entry.job, await Promise.all(entry.names.map(async (name) => (name === 'MD5' ? lanes.begin() : createHasher(name)))));
    } else if (entry.kind === 'data') update(entry.job, new Uint8Array(block, entry.at, entry.length));
    else ended.push(entry.job);
  }
  const digests = ended.map((job) => [job, end(job)] as const);
  const inUse = Math.max(0, serial + 1 - lanes.advance(serial - heldBlocksMax));
  const blocks = held.splice(0, held.length - inUse);
  if (blocks.length + digests.length > 0) parentPort?.postMessage({ blocks, digests } satisfies DigestReply, blocks);
}

function update(job: number, data: Uint8Array): void {
  for (const hasher of jobs.get(job) ?? []) {
    if (hasher instanceof Md5Stream) hasher.push(data, serial);
    else hasher.update(data);
  }
}

function end(job: number): Uint8Array[] {
  const hashers = jobs.get(job) ?? [];
  jobs.delete(job);
  return hashers.map((hasher) => Uint8Array.from(hasher instanceof Md5Stream ? lanes.end(hasher, serial) : hasher.digest()));
}

let running = Promise.resolve();
parentPort?.on('message', (batch: DigestBatch) => {
  running = running.then(() => run(batch));
});
