// The S3 servers that are compared. Each runs with its defaults for durability, on loopback only, and reports to nobody.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { findFreePorts } from '@daos/gurt';
import { LocalGateway, LocalSystem } from '@daos/local-app';
import type { Credentials } from '@daos/s3/testing';

const POOL_BYTES = 16n << 30n;

export interface RunningServer {
  readonly port: number;
  readonly credentials: Credentials;
  stop(): Promise<void>;
}

export interface Layout {
  /** Of each DAOS engine. Default: as `daos_local`. */
  readonly targets?: number | undefined;
  /** Directories across which the data is redundant. Default: one copy. */
  readonly disks?: number | undefined;
  /** Of DAOS. MinIO always uses one on several directories. */
  readonly erasureCode?: boolean | undefined;
}

export interface ServerKind {
  readonly program?: string;
  /** Whether an acknowledged PUT survives a power failure. */
  readonly flushes: string;
  start(dir: string, layout: Layout): Promise<RunningServer>;
}

export const SERVERS: Readonly<Record<'daos' | 'minio' | 'seaweedfs', ServerKind>> = {
  daos: { flushes: 'yes', start: startDaos },
  minio: { program: 'minio', flushes: 'files, not directories', start: startMinio },
  seaweedfs: { program: 'weed', flushes: 'no', start: startSeaweed },
};

async function startDaos(dir: string, { targets, disks, erasureCode }: Layout): Promise<RunningServer> {
  const storage =
    disks === undefined
      ? { size: POOL_BYTES }
      : { disks: await makeDisks(dir, disks), erasureCode, capacity: POOL_BYTES / 2n, growsWithDisk: true };
  const system = new LocalSystem({ dir: join(dir, 'system'), targets, targetsByCores: true, ...storage });
  try {
    await system.start();
    const gateway = await LocalGateway.start(system, 0);
    const stop = async (): Promise<void> => {
      await gateway.stop();
      await system.stop();
    };
    return { port: Number(new URL(gateway.url).port), credentials: gateway.key, stop };
  } catch (error) {
    await system.stop();
    throw error;
  }
}

async function startMinio(dir: string, { disks = 1 }: Layout): Promise<RunningServer> {
  const [port, credentials] = [await findFreePorts(1), newCredentials()];
  const args = ['server', '--quiet', '--address', `127.0.0.1:${port}`, ...(await makeDisks(dir, disks))];
  // Without MINIO_CI_CD, it refuses several directories on the root file system.
  const env = { ...(disks > 1 && { MINIO_CI_CD: 'on' }), MINIO_UPDATE: 'off', MINIO_BROWSER: 'off', MINIO_CALLHOME_ENABLE: 'off' };
  const stop = run('minio', args, dir, { ...env, MINIO_ROOT_USER: credentials.id, MINIO_ROOT_PASSWORD: credentials.secret });
  return { port, credentials, stop };
}

async function startSeaweed(dir: string): Promise<RunningServer> {
  const services = ['s3', 'filer', 'volume', 'master'];
  const [port, credentials] = [await findFreePorts(2 * services.length), newCredentials()];
  const identity = { name: 'bench', credentials: [{ accessKey: credentials.id, secretKey: credentials.secret }], actions: ['Admin'] };
  await writeFile(join(dir, 's3.json'), JSON.stringify({ identities: [identity] }));
  const args = [
    ...[
      'server',
      '-dir=.',
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      '-master.telemetry=false',
      '-volume.max=100',
      '-master.volumeSizeLimitMB=1024',
    ],
    ...['-filer', '-filer.localSocket=filer.sock', '-s3', '-s3.config=s3.json', '-s3.localSocket=s3.sock', '-s3.port.iceberg=0'],
    ...services.flatMap((service, i) => [`-${service}.port=${port + 2 * i}`, `-${service}.port.grpc=${port + 2 * i + 1}`]),
  ];
  return { port, credentials, stop: run('weed', args, dir, {}) };
}

async function makeDisks(dir: string, count: number): Promise<string[]> {
  const disks = Array.from({ length: count }, (_, i) => join(dir, `disk${i}`));
  for (const disk of disks) await mkdir(disk);
  return disks;
}

function newCredentials(): Credentials {
  return { id: 'benchmark', secret: randomBytes(16).toString('hex') };
}

/** Returns what ends the process. Its data is thrown away, so it need not shut down cleanly. */
function run(program: string, args: readonly string[], dir: string, env: NodeJS.ProcessEnv): () => Promise<void> {
  const child = spawn(program, args, { cwd: dir, env: { PATH: process.env['PATH'], HOME: dir, ...env }, stdio: 'ignore' });
  const exited = once(child, 'exit').catch(() => undefined);
  return async () => {
    child.kill('SIGKILL');
    await exited;
  };
}
