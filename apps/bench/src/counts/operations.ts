import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

import { daosInit } from '@daos/client';
import { dfsConnect } from '@daos/dfs';
import { LocalGateway, POOL_LABEL, type LocalSystem } from '@daos/local-app';

import { whileMounted } from '../mount/places.js';
import { S3Client } from '../s3/client.js';
import type { Probes } from './probes.js';

const [KIB, MIB] = [2 ** 10, 2 ** 20];
const CONTAINER = 'files';
const FILE_BYTES = 16 * MIB;
const S3_OBJECTS = 64;
const OBJECT_CLIENT = fileURLToPath(new URL('object_client.js', import.meta.url));

/** Makes a number of calls, one at a time. */
export type Run = (count: number) => Promise<void>;

export interface Setting {
  readonly system: LocalSystem;
  readonly directory: string;
  /** The compiled `files.c`. */
  readonly filesProgram: string;
}

/** An operation whose costs are counted. Its client is the Node.js process that talks to the engines. */
export interface Operation {
  readonly name: string;
  readonly title: string;
  readonly engines: number;
  /** 0 for metadata. */
  readonly payloadBytes: number;
  readonly needs?: 'sdk' | 'fuse';
  /** Stores what `count` calls need. The system is restarted afterwards. */
  readonly prepare?: (setting: Setting, count: number) => Promise<void>;
  readonly use: (setting: Setting, client: Probes, work: (run: Run) => Promise<void>) => Promise<void>;
}

export const OPERATIONS: readonly Operation[] = [
  objectOperation('fetch', '4 KiB fetch', 'read-4k', 4 * KIB),
  objectOperation('update', '4 KiB update', 'write-4k', 4 * KIB),
  objectOperation('update-rp3', '4 KiB update, 3 replicas', 'write-4k', 4 * KIB, 3),
  objectOperation('fetch-1m', '1 MiB fetch', 'read-1m', MIB),
  objectOperation('update-1m', '1 MiB update', 'write-1m', MIB),
  fileOperation('create', 0, createContainer),
  fileOperation('stat', 0, createFiles),
  fileOperation('remove', 0, createFiles),
  { ...fileOperation('write', 47_008, createContainer), title: 'libdfs write of 47,008 B' },
  {
    name: 'fuse-read',
    title: '4 KiB FUSE read',
    engines: 1,
    payloadBytes: 4 * KIB,
    needs: 'fuse',
    prepare: createContainer,
    use: useMount,
  },
  { name: 's3-get', title: '4 KiB S3 GET', engines: 1, payloadBytes: 4 * KIB, use: useGateway },
];

function objectOperation(name: string, title: string, workload: string, payloadBytes: number, engines = 1): Operation {
  const command = [process.execPath, OBJECT_CLIENT, engines === 1 ? 'S1' : `RP_${engines}G1`, workload] as const;
  return { name, title, engines, payloadBytes, use: ({ system }, client, work) => useProgram(command, system, client.env, work) };
}

function fileOperation(name: string, payloadBytes: number, prepare: NonNullable<Operation['prepare']>): Operation {
  const use: Operation['use'] = ({ system, filesProgram }, client, work) =>
    useProgram([filesProgram, POOL_LABEL, CONTAINER, name], system, { DAOS_NODE: client.writeNodeWrapper() }, work);
  return { name, title: `libdfs ${name}`, engines: 1, payloadBytes, needs: 'sdk', prepare, use };
}

async function createContainer({ system }: Setting): Promise<void> {
  await using daos = await daosInit({ agentDir: system.agentDir });
  await using connection = await dfsConnect(daos, POOL_LABEL, CONTAINER, { create: {} });
  await using file = await connection.dfs.open('/data', { create: true, access: 'rw' });
  await file.write(randomBytes(FILE_BYTES), 0);
}

async function createFiles(setting: Setting, count: number): Promise<void> {
  await createContainer(setting);
  await useProgram([setting.filesProgram, POOL_LABEL, CONTAINER, 'create'], setting.system, {}, (run) => run(count));
}

/** The program makes as many calls as each line of its input says, and then prints "done". V8 prints other lines as it deoptimizes. */
async function useProgram(
  [program, ...args]: readonly [string, ...string[]],
  { agentDir }: LocalSystem,
  env: NodeJS.ProcessEnv,
  work: (run: Run) => Promise<void>,
): Promise<void> {
  const child = spawn(program, args, {
    env: { ...process.env, ...env, DAOS_AGENT_DRPC_DIR: agentDir },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  // The end of its output reports its failure.
  child.stdin.on('error', () => undefined);
  const run: Run = async (count) => {
    child.stdin.write(`${count}\n`);
    for (let line; (line = await lines.next()).value !== 'done';) if (line.done) throw new Error(`${program} has failed`);
  };
  try {
    await run(0);
    await work(run);
  } finally {
    child.stdin.end();
    await exited;
  }
}

/** With O_DIRECT, each read is a request to dfuse, and a fetch. */
function useMount({ system, directory }: Setting, client: Probes, work: (run: Run) => Promise<void>): Promise<void> {
  return whileMounted(system, { directory: join(directory, 'mount'), container: CONTAINER, env: client.env }, async (mount) => {
    const file = await open(join(mount.directory, 'data'), constants.O_RDONLY | constants.O_DIRECT);
    const block = Buffer.alloc(4 * KIB);
    const read = (call: number): Promise<unknown> => file.read(block, 0, block.length, (call * 1021 * block.length) % FILE_BYTES);
    await work(serially(read)).finally(() => file.close());
  });
}

async function useGateway({ system }: Setting, client: Probes, work: (run: Run) => Promise<void>): Promise<void> {
  const gateway = await LocalGateway.start(system, 0, client.env);
  const s3 = new S3Client(Number(new URL(gateway.url).port), gateway.key);
  try {
    await s3.send('PUT', '/bench');
    await serially((call) => s3.send('PUT', `/bench/${call}`, randomBytes(4 * KIB)))(S3_OBJECTS);
    await work(serially((call) => s3.send('GET', `/bench/${call % S3_OBJECTS}`)));
  } finally {
    s3.close();
    await gateway.stop();
  }
}

function serially(call: (index: number) => Promise<unknown>): Run {
  let calls = 0;
  return async (count) => {
    for (let left = count; left > 0; left--) await call(calls++);
  };
}
