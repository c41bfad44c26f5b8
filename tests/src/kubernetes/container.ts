import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { quantity, type ContainerSpec } from './objects.js';
import { succeeds, type Sandbox } from './sandbox.js';

const CPU_PERIOD_US = 100_000;

export interface Mount {
  readonly source: string;
  readonly destination: string;
  readonly readOnly?: boolean | undefined;
}

/** What containers run in: an unpacked image, or a stand-in that is assembled from mounts. */
export interface Image {
  readonly root: string;
  readonly env: readonly string[];
  readonly mounts: readonly Mount[];
}

/** What a container gets from its pod. */
export interface Placement {
  readonly image: Image;
  readonly hostName: string;
  readonly networkNamespace: string;
  readonly sharesPids: boolean;
  readonly uid: number;
  readonly gid: number;
  readonly mounts: readonly Mount[];
}

/** One run of a container under runc, with the user, capabilities and cgroup limits of its specification. */
export class Container {
  /** The exit status. */
  readonly exited: Promise<number | null>;
  private readonly id = `daos-test-${randomUUID()}`;
  private readonly logFile: string;
  private readonly runc: ChildProcess;

  constructor(
    private readonly sandbox: Sandbox,
    readonly spec: ContainerSpec,
    placement: Placement,
  ) {
    const bundle = join(sandbox.directory, this.id);
    mkdirSync(bundle);
    writeFileSync(join(bundle, 'config.json'), JSON.stringify(runtimeConfig(spec, placement, this.id)));
    this.logFile = join(bundle, 'output');
    this.runc = sandbox.background(['runc', 'run', '--bundle', bundle, this.id], this.logFile);
    this.exited = once(this.runc, 'exit').then(() => this.runc.exitCode);
  }

  get log(): string {
    return readFileSync(this.logFile, 'utf8');
  }

  get isRunning(): boolean {
    return this.runc.exitCode === null && this.runc.signalCode === null;
  }

  exec(...command: readonly string[]): Promise<string> {
    return this.sandbox.run('runc', 'exec', this.id, ...command);
  }

  /** Signals the first process, and returns the exit status. */
  async stop(signal: NodeJS.Signals): Promise<number | null> {
    // runc refuses until it has created the container.
    while (this.isRunning && !(await succeeds(this.sandbox.run('runc', 'kill', this.id, signal))));
    return this.exited;
  }
}

/** The `config.json` of the OCI runtime specification. */
function runtimeConfig(spec: ContainerSpec, placement: Placement, id: string): object {
  const { image, hostName } = placement;
  const { runAsUser = placement.uid, readOnlyRootFilesystem, capabilities } = spec.securityContext;
  const env = new Map((spec.env ?? []).map(({ name, value = hostName }) => [name, value]));
  const caps = (capabilities.add ?? []).map((name) => `CAP_${name}`);
  const { cpu, memory } = spec.resources.limits ?? {};
  const own = ['mount', 'uts', 'ipc', ...(placement.sharesPids ? [] : ['pid'])].map((type) => ({ type }));
  return {
    ociVersion: '1.0.2',
    hostname: hostName,
    root: { path: image.root, readonly: readOnlyRootFilesystem },
    process: {
      args: spec.command.map((word) => word.replace(/\$\((\w+)\)/g, (text, name: string) => env.get(name) ?? text)),
      env: [...image.env, ...[...env].map((pair) => pair.join('='))],
      cwd: '/',
      user: { uid: runAsUser, gid: placement.gid },
      capabilities: { bounding: caps, effective: caps, permitted: caps },
      noNewPrivileges: true,
    },
    mounts: [
      { destination: '/proc', type: 'proc', source: 'proc' },
      { destination: '/dev', type: 'tmpfs', source: 'tmpfs', options: ['mode=755'] },
      { destination: '/dev/shm', type: 'tmpfs', source: 'shm', options: ['mode=1777', 'size=64m'] },
      { destination: '/sys', type: 'sysfs', source: 'sysfs', options: ['ro'] },
      { destination: '/sys/fs/cgroup', type: 'cgroup', source: 'cgroup', options: ['ro'] },
      ...[...image.mounts, ...placement.mounts].map(({ source, destination, readOnly }) => ({
        source,
        destination,
        options: ['bind', readOnly ? 'ro' : 'rw'],
      })),
    ],
    linux: {
      // A relative path is below the cgroup of the test.
      cgroupsPath: id,
      namespaces: [...own, { type: 'network', path: `/run/netns/${placement.networkNamespace}` }],
      resources: {
        ...(memory && { memory: { limit: quantity(memory) } }),
        ...(cpu && { cpu: { quota: quantity(cpu) * CPU_PERIOD_US, period: CPU_PERIOD_US } }),
      },
    },
  };
}
