import { spawn, spawnSync } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsContCreate } from '@daos/dfs';
import { type LocalSystem, POOL_LABEL } from '@daos/local-app';

import { inTemporaryDirectory, withTemporarySystem } from '../measure/temporary.js';
import { CephCluster } from '../references/ceph_cluster.js';

const CONTAINER = 'mount_perf';
const MOUNT_TIMEOUT_MS = 60_000;
const UNMOUNT_TIMEOUT_MS = 60_000;

export interface Workspace {
  /** Empty at first. */
  readonly directory: string;
  readonly dfusePid?: number | undefined;
  /** The same directory in another mount. */
  readonly second?: Workspace | undefined;
}

/** A file system under test. */
export interface Place {
  readonly name: string;
  /** Provides a workspace for the duration of `work`, and removes it afterwards. */
  use(work: (workspace: Workspace) => Promise<void>): Promise<void>;
}

/** A file system that is already mounted. Only a new subdirectory of `parent` is touched. `second`: `parent` in another mount. */
export function directoryPlace(name: string, parent: string, second?: string): Place {
  const workspaceAt = (directory: string): Workspace => ({
    directory,
    second: second === undefined ? undefined : { directory: join(second, basename(directory)) },
  });
  return { name, use: (work) => inTemporaryDirectory(parent, (directory) => work(workspaceAt(directory))) };
}

/**
 * A dfuse mount. Each use has a new system under `parent`, so that no background work, such as aggregation, is charged to the next place.
 * The system has as many engines as the redundancy factor needs.
 */
export function dfusePlace(flags: readonly string[], parent: string, rdFac: number, targets?: number): Place {
  return {
    name: ['dfuse', ...flags].join(' '),
    use: (work) =>
      withTemporarySystem(parent, { engines: rdFac + 1, targets }, async (system, root) => {
        await createContainer(system, rdFac);
        let mounts = 0;
        const onNewMount = <T>(use: (workspace: Workspace) => Promise<T>): Promise<T> =>
          whileMounted(system, { directory: join(root, `mount${++mounts}`), container: CONTAINER, flags }, use);
        await onNewMount((first) => onNewMount((second) => work({ ...first, second })));
      }),
  };
}

/** Two ceph-fuse mounts of a new cluster under `parent`, with one OSD and one copy. */
export function cephfsPlace(parent: string, signal: AbortSignal): Place {
  return {
    name: 'CephFS',
    use: (work) =>
      inTemporaryDirectory(parent, async (root) => {
        const cluster = new CephCluster(root, signal);
        const mounts = [join(root, 'mount1'), join(root, 'mount2')] as const;
        try {
          await cluster.start(1);
          await cluster.createFileSystem();
          for (const directory of mounts) await cluster.mount(directory);
          await work({ directory: mounts[0], second: { directory: mounts[1] } });
        } finally {
          await cluster.stop();
          for (const directory of mounts) removeStaleMount(directory);
        }
      }),
  };
}

/** Creates a workspace within another. */
export async function subdirectoryOf(workspace: Workspace, name: string): Promise<Workspace> {
  const within = (parent: Workspace): Workspace => ({
    ...parent,
    directory: join(parent.directory, name),
    second: parent.second && within(parent.second),
  });
  await mkdir(join(workspace.directory, name));
  return within(workspace);
}

async function createContainer(system: LocalSystem, rdFac: number): Promise<void> {
  const daos = await daosInit({ agentDir: system.agentDir });
  try {
    const pool = await daos.poolConnect(POOL_LABEL, { mode: 'rw' });
    await dfsContCreate(pool, { label: CONTAINER, props: { rd_fac: String(rdFac), rd_lvl: 'rank' } });
  } finally {
    await daos.close();
  }
}

interface MountSettings {
  /** The mount point, which is created. */
  readonly directory: string;
  readonly container: string;
  readonly flags?: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

export async function whileMounted<T>(
  system: LocalSystem,
  { directory, container, flags = [], env: added }: MountSettings,
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  await mkdir(directory);
  const [program, ...args] = system.program('dfuse', 'dfuse', '--foreground', ...flags, directory, POOL_LABEL, container);
  const env = { ...process.env, ...added, DAOS_AGENT_DRPC_DIR: system.agentDir, DAOS_PARENT_WATCH: '1' };
  // Detached: Ctrl-C must stop the running job before it stops the mount.
  const dfuse = spawn(program, args, { env, stdio: ['pipe', 'pipe', 'inherit'], detached: true });
  const exited = new Promise<number | string | null>((resolve) => dfuse.once('exit', (code, signal) => resolve(code ?? signal)));
  const orKill = <T>(event: Promise<T>, timeoutMs: number): Promise<T> => {
    const timer = setTimeout(() => dfuse.kill('SIGKILL'), timeoutMs);
    return event.finally(() => clearTimeout(timer));
  };
  // dfuse prints its first line when the mount is ready.
  const ready = new Promise<'ready'>((resolve) => dfuse.stdout.once('data', () => resolve('ready')));
  const start = await orKill(Promise.race([ready, exited]), MOUNT_TIMEOUT_MS);
  if (start !== 'ready') throw new Error(`dfuse ended with ${start} before it had mounted`);
  let result: T;
  try {
    result = await work({ directory, dfusePid: dfuse.pid });
  } finally {
    dfuse.kill('SIGTERM');
    if ((await orKill(exited, UNMOUNT_TIMEOUT_MS)) !== 0) removeStaleMount(directory);
  }
  if (dfuse.exitCode !== 0) throw new Error(`dfuse ended with ${await exited}`);
  return result;
}

function removeStaleMount(directory: string): void {
  const [program, ...args] = process.getuid?.() === 0 ? (['umount', '-c', '-l'] as const) : (['fusermount3', '-u', '-z'] as const);
  spawnSync(program, [...args, directory], { stdio: 'ignore', timeout: UNMOUNT_TIMEOUT_MS });
}
