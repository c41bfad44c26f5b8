import { open, readdir } from 'node:fs/promises';
import { getSystemErrorName } from 'node:util';

import { spawnOn, type ClientHost } from './clients/client_host.js';
import type { Restartable } from './clients/supervisor.js';
import { CONTAINER_LABEL, POOL_LABEL } from './local_system.js';
import { DFUSE_TYPES, mountsAt, prepareMountPoint, statfsErrno } from './mount_point.js';
import type { ManagedProcess } from './process.js';

export interface LocalMountOptions {
  /** As `dfuse --async`. */
  readonly async?: boolean | undefined;
  /** As `dfuse --multi-user`. */
  readonly multiUser?: boolean | undefined;
  readonly onStep?: (step: string) => void;
  /** Cancels the start. */
  readonly signal?: AbortSignal;
}

/** The system's container as a folder, by a `dfuse` of its own. */
export class LocalMount implements Restartable {
  readonly mayExit = true;
  readonly buffersWrites = true;
  /** A process cannot be killed while the mount holds its request, so there is one at a time. */
  private probe: Promise<number | undefined> | undefined;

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
    const flags = [...(options.async ? ['--async'] : []), ...(options.multiUser ? ['--multi-user'] : [])];
    const process = spawnOn(host, ['dfuse', 'dfuse', '-f', ...flags, directory, POOL_LABEL, CONTAINER_LABEL]);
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

  async check(): Promise<void> {
    if (!isMounted(this.directory)) throw new Error(`${this.directory} is not mounted`);
    const errno = await (this.probe ??= statfsErrno(this.directory).finally(() => (this.probe = undefined)));
    if (errno !== 0)
      throw new Error(`${this.directory} ${errno === undefined ? 'does not respond' : `fails with ${getSystemErrorName(-errno)}`}`);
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
  return DFUSE_TYPES.includes(mountsAt(directory).at(-1)?.type ?? '');
}
