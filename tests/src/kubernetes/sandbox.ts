import { spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, openSync, closeSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

/** The sandbox's own address; pods get others of this /24 network. */
export const NODE_ADDRESS = '10.78.0.1';
/** The first process reaps what others leave behind, and ends when the test's end of its standard input closes. */
const INIT = 'exec 3<&0; cat <&3 & wait';

/** Network, mount and PID namespaces that stand for a Kubernetes node. Nothing in them reaches this host's network, or outlives the test. */
export class Sandbox {
  readonly directory = mkdtempSync(join(tmpdir(), 'daos-kube-'));
  private pid = '';

  private constructor(private readonly holder: ChildProcess) {}

  static async start(): Promise<Sandbox> {
    const namespaces = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc', '--propagation', 'private'];
    const holder = spawn('unshare', [...namespaces, 'sh', '-c', `echo; ${INIT}`], { stdio: ['pipe', 'pipe', 'inherit'] });
    await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
    if (holder.exitCode !== null) throw new Error('unshare cannot create namespaces');
    const sandbox = new Sandbox(holder);
    sandbox.pid = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8').trim();
    await sandbox.script(
      'mount -t tmpfs tmpfs /run',
      'ip link set lo up',
      // Without an address of its own, the bridge takes that of a port, and changes it when the port leaves.
      'ip link add pods address 02:00:00:00:00:01 type bridge',
      `ip address add ${NODE_ADDRESS}/24 dev pods`,
      'ip link set pods up',
    );
    return sandbox;
  }

  spawn(command: readonly string[], stdio: StdioOptions): ChildProcess {
    const env = { PATH: process.env['PATH'], HOME: this.directory };
    return spawn('nsenter', ['--target', this.pid, '--mount', '--net', '--pid', '--', ...command], { stdio, env });
  }

  /** Starts a program that appends its output to `logFile`. */
  background(command: readonly string[], logFile: string): ChildProcess {
    const log = openSync(logFile, 'a');
    const child = this.spawn(command, ['ignore', log, log]);
    closeSync(log);
    return child;
  }

  /** Returns the standard output of a command. Throws its standard error when it fails. */
  async run(...command: string[]): Promise<string> {
    const child = this.spawn(command, ['ignore', 'pipe', 'pipe']);
    let [stdout, stderr] = ['', ''];
    child.stdout?.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
    child.stderr?.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    await once(child, 'close');
    if (child.exitCode !== 0) throw new Error(`${command.join(' ')}: ${stderr}${stdout}`);
    return stdout;
  }

  script(...lines: string[]): Promise<string> {
    return this.run('bash', '-ec', lines.join('\n'));
  }

  async remove(): Promise<void> {
    this.holder.stdin?.end();
    await until(() => this.holder.exitCode !== null || this.holder.signalCode !== null);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 20, retryDelay: 100 });
  }
}

export function succeeds(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(
    () => true,
    () => false,
  );
}
