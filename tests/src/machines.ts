import { spawn, type ChildProcess } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { until } from '@daos/gurt/testing';

import { WORKSPACE, type CommandResult } from './commands.js';

const SYSTEMCTL = join(WORKSPACE, 'tests/src/systemctl.sh');
const NETWORK = '10.77.0';
/** The first process of the machines waits for all that others leave behind, as an init does. */
const REAPER = 'while :; do sleep 1; done';

/** Why this host cannot play several machines; undefined when it can. */
export function machinesMissing(): string | undefined {
  if (process.getuid?.() !== 0) return 'only the superuser can';
  const path = (process.env.PATH ?? '').split(':');
  const absent = ['unshare', 'nsenter', 'ip', 'dpkg'].find((name) => !path.some((folder) => isThere(join(folder, name))));
  return absent && `there is no ${absent}`;
}

function isThere(path: string): boolean {
  try {
    return readFileSync(path).length > 0;
  } catch {
    return false;
  }
}

/**
 * Machines with host names, users, root folders and network addresses of their own, on this host: each has what this host has, without the
 * workspace, and what it changes is its own. They see each other and nobody else, and are gone with the process that holds them.
 */
export class Machines {
  private constructor(
    private readonly folder: string,
    private readonly holder: ChildProcess,
    private readonly pid: number,
  ) {}

  /** With `hasWorkspace`, they can read the workspace, and run its programs. */
  static async start(names: readonly string[], shared: string, { hasWorkspace = false } = {}): Promise<Machines> {
    const folder = mkdtempSync(join(tmpdir(), 'daos-machines-'));
    const namespaces = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'private'];
    const holder = spawn('unshare', [...namespaces, 'sh', '-c', REAPER], { stdio: 'ignore' });
    let pid = NaN;
    while (Number.isNaN(pid)) {
      await sleep(20);
      if (holder.exitCode !== null) throw new Error('unshare: not permitted');
      pid = Number.parseInt(readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8'), 10);
    }
    const machines = new Machines(folder, holder, pid);
    const hosts = names.map((name, i) => `${NETWORK}.${i + 1} ${name}`).join('\n');
    const script = ['mount -t tmpfs tmpfs /run', 'mkdir /run/netns', 'ip link add net type bridge', 'ip link set net up'];
    for (const [i, name] of names.entries()) {
      const root = join(folder, name, 'root');
      for (const part of ['root', 'upper', 'work']) mkdirSync(join(folder, name, part), { recursive: true });
      const layers = `lowerdir=/,upperdir=${folder}/${name}/upper,workdir=${folder}/${name}/work`;
      script.push(
        `mount -t overlay overlay -o ${layers} ${root}`,
        // the workspace first: it may be below /tmp
        ...[WORKSPACE.slice(1), 'run', 'tmp'].map((path) => `mount -t tmpfs tmpfs ${root}/${path}`),
        ...(hasWorkspace ? [`mkdir -p ${root}${WORKSPACE}`, `mount --bind -o ro ${WORKSPACE} ${root}${WORKSPACE}`] : []),
        `mount -t proc proc ${root}/proc`,
        // what this host was interrupted at is not theirs to finish
        `rm -f ${root}/var/lib/dpkg/updates/*`,
        // indexing all manuals would take most of the time
        `rm -f ${root}/var/lib/man-db/auto-update`,
        // nobody is there to be asked
        `echo 'APT::Get::Assume-Yes "true";' > ${root}/etc/apt/apt.conf.d/99yes`,
        `mount --bind /dev ${root}/dev`,
        `mkdir ${root}/tmp/shared && mount --bind ${shared} ${root}/tmp/shared`,
        `install -m 755 ${SYSTEMCTL} ${root}/usr/local/bin/systemctl`,
        `ip netns add ${name}`,
        `ip link add port${i} type veth peer name eth0 netns ${name}`,
        `ip link set port${i} master net up`,
        `ip -n ${name} address add ${NETWORK}.${i + 1}/24 dev eth0`,
        `ip -n ${name} link set eth0 up`,
        `ip -n ${name} link set lo up`,
      );
    }
    const made = await machines.enter(['sh', '-ec', script.join('\n')], 60_000);
    if (made.code !== 0) throw new Error(`machines: ${made.stderr}`);
    for (const name of names) writeFileSync(join(folder, name, 'hosts'), `127.0.0.1 localhost\n${hosts}\n`);
    for (const name of names) await machines.enter(['cp', join(folder, name, 'hosts'), join(folder, name, 'root/etc/hosts')], 10_000);
    return machines;
  }

  /** Runs a command line in the shell of a machine. */
  run(name: string, command: string, { user = 'root', timeoutMs = 60_000 } = {}): Promise<CommandResult> {
    const login = user === 'root' ? [] : ['setpriv', '--reuid', user, '--regid', user, '--init-groups'];
    const shell = [
      'env',
      '-i',
      'PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
      'HOME=/root',
      'sh',
      '-c',
      `cd /tmp/shared && ${command}`,
    ];
    const root = join(this.folder, name, 'root');
    const inside = ['unshare', '--uts', 'sh', '-c', `hostname ${name} && exec chroot ${root} "$@"`, 'sh', ...login, ...shell];
    return this.enter(['nsenter', `--net=/run/netns/${name}`, ...inside], timeoutMs);
  }

  /** Ends all that runs there. */
  async remove(): Promise<void> {
    this.holder.kill('SIGKILL');
    await until(() => this.holder.exitCode !== null || this.holder.signalCode !== null, 20);
    // The kernel takes the mounts down after the last process.
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  }

  private enter(command: readonly string[], timeoutMs: number): Promise<CommandResult> {
    const started = performance.now();
    return new Promise((done, fail) => {
      const child = spawn('nsenter', ['--target', String(this.pid), '--mount', '--net', '--pid', '--', ...command], {
        stdio: ['ignore', 'pipe', 'pipe'],
        timeout: timeoutMs,
        killSignal: 'SIGKILL',
      });
      let stdout = '';
      let stderr = '';
      child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
      child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
      child.once('error', fail);
      child.once('close', (code, signal) => done({ code, signal, stdout, stderr, ms: performance.now() - started }));
    });
  }
}
