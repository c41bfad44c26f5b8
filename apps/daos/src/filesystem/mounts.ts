import type { Container, Daos, Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { ContextError } from '@daos/control';
import { UsageError, type VerbContext } from '@daos/control/cli';
import { dfsMount, isDfsError, type Dfs, type DfsMountOptions } from '@daos/dfs';

import { findSnapshot } from '../container/at_snapshot.js';
import { requireWritable, snapshotOf, type Place } from '../place.js';
import { connectPool, withDaos } from '../session.js';
import { storageFailureOf } from './explanation.js';

/** The snapshot that `--snap` selects. */
export function snapOption({ options }: VerbContext): string | undefined {
  return typeof options.snap === 'string' ? options.snap : undefined;
}

/** As dfuse does, a command that writes enables the POSIX extension: hard links, special files and the sticky bit. */
export function mountOptions(place: Place, mode: 'ro' | 'rw', snap?: string): DfsMountOptions {
  if (mode === 'rw') requireWritable(place);
  if (mode === 'rw' && snap !== undefined) throw new UsageError('--snap needs a source in a container');
  const snapshot = snap ?? snapshotOf(place);
  return { mode, posix: mode === 'rw', ...(snapshot !== undefined && { snapshot }) };
}

/** As `dfsMount`, but the text of a snapshot may also be its epoch. */
async function mountFiles(container: Container, options: DfsMountOptions, signal: AbortSignal): Promise<Dfs> {
  const { snapshot } = options;
  return dfsMount(
    container,
    typeof snapshot === 'string' ? { ...options, snapshot: await findSnapshot(container, snapshot, signal) } : options,
  );
}

interface Opened {
  readonly pool: Pool;
  readonly container: Container;
  readonly files: Dfs;
}

/** The containers that a command works in, each mounted once. */
export class Mounts {
  private readonly opened = new Map<string, Opened>();

  constructor(
    private readonly daos: Daos,
    private readonly mode: 'ro' | 'rw',
    private readonly signal: AbortSignal,
    private readonly snap?: string,
  ) {}

  /** The file system that a place is in: that of a snapshot if the path has led through one. Refuses to write through a read-only mount. */
  async at(place: Place): Promise<Dfs> {
    const options = mountOptions(place, this.mode, this.snap);
    const key = `${place.pool}/${place.container}/${options.snapshot ?? ''}`;
    const opened = this.opened.get(key) ?? (await this.open(place.pool, place.container, options));
    this.opened.set(key, opened);
    return opened.files;
  }

  async close(): Promise<void> {
    for (const { pool, container, files } of this.opened.values()) {
      await files.umount();
      await container.close();
      await pool.close();
    }
  }

  private async open(poolId: string, id: string, options: DfsMountOptions): Promise<Opened> {
    const { signal, mode } = this;
    // A container may be changed through a connection that only reads the pool.
    const pool = await connectPool(this.daos, poolId, 'ro', signal).catch((error: unknown) => {
      throw poolFailure(poolId, error);
    });
    let container: Container | undefined;
    try {
      container = await pool.contOpen(id, { mode, signal });
      return { pool, container, files: await mountFiles(container, options, signal) };
    } catch (error) {
      await container?.close();
      await pool.close();
      throw containerFailure(poolId, id, error);
    }
  }
}

function poolFailure(pool: string, error: unknown): Error {
  if (isDaosError(error, 'NONEXIST')) return new ContextError(`no pool ${JSON.stringify(pool)} ("daos pool list" lists them)`, error);
  return new ContextError(`failed to connect to pool ${JSON.stringify(pool)}`, error);
}

function containerFailure(pool: string, container: string, error: unknown): Error {
  const name = `container ${JSON.stringify(container)}`;
  if (isDaosError(error, 'NONEXIST'))
    return new ContextError(`no ${name} in pool ${pool} ("daos container list ${pool}" lists them)`, error);
  // Who may open it but not read its properties cannot find its files.
  if (storageFailureOf(error)?.der === 'NO_PERM') {
    return new ContextError(
      `no permission for ${name} (its owner can grant it: "daos container update-acl ${pool} ${container} --entry=A::USER@:rwt")`,
      error,
    );
  }
  if (isDfsError(error, 'EINVAL') && !storageFailureOf(error))
    return new Error(`${name} has no file system: it is not of type POSIX`, { cause: error });
  return new ContextError(`failed to open ${name}`, error);
}

/** Runs `work` with containers to be mounted in `mode`. */
export async function withMounts<T>(context: VerbContext, mode: 'ro' | 'rw', work: (mounts: Mounts) => Promise<T>): Promise<T> {
  return withDaos(context, async (daos) => {
    const mounts = new Mounts(daos, mode, context.signal, snapOption(context));
    try {
      return await work(mounts);
    } finally {
      await mounts.close().catch(() => undefined);
    }
  });
}
