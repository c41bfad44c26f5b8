import { once } from 'node:events';

import { errorMessage, steadyOutput } from '@daos/gurt';

import type { ClientHost } from '../clients/client_host.js';
import { probePool, probeServer, problemOf, type Probe } from '../clients/probes.js';
import { Supervisor, type Restartable } from '../clients/supervisor.js';
import type { LockHandler } from '../folder_lock.js';
import { CONTAINER_LABEL, type LocalSystem } from '../local_system.js';
import { LocalMount } from '../mount.js';
import { storageStatus, type StorageStatus } from '../storage/storage_status.js';
import type { MountFlags } from './options.js';

const EXIT_INTERRUPTED = 130;

/** The reply to the requests `status`, `check` and `stop`. */
export interface ServiceStatus {
  readonly state: 'starting' | 'running' | 'stopping' | 'stopped' | 'failed';
  readonly pid: number;
  readonly addresses: Readonly<Partial<Record<'network' | 'mount' | 's3' | 'files' | 'metrics' | 'console', string>>>;
  /** Why other hosts cannot connect. */
  readonly network_problem?: string | undefined;
  /** The pid is null for one that is down. `check` adds why one that runs does not serve. */
  readonly processes: readonly {
    readonly name: string;
    readonly pid: number | null;
    readonly problem?: string | undefined;
    readonly warning?: string | undefined;
  }[];
  /** For `check`. A command that touched a hung disk itself could not exit. */
  readonly storage?: StorageStatus | undefined;
}

export function printStep(step: string): void {
  process.stdout.write(`  ${step}\n`);
}

/** A command that stays in the foreground and keeps its processes running, until a signal or `daos_local stop`. */
export class Service {
  readonly addresses: { -readonly [Name in keyof ServiceStatus['addresses']]: string } = {};
  private readonly controller = new AbortController();
  readonly interrupted = once(this.controller.signal, 'abort').then(() => undefined);
  private readonly supervisor = new Supervisor(printStep);
  private readonly parts: Restartable[] = [];
  private readonly omitted: string[] = [];
  private state: ServiceStatus['state'] = 'starting';
  private system: LocalSystem | undefined;
  private running: Promise<void> | undefined;

  /** Aborted when the service is told to stop. */
  get signal(): AbortSignal {
    return this.controller.signal;
  }

  readonly onRequest: LockHandler = async (request) => {
    if (request === 'stop') {
      this.controller.abort();
      await this.running?.catch(() => undefined);
    }
    const before = this.state;
    const [isCheck, wasRunning] = [request === 'check', before === 'running'];
    const [problems, storage] = await Promise.all([
      isCheck && wasRunning ? this.check() : undefined,
      // Without it, the command tests the storage itself, and reports the error.
      isCheck && this.system ? storageStatus(this.system.folder, wasRunning, true).catch(() => undefined) : undefined,
    ]);
    // A start that has ended meanwhile was not tested.
    const state = wasRunning ? this.state : before;
    const all = [...(this.system?.processes() ?? []), ...this.parts.map((part) => part.process)];
    const warningOf = (name: string): string | undefined => this.parts.find((part) => part.process.name === name)?.warning;
    const processes = [
      ...all.map(({ name, pid, isRunning }) => ({
        name,
        pid: isRunning ? pid : null,
        problem: problems?.get(name),
        warning: warningOf(name),
      })),
      ...this.omitted.map((name) => ({ name, pid: null })),
    ];
    const { address: network, problem: network_problem } = this.system?.relay ?? {};
    const addresses = { ...(network !== undefined && { network }), ...this.addresses };
    return JSON.stringify({ state, pid: process.pid, addresses, network_problem, processes, storage } satisfies ServiceStatus);
  };

  /** By process name. The probes run here because a mount and a pool may admit only this account. */
  private async check(): Promise<Map<string, string | undefined>> {
    const { system, parts } = this;
    const probes = new Map<string, Probe>(parts.map((part) => [part.process.name, async (signal) => part.check?.(signal)]));
    if (system) {
      for (const { name } of system.processes()) {
        const [program, index = 0] = name.split('.');
        if (program === 'daos_agent') probes.set(name, (signal) => probePool(system.agentDir, signal));
        else probes.set(name, (signal) => probeServer(system.folder, Number(index), signal));
      }
    }
    return new Map(await Promise.all([...probes].map(async ([name, probe]) => [name, await problemOf(probe)] as const)));
  }

  /** Parts stop in the reverse order. */
  add(part: Restartable): void {
    this.parts.push(part);
    this.supervisor.watch(part);
  }

  /** Goes on without a process that has failed to start. The status shows it as down. */
  omit(name: string, error: unknown): void {
    this.omitted.push(name);
    printStep(`WARNING: running without ${name} until the next start: ${errorMessage(error)}`);
  }

  async mount(host: ClientHost, { mount: directory, async, multiUser }: MountFlags): Promise<void> {
    if (directory === undefined) return;
    const mount = await LocalMount.start(host, directory, { async, multiUser, onStep: printStep, signal: this.signal });
    this.add(mount);
    this.addresses.mount = mount.directory;
    process.stdout.write(`Container ${CONTAINER_LABEL} is mounted at ${mount.directory}\n`);
  }

  /** `start` returns the message that says that the service is ready. `system` is stopped last. Sets the exit status. */
  run(start: () => Promise<string>, system?: LocalSystem): Promise<void> {
    steadyOutput();
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => this.controller.abort());
    this.system = system;
    return (this.running = this.serve(start).finally(() => this.stop()));
  }

  private async serve(start: () => Promise<string>): Promise<void> {
    const ready = await start().catch((error: unknown) => {
      if (!this.signal.aborted) throw error;
      return '';
    });
    if (this.signal.aborted) return void (process.exitCode = EXIT_INTERRUPTED);
    this.state = 'running';
    process.stdout.write(ready);
    const failure = await Promise.race([this.interrupted, this.system?.unexpectedExit() ?? this.interrupted]);
    if (failure !== undefined) throw new Error(failure);
  }

  private async stop(): Promise<void> {
    const isAnnounced = this.state === 'running' || this.signal.aborted;
    this.state = 'stopping';
    if (isAnnounced) process.stdout.write('\nStopping ... ');
    await this.supervisor.close();
    const results: boolean[] = [];
    for (const part of [...this.parts].reverse()) if (part.process.isRunning) results.push(await part.process.stop());
    const isClean = ![...results, await this.system?.stop()].includes(false);
    this.state = isClean ? 'stopped' : 'failed';
    if (!isClean) process.exitCode ??= 1;
    if (isAnnounced) process.stdout.write(isClean ? 'stopped\n' : 'stopped, but not cleanly: see the logs\n');
  }
}
