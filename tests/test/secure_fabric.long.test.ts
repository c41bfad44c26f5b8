import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { cartClient, protoQuery, type CartContext } from '@daos/cart';
import { daosInit } from '@daos/client';

import { TempSystem, runCommand } from '../src/index.js';

describe('a system whose engines and clients use certificates', () => {
  let certificates: string;
  let temp: TempSystem;

  beforeAll(async () => {
    certificates = await mkdtemp(join(tmpdir(), 'daos-certs-'));
    const made = await runCommand('server', 'daos_server', ['cert', 'generate', '--dir', certificates]);
    expect(made).toMatchObject({ code: 0 });
    temp = await TempSystem.start({ engines: 2, targets: 1, certificates });
  });
  afterAll(async () => {
    await temp.remove();
    await rm(certificates, { recursive: true, force: true });
  });

  it('has all its engines, and serves clients, which learn from their agent what to show', async () => {
    const query = await temp.dmg(['system', 'query', '--json']);
    expect(JSON.parse(query.stdout)).toMatchObject({ response: { members: [{ state: 'joined' }, { state: 'joined' }] } });
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'secret' });
    const cont = await pool.contOpen('secret', { mode: 'rw' });
    const kv = await cont.kvCreate({ class: 'SX' });
    const values = [100, 300_000].map((length) => Buffer.alloc(length, 'x'));
    for (const [i, value] of values.entries()) await kv.put(`key ${i}`, value);
    for (const [i, value] of values.entries()) expect(Buffer.compare((await kv.get(`key ${i}`)) ?? Buffer.alloc(0), value)).toBe(0);
  });

  it('is looked into and measured by cart_ctl and self_test, which ask the agent, too', async () => {
    const env = { DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    const contexts = await runCommand('cart', 'cart_ctl', ['list_ctx', '--rank', '1'], { env });
    expect(contexts).toMatchObject({ code: 0, stderr: '', stdout: expect.stringMatching(/^rank 1\nctx_num: 3\n/) as string });
    const measured = await runCommand('cart', 'self_test', ['-s', '16', '-r', '10', '--json'], { env });
    expect(measured).toMatchObject({ code: 0, stderr: '' });
    expect(JSON.parse(measured.stdout)).toMatchObject({ calls: 40, failures: 0 });
  });

  it('does not talk to who shows none', async () => {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const stranger: CartContext = cartClient();
    try {
      const { rankUris } = daos.systemInfo();
      stranger.setGroup(rankUris);
      await expect(protoQuery(stranger, { rank: 0, tag: 0 }, 1, [4])).rejects.toThrow(/DER_UNREACH.*certificates/);
    } finally {
      await stranger.close();
    }
  });
});
