import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { until } from '@daos/gurt/testing';
import { generateCertificates } from '@daos/security/certificates';

import { TempSystem, runCommand } from '../../src/index.js';
import { ReplicatedLoad } from './replicated_load.js';

const DAY_MS = 24 * 3600 * 1000;
const SERVERS = [0, 1, 2];

it('three servers under load renew their certificates and change their authority, with no failed call', async () => {
  const certificates = mkdtempSync(join(tmpdir(), 'daos-certs-'));
  const past = jest.spyOn(Date, 'now').mockReturnValue(Date.now() - 1090 * DAY_MS);
  await generateCertificates(certificates, { keyBits: 2048 }).finally(() => past.mockRestore());
  const temp = await TempSystem.start({ servers: 3, engines: 1, targets: 1, certificates });
  const logOf = (server: number) => readFileSync(temp.system.folder.serverLog(server), 'utf8');
  const authorities = () => readFileSync(join(certificates, 'daosCA.crt'), 'utf8');
  const query = async () => {
    const { code, stdout, stderr } = await temp.dmg(['pool', 'query', 'tank']);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return stdout;
  };
  const expectNewClient = async () => {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    const kv = await (await pool.contOpen('safe', { mode: 'rw' })).kvCreate({ class: 'RP_3G1' });
    await kv.put('key', 'value');
  };
  try {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    await pool.contCreate({ label: 'safe', props: { rd_fac: '1', rd_lvl: '1' } });
    const load = await ReplicatedLoad.start(await pool.contOpen('safe', { mode: 'rw' }), 2);
    expect(await query()).toMatch(/Problem: warning: on .*server\.crt expires on.*Next command: daos_server cert renew/s);
    expect(logOf(1)).toMatch(/server\.crt expires on .*daos_server cert renew/);
    const first = new X509Certificate(authorities());

    for (const command of ['renew', 'rotate --step trust', 'rotate --step switch', 'rotate --step retire']) {
      const reloads = (server: number) => logOf(server).split('certificates were reloaded').length;
      const before = SERVERS.map(reloads);
      expect(await runCommand('server', 'daos_server', ['cert', ...command.split(' '), '--dir', certificates])).toMatchObject({ code: 0 });
      await until(() => SERVERS.every((server) => reloads(server) > before[server]!), 100);
      await expectNewClient();
      expect(await query()).not.toContain('expires');
    }
    expect(authorities().match(/BEGIN/g)).toHaveLength(1);
    expect(new X509Certificate(authorities()).publicKey.equals(first.publicKey)).toBe(false);

    // the others open new connections to it, and it to them
    await temp.system.stopServer(2);
    temp.system.startServer(2);
    await until(() => logOf(2).split('engines of this server have joined').length > 2, 200);
    await until(async () => /disabled=0,.*redundancy: normal/s.test((await temp.dmg(['pool', 'query', 'tank'])).stdout), 1000);
    await expectNewClient();
    expect(await load.stop()).toEqual([]);
    expect(load.writes).toBeGreaterThan(0);
  } finally {
    await temp.remove();
    rmSync(certificates, { recursive: true });
  }
}, 600_000);
