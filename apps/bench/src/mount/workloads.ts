import { LatencyRecorder, measure } from '../measure/latency.js';
import { processorSeconds } from './processor_time.js';
import type { Tree } from './tree.js';

const MIB = 1024 * 1024;
const SMALL_BYTES = 4096;
/** Requests under way in the workloads that have many. */
const IN_FLIGHT = 16;
const BUSY_PAGES = 64;

export interface WorkloadSizes {
  /** Of the file that is written and read. */
  readonly fileMib: number;
  /** 4 KiB reads, each of another block of the file; as many writes of 4 KiB to another one; a fifth as many of both in turns. */
  readonly reads: number;
  /** Files that are created, looked at and removed. */
  readonly files: number;
}

export interface Result {
  readonly name: string;
  readonly operations: number;
  readonly seconds: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** Seconds of processor: of the program and of who serves its files, and of the engines. */
  readonly clientSeconds: number;
  readonly engineSeconds: number;
}

/** All workloads, one after the other, in a new folder. */
export async function runWorkloads(
  tree: Tree,
  { fileMib, reads, files }: WorkloadSizes,
  folder: string,
  clientPids: readonly number[],
  enginePids: readonly number[],
): Promise<Result[]> {
  const results: Result[] = [];
  const run = async (name: string, count: number, inFlight: number, operation: (i: number) => Promise<unknown>): Promise<void> => {
    const latency = new LatencyRecorder();
    const [client, engines] = [processorSeconds(clientPids), processorSeconds(enginePids)];
    const { operations, seconds } = await measure(count, inFlight, operation, { latency });
    results.push({
      name,
      operations,
      seconds,
      p50Us: latency.percentile(50),
      p99Us: latency.percentile(99),
      clientSeconds: processorSeconds(clientPids) - client,
      engineSeconds: processorSeconds(enginePids) - engines,
    });
  };
  await tree.makeFolder(folder);
  const file = `${folder}/large`;

  const block = Buffer.alloc(MIB, 'daos');
  const written = await tree.create(file);
  await run('write 1 MiB', fileMib, 1, async (i) => {
    await written.write(block, i * MIB);
    // only then a mount has stored all
    if (i === fileMib - 1) await written.close();
  });

  const stream = await tree.create(`${folder}/stream`);
  await run('write 4 KiB, in a row', reads, 1, async (i) => {
    await stream.write(block.subarray(0, SMALL_BYTES), i * SMALL_BYTES);
    if (i === reads - 1) await stream.close();
  });
  await tree.unlink(`${folder}/stream`);

  tree.forget(file);
  const large = await tree.open(file);
  await run('read 1 MiB', fileMib, 1, (i) => large.read(block, i * MIB));
  await large.close();

  tree.forget(file);
  const random = await tree.open(file);
  const buffers = Array.from({ length: IN_FLIGHT }, () => Buffer.alloc(SMALL_BYTES));
  const blocks = (fileMib * MIB) / SMALL_BYTES;
  const stride = strideThrough(blocks);
  await run(`read 4 KiB, ${IN_FLIGHT} in flight`, Math.min(reads, blocks), IN_FLIGHT, async (i) => {
    const buffer = buffers.pop() ?? Buffer.alloc(SMALL_BYTES);
    await random.read(buffer, ((i * stride) % blocks) * SMALL_BYTES);
    buffers.push(buffer);
  });
  await random.close();

  // as a database does with its busiest pages
  const pages = await tree.open(file, 'rw');
  const page = Buffer.alloc(SMALL_BYTES);
  const pageAt = (i: number): number => ((i * stride) % BUSY_PAGES) * SMALL_BYTES;
  await run('read and write 4 KiB, in turns', Math.ceil(reads / 5), 1, async (i) => {
    await pages.read(page, pageAt(2 * i));
    await pages.write(page, pageAt(2 * i + 1));
  });
  await pages.close();
  await tree.unlink(file);

  // each in a folder of its own, as the processes of mdtest: the kernel changes a folder for one caller at a time
  for (let i = 0; i < IN_FLIGHT; i++) await tree.makeFolder(`${folder}/${i}`);
  const name = (i: number): string => `${folder}/${i % IN_FLIGHT}/${i}`;
  for (const [what, inFlight, first, count] of [
    ['', 1, 0, Math.ceil(files / 10)],
    [`, ${IN_FLIGHT} in flight`, IN_FLIGHT, files, files],
  ] as const) {
    await run(`create${what}`, count, inFlight, async (i) => (await tree.create(name(first + i))).close());
    await run(`stat${what}`, count, inFlight, (i) => tree.stat(name(first + i)));
    await run(`unlink${what}`, count, inFlight, (i) => tree.unlink(name(first + i)));
  }
  return results;
}

/** A step that reaches each of so many blocks once, and never the next one. */
function strideThrough(blocks: number): number {
  let stride = Math.floor(blocks * 0.618) | 1;
  while (stride > 1 && greatestDivisor(stride, blocks) !== 1) stride -= 2;
  return stride;
}

function greatestDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestDivisor(b, a % b);
}
