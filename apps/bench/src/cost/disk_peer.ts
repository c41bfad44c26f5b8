import { randomFillSync } from 'node:crypto';
import { constants } from 'node:fs';
import { open, rm, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';

import { alignedBuffer } from '@daos/native';

import { diskCountersOf } from '../measure/host_counters.js';
import { measure } from '../measure/latency.js';
import { workingSetOf, type Redundancy, type Workload } from './catalog.js';
import type { Counters, Measurement, Peer, PeerOptions } from './peer.js';

const PAGE_BYTES = 4096;
const VALUE_BYTES_MIN = 2 ** 20;
/** The size of libuv's thread pool: more values in flight are combined into vectored calls. */
const THREADS = 4;
/** Of a sparse file: direct writes that extend a file would run one at a time. */
const FILE_BYTES = 2 ** 40;

/** The raw disk: durable direct writes to new blocks of a file, and direct reads. */
export class DiskPeer implements Peer {
  constructor(private readonly options: PeerOptions) {}

  supports({ extraShards }: Redundancy, { bytes }: Workload): boolean {
    return extraShards === 0 && bytes >= VALUE_BYTES_MIN;
  }

  async measure(_: Redundancy, workload: Workload): Promise<Measurement> {
    const path = join(this.options.dir, 'raw');
    const file = await open(path, constants.O_RDWR | constants.O_CREAT | constants.O_DIRECT | constants.O_DSYNC);
    try {
      await file.truncate(FILE_BYTES);
      return await this.measureFile(file, workload);
    } finally {
      await file.close();
      await rm(path);
    }
  }

  private async measureFile(file: FileHandle, workload: Workload): Promise<Measurement> {
    const { dir, inFlight, warmUp, seconds, signal } = this.options;
    const threads = [THREADS, 2, 1].find((count) => inFlight % count === 0) ?? 1;
    const values = Array.from({ length: inFlight / threads }, () => randomFillSync(alignedBuffer(workload.bytes, PAGE_BYTES)));
    const callBytes = values.length * workload.bytes;
    const write = async (n: number): Promise<number> => (await file.writev(values, n * callBytes)).bytesWritten;
    const filled = Math.ceil(workingSetOf(workload) / values.length);
    const read = async (n: number): Promise<number> => (await file.readv(values, (n % filled) * callBytes)).bytesRead;
    if (workload.kind === 'read') await measure(filled, threads, write);

    let calls = 0;
    const next = async (): Promise<void> => {
      signal.throwIfAborted();
      const bytes = await (workload.kind === 'read' ? read : write)(calls++);
      if (bytes !== callBytes) throw new Error(`${dir}: transferred ${bytes} of ${callBytes} bytes; is the disk full?`);
    };
    const sample = (): Counters => ({ seconds: performance.now() / 1000, operations: calls * values.length, ...diskCountersOf(dir) });
    await measure(threads, threads, next, { secondsMin: warmUp });
    const before = sample();
    await measure(threads, threads, next, { secondsMin: seconds });
    return { before, after: sample() };
  }
}
