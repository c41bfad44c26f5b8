import { randomBytes } from 'node:crypto';

import { errorMessage, pollUntil } from '@daos/gurt';

import { measure } from '../measure/latency.js';
import { inTemporaryDirectory } from '../measure/temporary.js';
import { S3Client } from './client.js';
import { runLoad } from './load.js';
import type { Layout, ServerKind } from './servers.js';

export const IN_FLIGHT = 16;
const BUCKET = 'bench';
const SMALL_BYTES = 4096;
const LARGE_BYTES = 16 << 20;
const REPEATED_PASSES = 2;
const TURNS = 4;
const READY_TIMEOUT_MS = 60_000;

/** By workload, with its unit. */
type Rates = Record<string, number>;

/** Of one pass over all keys. */
type ReadSeconds = Readonly<Record<'first' | 'repeated', number>>;

/** Servers compile code and allocate volumes at first. */
export async function warmUp(client: S3Client, objects: number): Promise<void> {
  await putAndGet(client, 'warm', objects, SMALL_BYTES);
}

/** Each `round` on one server has its own keys. Reads that are not named repeated are the first after the PUT. */
export async function runWorkloads(client: S3Client, { small, large }: Record<'small' | 'large', number>, round = ''): Promise<Rates> {
  const ofSmall = await putAndGet(client, `small${round}`, small, SMALL_BYTES);
  const listings = await firstAndRepeated(async () => {
    const started = performance.now();
    const keys = await client.count(BUCKET, `small${round}/`);
    if (keys !== small) throw new Error(`the listing has ${keys} keys instead of ${small}`);
    return (performance.now() - started) / 1000;
  });
  const ofLarge = await putAndGet(client, `large${round}`, large, LARGE_BYTES);
  const largeMb = (large * LARGE_BYTES) / 1e6;
  return {
    'PUT 4 KiB (1/s)': small / ofSmall.put,
    'GET 4 KiB (1/s)': small / ofSmall.first,
    'GET 4 KiB, repeated (1/s)': small / ofSmall.repeated,
    'list (keys/s)': small / listings.first,
    'list, repeated (keys/s)': small / listings.repeated,
    'PUT 16 MiB (MB/s)': largeMb / ofLarge.put,
    'GET 16 MiB (MB/s)': largeMb / ofLarge.first,
    'GET 16 MiB, repeated (MB/s)': largeMb / ofLarge.repeated,
  };
}

/** Small objects, as new keys and again over those, without and with versioning. The buckets take turns, so both meet the same host. */
export async function runVersioning(client: S3Client, small: number): Promise<Rates> {
  const buckets = ['plain', 'versioned'];
  for (const bucket of buckets) await client.send('PUT', `/${bucket}`);
  await client.send(
    'PUT',
    '/versioned?versioning',
    Buffer.from('<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'),
  );
  const [data, count] = [randomBytes(SMALL_BYTES), Math.ceil(small / TURNS)];
  const seconds = new Map<string, number>();
  for (let turn = 0; turn <= TURNS; turn++) {
    for (const step of ['new key', 'overwrite']) {
      for (const bucket of buckets) {
        const taken = await putAll(client, pathsOf(`/${bucket}/${turn}`, count), data);
        const name = `${step}, ${bucket} (1/s)`;
        // The first turn compiles the code.
        if (turn > 0) seconds.set(name, (seconds.get(name) ?? 0) + taken);
      }
    }
  }
  return Object.fromEntries([...seconds].map(([name, sum]) => [name, (count * TURNS) / sum]));
}

async function putAndGet(client: S3Client, prefix: string, count: number, size: number): Promise<ReadSeconds & { readonly put: number }> {
  const paths = pathsOf(`/${BUCKET}/${prefix}`, count);
  const put = await putAll(client, paths, randomBytes(size));
  return { put, ...(await firstAndRepeated(() => runLoad(client, { method: 'GET', paths, inFlight: IN_FLIGHT, responseBytes: size }))) };
}

/** `pass` reads everything once, and returns its seconds. The second counts for neither figure, because it is what fills a cache. */
export async function firstAndRepeated(pass: () => Promise<number>): Promise<ReadSeconds> {
  const first = await pass();
  await pass();
  let sum = 0;
  for (let i = 0; i < REPEATED_PASSES; i++) sum += await pass();
  return { first, repeated: sum / REPEATED_PASSES };
}

function putAll(client: S3Client, paths: readonly string[], body: Buffer): Promise<number> {
  return runLoad(client, { method: 'PUT', paths, body, inFlight: IN_FLIGHT, responseBytes: 0 });
}

function pathsOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}/${i}`);
}

/** A server that has just started may accept some requests and fail others. */
async function createBucket(client: S3Client): Promise<void> {
  let failure: unknown;
  const put = (i: number): Promise<unknown> => client.send('PUT', `/${BUCKET}/ready/${i}`, randomBytes(SMALL_BYTES));
  const isReady = async (): Promise<boolean> => {
    await client.send('PUT', `/${BUCKET}`).catch(() => undefined);
    return measure(10 * IN_FLIGHT, IN_FLIGHT, put).then(Boolean, (error: unknown) => {
      failure = error;
      return false;
    });
  };
  if (!(await pollUntil(isReady, { everyMs: 500, timeoutMs: READY_TIMEOUT_MS }))) throw new Error(`not ready: ${errorMessage(failure)}`);
}

/** Runs a temporary server with one bucket. */
export function withServer<T>(
  kind: ServerKind,
  options: Layout & { readonly dir: string },
  work: (client: S3Client) => Promise<T>,
): Promise<T> {
  return inTemporaryDirectory(options.dir, async (dir) => {
    const server = await kind.start(dir, options);
    const client = new S3Client(server.port, server.credentials);
    try {
      await createBucket(client);
      return await work(client);
    } finally {
      client.close();
      await server.stop();
    }
  });
}
