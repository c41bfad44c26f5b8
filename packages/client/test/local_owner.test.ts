import { chmodSync, chownSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { DaosError } from '@daos/common';

import { orAsLocalOwner } from '../src/local_owner.js';
import type { Daos } from '../src/types.js';

const OWNER = 4101;

(process.geteuid?.() === 0 ? describe : describe.skip)('root in the local system of another account', () => {
  let dir: string;
  let lock: Server;
  let daos: Daos;

  beforeEach(async () => {
    chmodSync((dir = mkdtempSync(join(tmpdir(), 'daos-owner-'))), 0o755);
    await new Promise<void>((resolve) => (lock = createServer().listen(join(dir, 'local.sock'), resolve)));
    chownSync(join(dir, 'local.sock'), OWNER, OWNER);
    daos = { systemInfo: () => ({ agentPath: join(dir, 'daos_agent.sock') }) } as Daos;
  });
  afterEach(() => {
    lock.close();
    rmSync(dir, { recursive: true });
  });

  /** Resolves with the ID that the pool has admitted. */
  const connectTo = (admitted: readonly number[], delayMs: number): Promise<number> =>
    orAsLocalOwner(daos, async () => {
      await sleep(delayMs);
      const uid = process.geteuid!();
      await sleep(20);
      if (!admitted.includes(uid)) throw new DaosError('NO_PERM');
      return uid;
    });

  it('connects to several pools at once, as the owner to those that refuse root', async () => {
    const outcomes = await Promise.allSettled([connectTo([OWNER], 0), connectTo([OWNER], 5), connectTo([0, OWNER], 30), connectTo([], 0)]);
    expect(outcomes).toMatchObject([{ value: OWNER }, { value: OWNER }, { value: 0 }, { reason: { der: 'NO_PERM' } }]);
    expect([process.geteuid!(), process.getegid!()]).toEqual([0, 0]);
  });

  it('stays root in a system without such an owner', async () => {
    rmSync(join(dir, 'local.sock'));
    await expect(connectTo([OWNER], 0)).rejects.toMatchObject({ der: 'NO_PERM' });
  });
});
