import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';

import { cartClient, PrimaryGroup, type CartContext } from '@daos/cart';
import { daosInit } from '@daos/client';
import { until } from '@daos/gurt/testing';
import { MGMT_POOL_LIST, MGMT_TGT_DESTROY } from '@daos/mgmt/rpc';
import { POOL_PROP_GET } from '@daos/pool/rpc';
import { UUID_NIL } from '@daos/common';

import { TempSystem } from '../src/index.js';

const TO = { rank: 0, tag: 0 };

describe('a program that says that it is an engine', () => {
  let temp: TempSystem;
  let pool: string;
  const contexts: CartContext[] = [];

  /** Speaks for a rank, or for none as clients do. */
  async function caller(rank?: number): Promise<CartContext> {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const group = new PrimaryGroup();
    if (rank !== undefined) group.setSelf(rank);
    const context = cartClient({ group });
    context.setGroup(daos.systemInfo().rankUris);
    contexts.push(context);
    return context;
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 2, targets: 1 });
    const client = await caller();
    const { output } = await client.call(TO, MGMT_POOL_LIST, {});
    pool = output.pools[0]?.uuid ?? '';
  });
  afterAll(async () => {
    await Promise.all(contexts.map((context) => context.close()));
    await temp.remove();
  });

  it('gives no orders, is told nothing, and the administrator hears of it', async () => {
    const impostor = await caller(1);
    const refused = /DER_NO_PERM.*claims to be rank 1 but failed to authenticate/;
    await expect(impostor.call(TO, MGMT_TGT_DESTROY, { poolUuid: pool })).rejects.toThrow(refused);
    const ask = { pool, handle: UUID_NIL, clientId: UUID_NIL, clientTime: 1n, body: { numbers: [] } };
    await expect(impostor.call(TO, POOL_PROP_GET, ask)).rejects.toThrow(refused);
    const log = join(temp.system.folder.logDir, 'daos_server.log');
    const event = /RAS id: \[engine_impostor\].*rejected .*it claims to be rank 1/;
    await until(async () => event.test(await readFile(log, 'utf8')), 50);
    expect(JSON.parse((await temp.dmg(['pool', 'query', 'tank', '--json'])).stdout)).toMatchObject({ status: 0 });
  });

  it('gets nowhere as a client either', async () => {
    const client = await caller();
    await expect(client.call(TO, MGMT_TGT_DESTROY, { poolUuid: pool })).rejects.toThrow(
      /DER_NO_PERM.*MGMT_TGT_DESTROY is restricted to servers/,
    );
  });

  it('finds the secret in no file that others may read', async () => {
    const secret = await secretOf(temp.system.folder.dir);
    expect(secret).toHaveLength(44);
    for (const path of await filesBelow(temp.system.folder.dir, (mode) => (mode & 0o004) !== 0)) {
      expect((await readFile(path)).includes(secret) && path).toBe(false);
    }
  });
});

/** As the system database has it on the disk. */
async function secretOf(dir: string): Promise<string> {
  for (const path of await filesBelow(dir, () => true)) {
    if (!path.includes('control_raft')) continue;
    const found = /mgmt\.fabric_secret":"([^"]+)"/.exec(await readFile(path, 'latin1'))?.[1];
    if (found) return found;
  }
  return '';
}

/** Files that can be reached through folders of that kind, too. */
async function filesBelow(dir: string, isOpen: (mode: number) => boolean): Promise<string[]> {
  const found: string[] = [];
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    const path = join(dir, entry.name);
    if (entry.isDirectory() && isOpen((await stat(path)).mode)) found.push(...(await filesBelow(path, isOpen)));
    else if (entry.isFile() && isOpen((await stat(path)).mode)) found.push(path);
  }
  return found;
}
