import { execFile, spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';

import { outsideNx } from '../../../src/index.js';

const exec = promisify(execFile);
const SWITCH = 'switch';

/** Hosts with a network namespace and a name each, on a private bridge. They share this machine's file systems. */
export class Hosts {
  private readonly holders = new Map<string, ChildProcess>();

  private constructor(readonly names: readonly string[]) {}

  static async start(names: readonly string[]): Promise<Hosts> {
    const hosts = new Hosts(names);
    for (const name of [SWITCH, ...names]) {
      const holder = spawn('unshare', ['--net', '--uts', 'sh', '-ec', `hostname ${name}; ip link set lo up; echo; exec cat`]);
      await once(holder.stdout, 'data');
      hosts.holders.set(name, holder);
    }
    await hosts.shell(SWITCH, 'ip link add net type bridge; ip link set net up');
    for (const name of names) {
      const { pid } = hosts.holders.get(name)!;
      await hosts.shell(SWITCH, `ip link add ${name} type veth peer name eth0 netns ${pid}; ip link set ${name} master net up`);
      await hosts.shell(name, `ip address add ${hosts.addressOf(name)}/24 dev eth0; ip link set eth0 up`);
    }
    return hosts;
  }

  addressOf(name: string): string {
    return `10.77.0.${this.names.indexOf(name) + 1}`;
  }

  spawn(name: string, command: readonly string[], options: SpawnOptions = {}): ChildProcess {
    return spawn('nsenter', this.enter(name, command), { stdio: 'ignore', ...options, env: { ...outsideNx(), ...options.env } });
  }

  async run(name: string, command: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    return (await exec('nsenter', this.enter(name, command), { env: { ...outsideNx(), ...env } })).stdout;
  }

  /** The host drops the incoming packets that match an nftables expression. */
  async drop(name: string, match: string): Promise<void> {
    const chain = 'add table ip faults; add chain ip faults in { type filter hook input priority 0; }';
    await this.run(name, ['nft', `${chain}; add rule ip faults in ${match} drop`]);
  }

  deafen(name: string, to: string): Promise<void> {
    return this.drop(name, `ip saddr ${this.addressOf(to)}`);
  }

  async heal(): Promise<void> {
    await Promise.all(this.names.map((name) => this.run(name, ['nft', 'flush ruleset'])));
  }

  stop(): void {
    for (const holder of this.holders.values()) holder.kill('SIGKILL');
  }

  private shell(name: string, script: string): Promise<string> {
    return this.run(name, ['sh', '-ec', script]);
  }

  private enter(name: string, command: readonly string[]): string[] {
    return [`--target=${this.holders.get(name)!.pid}`, '--net', '--uts', ...command];
  }
}
