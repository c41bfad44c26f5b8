import { open, readdir } from 'node:fs/promises';

import { spawnOn, type ClientHost } from './clients/client_host.js';
import type { Restartable } from './clients/supervisor.js';
import { CONTAINER_LABEL, POOL_LABEL } from './local_system.js';
import { DFUSE_TYPE, mountsAt, prepareMountPoint } from './mount_point.js';
import type { ManagedProcess } from './process.js';

export interface LocalMountOptions {
  /** As `dfuse --async`. */
  readonly async?: boolean | undefined;
  readonly onStep?: (step: string) => void;
  /** Cancels the start. */
  readonly signal?: AbortSignal;
}

/** The system's container as a folder, by a `dfuse` of its own. */
export class LocalMount implements Restartable {
  readonly mayExit = true;

  private constructor(
    readonly directory: string,
    public process: ManagedProcess,
    private readonly host: ClientHost,
    private readonly options: LocalMountOptions,
  ) {}

  /** Mounts on a directory, which is created if necessary; see `prepareMountPoint`. Throws dfuse's error if that fails. */
  static async start(host: ClientHost, path: string, options: LocalMountOptions = {}): Promise<LocalMount> {
    const directory = await prepareMountPoint(path, `daos://${POOL_LABEL}/${CONTAINER_LABEL}`);
    await using below = await open(directory);
    const process = spawnOn(host, ['dfuse', 'dfuse', '-f', ...(options.async ? ['--async'] : []), directory, POOL_LABEL, CONTAINER_LABEL]);
    await process.untilReady(() => isMounted(directory), `${directory} could not be mounted`, options.signal);
    // A program may have written there while nothing was mounted.
    const [hidden] = await readdir(`/proc/self/fd/${below.fd}`).catch(() => []);
    if (hidden !== undefined)
      options.onStep?.(`WARNING: the mount hides local files in ${directory}, such as ${JSON.stringify(hidden)}: unmount it to reach them`);
    return new LocalMount(directory, process, host, options);
  }

  get pid(): number {
    return this.process.pid;
  }

  async restart(signal: AbortSignal): Promise<void> {
    this.process = (await LocalMount.start(this.host, this.directory, { ...this.options, signal })).process;
  }

  /** True when it ended in order. */
  stop(): Promise<boolean> {
    return this.process.stop();
  }
}

function isMounted(directory: string): boolean {
  return mountsAt(directory).at(-1)?.type === DFUSE_TYPE;
}
