import { join } from 'node:path';

import { pollUntil } from '@daos/gurt';

import { CONTAINER_LABEL, POOL_LABEL, type LocalSystem } from './local_system.js';
import { DFUSE_TYPE, mountsAt, prepareMountPoint } from './mount_point.js';
import { ManagedProcess } from './process.js';

const READY_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 20_000;
const LOOK_MS = 50;

export interface LocalMountOptions {
  /** As `dfuse --async`. */
  readonly async?: boolean | undefined;
}

/** The system's container as a folder, by a `dfuse` of its own. */
export class LocalMount {
  private constructor(
    readonly directory: string,
    private readonly process: ManagedProcess,
  ) {}

  /** Mounts on a directory, which is created if necessary; see `prepareMountPoint`. Throws dfuse's error if that fails. */
  static async start(system: LocalSystem, path: string, { async: isAsync = false }: LocalMountOptions = {}): Promise<LocalMount> {
    const directory = await prepareMountPoint(path, `daos://${POOL_LABEL}/${CONTAINER_LABEL}`);
    const { dir, logDir } = system.folder;
    const words = ['-f', ...(isAsync ? ['--async'] : []), directory, POOL_LABEL, CONTAINER_LABEL];
    const process = ManagedProcess.start('dfuse', system.program('dfuse', 'dfuse', ...words), {
      cwd: dir,
      logFile: join(logDir, 'dfuse.out'),
      env: { DAOS_AGENT_DRPC_DIR: system.agentDir },
    });
    await pollUntil(() => isMounted(directory) || !process.isRunning, { everyMs: LOOK_MS, timeoutMs: READY_TIMEOUT_MS });
    if (!isMounted(directory)) {
      await process.stop(STOP_TIMEOUT_MS);
      throw new Error(`${directory} could not be mounted: ${process.logTail(1)}`);
    }
    return new LocalMount(directory, process);
  }

  get pid(): number {
    return this.process.pid;
  }

  /** True when it ended in order. */
  stop(): Promise<boolean> {
    return this.process.stop(STOP_TIMEOUT_MS);
  }
}

function isMounted(directory: string): boolean {
  return mountsAt(directory).at(-1)?.type === DFUSE_TYPE;
}
