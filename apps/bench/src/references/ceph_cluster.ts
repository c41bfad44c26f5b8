import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, stat, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { PortClaims, pollUntil } from '@daos/gurt';

import { PLACEMENT_GROUPS, type Redundancy } from '../cost/catalog.js';

export const CEPH_PROGRAMS = ['ceph', 'ceph-mon', 'ceph-osd', 'monmaptool', 'rados'];
export const CEPHFS_PROGRAMS = [...CEPH_PROGRAMS, 'ceph-mds', 'ceph-fuse'];

const COMMAND_TIMEOUT_MS = 180_000;
const READY = { everyMs: 100, timeoutMs: 60_000 };
const FILE_SYSTEM_GROUPS = 8;
const ADMIN_TIMEOUT_MS = 10_000;
/** Of a sparse file. */
const OSD_BYTES = 64 * 2 ** 30;
/** The length that precedes the reply of an admin socket. */
const LENGTH_BYTES = 4;

/** The reply to `perf dump`: counters by subsystem. */
export type PerfDump = Readonly<Record<string, Readonly<Record<string, number | { readonly avgcount: number }>>>>;

/**
 * One monitor and some BlueStore OSDs on loopback, with all their files in one directory. BlueStore has its default settings: writes are
 * durable when they are acknowledged, and have checksums. There is no manager, and therefore no telemetry.
 */
export class CephCluster {
  private readonly ports = new PortClaims();
  private readonly children = new Set<ChildProcess>();
  private readonly config: string;
  /** Without the user's Ceph settings, which could name another cluster. */
  private readonly env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('CEPH_')));
  readonly osdPids: number[] = [];

  constructor(
    private readonly dir: string,
    private readonly signal: AbortSignal,
  ) {
    this.config = join(dir, 'ceph.conf');
  }

  async start(osds: number): Promise<void> {
    const fsid = randomUUID();
    const address = `[v2:127.0.0.1:${await this.ports.find(1)}]`;
    const monmap = join(this.dir, 'monmap');
    await writeFile(this.config, configOf(this.dir, fsid, address));
    await this.run('monmaptool', '--create', '--fsid', fsid, '--addv', 'a', address, monmap);
    await this.run('ceph-mon', '--mkfs', '-i', 'a', '--monmap', monmap);
    this.spawn('ceph-mon', '-f', '-i', 'a');
    const uuids = Array.from({ length: osds }, () => randomUUID());
    for (const [id, uuid] of uuids.entries()) await this.run('ceph', 'osd', 'new', uuid, `${id}`);
    await Promise.all(uuids.map((uuid, id) => this.startOsd(id, uuid)));
  }

  async createPool({ name, dataShards, extraShards }: Redundancy): Promise<void> {
    const create = ['osd', 'pool', 'create', name, `${PLACEMENT_GROUPS}`, `${PLACEMENT_GROUPS}`];
    if (dataShards === 1) return this.run('ceph', ...create, 'replicated', `--size=${1 + extraShards}`);
    await this.run('ceph', 'osd', 'erasure-code-profile', 'set', name, `k=${dataShards}`, `m=${extraShards}`, 'crush-failure-domain=osd');
    await this.run('ceph', ...create, 'erasure', name);
  }

  /** Resolves when its metadata server is active. */
  async createFileSystem(): Promise<void> {
    const pools = ['metadata', 'data'];
    for (const pool of pools) await this.run('ceph', 'osd', 'pool', 'create', pool, `${FILE_SYSTEM_GROUPS}`, `${FILE_SYSTEM_GROUPS}`);
    await this.run('ceph', 'fs', 'new', 'bench', ...pools);
    await mkdir(join(this.dir, 'mds.a'));
    await this.untilReady(
      this.spawn('ceph-mds', '-f', '-i', 'a'),
      async () => ((await this.ask('mds.a', 'status')) as { state: string }).state === 'up:active',
    );
  }

  /** Creates the mount point. The caller unmounts it. */
  async mount(directory: string): Promise<void> {
    await mkdir(directory);
    const { dev } = await stat(directory);
    const client = this.spawn('ceph-fuse', '-f', `--admin-socket=${directory}.asok`, directory);
    await this.untilReady(client, async () => (await stat(directory)).dev !== dev);
  }

  /** Runs a Ceph program on this cluster until it exits. */
  async run(program: string, ...args: string[]): Promise<void> {
    const { env, signal, dir: cwd } = this;
    const running = promisify(execFile)(program, ['-c', this.config, ...args], { env, signal, cwd, timeout: COMMAND_TIMEOUT_MS });
    this.track(running.child);
    await running;
  }

  /** Starts a Ceph program that runs until `kill` or `stop`. */
  spawn(program: string, ...args: string[]): ChildProcess & { readonly pid: number } {
    const child = spawn(program, ['-c', this.config, ...args], { env: this.env, cwd: this.dir, stdio: 'ignore' });
    child.on('error', () => undefined);
    if (child.pid === undefined) throw new Error(`${program} could not be started`);
    this.track(child);
    return child as ChildProcess & { readonly pid: number };
  }

  async kill(child: ChildProcess): Promise<void> {
    if (this.children.has(child) && child.kill('SIGKILL')) await once(child, 'exit');
  }

  /** The counters of a daemon or client, such as `osd.0`, from its admin socket. */
  async perfDump(name: string): Promise<PerfDump> {
    return (await this.ask(name, 'perf dump')) as PerfDump;
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.children, (child) => this.kill(child)));
    await this.ports.release();
  }

  private async ask(name: string, prefix: string): Promise<unknown> {
    const socket = connect({ path: join(this.dir, `${name}.asok`), signal: AbortSignal.timeout(ADMIN_TIMEOUT_MS) });
    socket.write(`${JSON.stringify({ prefix })}\0`);
    const reply = Buffer.concat((await socket.toArray()) as Buffer[]);
    return JSON.parse(reply.subarray(LENGTH_BYTES).toString());
  }

  /** `isReady` may fail while the program starts. */
  private async untilReady(child: ChildProcess, isReady: () => Promise<boolean>): Promise<void> {
    const poll = (): Promise<boolean> => {
      this.signal.throwIfAborted();
      if (!this.children.has(child))
        throw new Error(`${child.spawnfile} ended with ${child.exitCode ?? child.signalCode} while it started`);
      return isReady().catch(() => false);
    };
    if (!(await pollUntil(poll, READY))) throw new Error(`${child.spawnfile} was not ready within ${READY.timeoutMs / 1000} s`);
  }

  private async startOsd(id: number, uuid: string): Promise<void> {
    await mkdir(join(this.dir, `osd.${id}`));
    await this.run('ceph-osd', '--mkfs', '-i', `${id}`, '--osd-uuid', uuid);
    this.osdPids[id] = this.spawn('ceph-osd', '-f', '-i', `${id}`).pid;
  }

  private track(child: ChildProcess): void {
    this.children.add(child);
    child.once('exit', () => this.children.delete(child));
  }
}

function configOf(dir: string, fsid: string, monitorAddress: string): string {
  return `[global]
fsid = ${fsid}
mon_host = ${monitorAddress}
ms_bind_msgr1 = false
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
run_dir = ${dir}
crash_dir = ${dir}
keyring = ${dir}/keyring
admin_socket = ${dir}/$name.asok
log_file = ${dir}/$name.log
mon_cluster_log_file = ${dir}/cluster.log
mon_data = ${dir}/$name
mds_data = ${dir}/$name
osd_data = ${dir}/$name
osd_objectstore = bluestore
bluestore_block_size = ${OSD_BYTES}
osd_crush_chooseleaf_type = 0
osd_pool_default_size = 1
mon_allow_pool_size_one = true

[mds]
public_addr = 127.0.0.1

[osd]
public_addr = 127.0.0.1
cluster_addr = 127.0.0.1
`;
}
