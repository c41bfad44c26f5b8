// The second half of a handover: what containers store about an account.
import type { Container, Pool } from '@daos/client';
import { handOverFiles } from '@daos/dfs/internal';
import { errorMessage } from '@daos/gurt';
import { Administration, handOverGrants } from '@daos/s3/internal';
import { AccessKeys, KEYS_CONTAINER } from '@daos/s3/keys';

import { ownIdentity, type Account } from './account.js';
import { unlessRefused } from './acting.js';

const PROGRESS_ENTRIES = 100_000;

export interface ContentHandover {
  readonly from: Account;
  /** The account of this process. */
  readonly to: Account;
  /** UUIDs. Default: all. */
  readonly containers?: readonly string[] | undefined;
  readonly signal: AbortSignal;
  readonly onStep: (step: string) => void;
}

/** Returns the UUIDs of the containers that have failed. They must not stop the start: only a running system can repair them, or free space. */
export async function handOverContent(pool: Pool, handover: ContentHandover): Promise<string[]> {
  const { containers, signal, onStep } = handover;
  const [from, to] = [{ ...handover.from, groups: [handover.from.group] }, await ownIdentity()];
  const all = await pool.contList();
  const hasGateway = all.some(({ label }) => label === KEYS_CONTAINER);
  const handOver = async (uuid: string, label: string | undefined): Promise<void> => {
    if (label === KEYS_CONTAINER) {
      await using keys = await unlessRefused(AccessKeys.open(pool, { create: false }));
      return await keys?.handOver(from, to);
    }
    await using container = await unlessRefused(pool.contOpen(uuid, { mode: 'rw' }));
    if (!container || (await container.query()).layoutType !== 'POSIX') return;
    // The policy comes first: its denials must apply to the keys even if the files fail.
    await using admin = hasGateway ? await unlessRefused(Administration.open(pool)) : undefined;
    if (admin && label !== undefined) await handOverGrants(admin, label, { from, to, signal });
    await handOverTree(container, handover);
  };
  const failed: string[] = [];
  for (const { uuid, label } of all.filter((each) => containers?.includes(each.uuid) ?? true)) {
    try {
      await handOver(uuid, label);
    } catch (error) {
      signal.throwIfAborted();
      onStep(`WARNING: container ${label ?? uuid} was not taken over completely; the next start tries again: ${errorMessage(error)}`);
      failed.push(uuid);
    }
  }
  return failed;
}

async function handOverTree(container: Container, { from, to, signal, onStep }: ContentHandover): Promise<void> {
  const isSameGroup = from.group === to.group;
  let [count, reported] = [0, 0];
  const onProgress = (entries: number): void => {
    signal.throwIfAborted();
    count += entries;
    if (count - reported >= PROGRESS_ENTRIES) onStep(`container ${container.label ?? container.uuid}: ${(reported = count)} files so far`);
  };
  if (from.uid !== to.uid || (isSameGroup && from.gid !== to.gid)) await handOverFiles(container, { from, to, isSameGroup, onProgress });
}
