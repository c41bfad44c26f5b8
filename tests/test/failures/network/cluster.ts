import { execFile, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { until } from '@daos/gurt/testing';

import { WORKSPACE } from '../../../src/index.js';
import { ended } from '../../../src/mounts.js';
import { Hosts } from './hosts.js';

export const SERVERS = ['storage1', 'storage2', 'storage3', 'storage4'];
export const CLIENTS = ['client1', 'client2'];
export const FABRIC_PORT = 31_416;
export const exec = promisify(execFile);
const INSECURE = { transport_config: { allow_insecure: true } };
const program = (app: string, name: string): string[] => [process.execPath, join(WORKSPACE, 'apps', app, 'bin', `${name}.mjs`)];

/** Four servers, each on a disk of its own, and two client hosts with an agent and a mount. All timeouts are the defaults. */
export class Cluster {
  readonly dir = mkdtempSync(join(tmpdir(), 'daos-net-'));
  private readonly servers = new Map<string, ChildProcess>();
  private readonly helpers: ChildProcess[] = [];
  private readonly mounted: string[] = [];
  hosts!: Hosts;

  async start(): Promise<void> {
    this.hosts = await Hosts.start([...SERVERS, ...CLIENTS]);
    const addresses = SERVERS.map((name) => this.hosts.addressOf(name));
    const replicas = addresses.slice(0, 3);
    for (const name of SERVERS) await this.addServer(name, replicas);
    this.write('control.yml', { hostlist: addresses, ...INSECURE });
    await this.dmg('system', 'init');
    await this.dmg('pool', 'create', '--scm-size=128MiB', '--nvme-size=128MiB', 'tank');
    for (const name of CLIENTS) await this.addAgent(name, replicas);
    await this.daos('container', 'create', 'tank', 'home', '--type=POSIX', '--properties=rd_fac:1');
    for (const name of CLIENTS) await this.addMount(name);
  }

  path(name: string, part: 'disk' | 'run' | 'mount' | 'image'): string {
    return join(this.dir, name, part);
  }

  envOf(client: string): NodeJS.ProcessEnv {
    return { DAOS_AGENT_DRPC_DIR: this.path(client, 'run') };
  }

  dmg(...args: string[]): Promise<string> {
    return this.hosts.run('client1', [...program('dmg', 'dmg'), '-o', join(this.dir, 'control.yml'), ...args]);
  }

  daos(...args: string[]): Promise<string> {
    return this.hosts.run('client1', [...program('daos', 'daos'), ...args], this.envOf('client1'));
  }

  startServer(name: string): void {
    const command = [...program('server', 'daos_server'), 'start', '-o', join(this.dir, `${name}.yml`)];
    this.servers.set(name, this.hosts.spawn(name, command));
  }

  /** To the server and its engine. */
  async signalServer(name: string, signal: NodeJS.Signals): Promise<void> {
    const server = this.servers.get(name)!;
    const { stdout } = await exec('sh', ['-c', `cat /proc/${server.pid}/task/*/children || true`]);
    server.kill(signal);
    for (const pid of stdout.match(/\d+/g) ?? []) await exec('sh', ['-c', `kill -${signal.slice(3)} ${pid} || true`]);
    if (signal === 'SIGKILL' && server.signalCode === null) await ended(server);
  }

  async remove(keepsLogs: boolean): Promise<void> {
    for (const helper of this.helpers) helper.kill('SIGKILL');
    for (const name of this.servers.keys()) await this.signalServer(name, 'SIGKILL');
    for (const directory of this.mounted) await exec('umount', ['--lazy', directory]);
    this.hosts.stop();
    for (const path of keepsLogs ? SERVERS : ['']) rmSync(join(this.dir, path), { recursive: true, force: true });
  }

  private async addServer(name: string, replicas: readonly string[]): Promise<void> {
    const [disk, run] = [this.path(name, 'disk'), this.path(name, 'run')];
    for (const directory of [disk, run]) mkdirSync(directory, { recursive: true });
    await exec('sh', ['-ec', 'truncate -s 4G "$0.ext4"; mkfs.ext4 -q "$0.ext4"; mount -o loop "$0.ext4" "$0"', disk]);
    this.mounted.push(disk);
    const storage = [
      { class: 'file', scm_mount: join(disk, 'daos/scm'), scm_size: 1 },
      { class: 'file', bdev_list: [join(disk, 'daos/data')], bdev_size: 1 },
    ];
    const engine = { targets: 1, fabric_iface: 'eth0', fabric_iface_port: FABRIC_PORT, log_file: join(this.dir, `${name}.engine.log`) };
    this.write(`${name}.yml`, {
      ...{
        mgmt_svc_replicas: replicas,
        provider: 'ofi+tcp',
        socket_dir: run,
        control_log_file: join(this.dir, `${name}.log`),
      },
      transport_config: { allow_insecure: true, server_hosts: ['10.77.0.0/24'] },
      // The same rank fails again and again.
      engine_auto_restart_min_delay: 1,
      engines: [{ ...engine, storage, env_vars: ['DAOS_REINT_BACKOFF=0', 'D_BUSY_POLL=0', 'DAOS_SCHED_UNIT_RUNTIME_MAX=0'] }],
    });
    this.startServer(name);
  }

  private async addAgent(name: string, replicas: readonly string[]): Promise<void> {
    const run = this.path(name, 'run');
    mkdirSync(run, { recursive: true });
    this.write(`${name}.yml`, { access_points: replicas, runtime_dir: run, log_file: join(this.dir, `${name}.log`), ...INSECURE });
    this.helpers.push(this.hosts.spawn(name, [...program('agent', 'daos_agent'), '-o', join(this.dir, `${name}.yml`)]));
    await until(() => existsSync(join(run, 'daos_agent.sock')), 100);
  }

  private async addMount(name: string): Promise<void> {
    const directory = this.path(name, 'mount');
    mkdirSync(directory);
    const command = [...program('dfuse', 'dfuse'), '-f', directory, 'tank', 'home', '--disable-wb-cache'];
    const env = { ...this.envOf(name), DAOS_PARENT_WATCH: '1' };
    const dfuse = this.hosts.spawn(name, command, { env, stdio: ['pipe', 'pipe', 'ignore'] });
    this.helpers.push(dfuse);
    await once(dfuse.stdout!, 'data');
    this.mounted.push(directory);
  }

  private write(name: string, config: object): void {
    writeFileSync(join(this.dir, name), JSON.stringify(config, undefined, 1));
  }
}
