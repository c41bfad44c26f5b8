import { randomBytes } from 'node:crypto';

import { errorMessage, pollUntil } from '@daos/gurt';

import { measure } from '../measure/latency.js';
import { inTemporaryDirectory } from '../measure/temporary.js';
import { S3Client } from './client.js';
import type { Layout, ServerKind } from './servers.js';

export const IN_FLIGHT = 16;
const BUCKET = 'bench';
const SMALL_BYTES = 4096;
const LARGE_BYTES = 16 << 20;
const LISTINGS = 3;
const TURNS = 4;
const READY_TIMEOUT_MS = 60_000;

/** By workload, with its unit. */
type Rates = Record<string, number>;

/** Servers compile code and allocate volumes at first. */
export async function warmUp(client: S3Client, objects: number): Promise<void> {
  await putAndGet(client, 'warm', objects, SMALL_BYTES);
}

/** Each `round` on one server has its own keys. */
export async function runWorkloads(client: S3Client, { small, large }: Record<'small' | 'large', number>, round = ''): Promise<Rates> {
  const ofSmall = await putAndGet(client, `small${round}`, small, SMALL_BYTES);
  const listings = await measure(LISTINGS, 1, async () => {
    const keys = await client.count(BUCKET, `small${round}/`);
    if (keys !== small) throw new Error(`the listing has ${keys} keys instead of ${small}`);
  });
  const ofLarge = await putAndGet(client, `large${round}`, large, LARGE_BYTES);
  return {
    'PUT 4 KiB (1/s)': ofSmall.put,
    'GET 4 KiB (1/s)': ofSmall.get,
    'list (keys/s)': (small * LISTINGS) / listings.seconds,
    'PUT 16 MiB (MB/s)': (ofLarge.put * LARGE_BYTES) / 1e6,
    'GET 16 MiB (MB/s)': (ofLarge.get * LARGE_BYTES) / 1e6,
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
        const puts = await measure(count, IN_FLIGHT, (i) => client.send('PUT', `/${bucket}/${turn}/${i}`, data));
        const name = `${step}, ${bucket} (1/s)`;
        // The first turn compiles the code.
        if (turn > 0) seconds.set(name, (seconds.get(name) ?? 0) + puts.seconds);
      }
    }
  }
  return Object.fromEntries([...seconds].map(([name, sum]) => [name, (count * TURNS) / sum]));
}

/** Returns requests per second. */
async function putAndGet(client: S3Client, prefix: string, count: number, size: number): Promise<Record<'put' | 'get', number>> {
  const data = randomBytes(size);
  const puts = await measure(count, IN_FLIGHT, (i) => client.send('PUT', `/${BUCKET}/${prefix}/${i}`, data));
  const gets = await measure(count, IN_FLIGHT, async (i) => {
    const { bytes } = await client.send('GET', `/${BUCKET}/${prefix}/${i}`);
    if (bytes !== size) throw new Error(`${prefix}/${i} has ${bytes} bytes instead of ${size}`);
  });
  return { put: count / puts.seconds, get: count / gets.seconds };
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
