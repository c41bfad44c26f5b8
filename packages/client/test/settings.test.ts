import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { DrpcModule, DrpcServer } from '@daos/drpc';
import { configureLogging } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { MGMT_POOL_LIST } from '@daos/mgmt/rpc';
import { encodeMessage } from '@daos/proto';
import { GetAttachInfoResp } from '@daos/proto/mgmt/svc';

import { daosInit } from '../src/index.js';
import { ClientSystem } from '../src/system.js';
import { StandaloneSystem } from './harness/standalone_system.js';

describe('the client library', () => {
  let dir: string;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'daos-settings-'));
  });
  afterEach(() => {
    configureLogging({ mask: 'ERR', file: '' });
    rmSync(dir, { recursive: true });
  });

  it('logs a warning for a container property that has no effect', async () => {
    const system = await StandaloneSystem.start({ targets: 1 });
    try {
      const file = join(dir, 'client.log');
      configureLogging({ mask: 'WARN', file });
      await using daos = await daosInit({ agentDir: system.agentDir });
      const pool = await daos.poolConnect('tank');
      await pool.contCreate({ label: 'home', props: { cksum: 'crc64', rp_pda: '2' } });
      await (await pool.contOpen('home', { mode: 'rw' })).setProps({ max_snapshot: '3' });
      const warned = () =>
        [...readFileSync(file, 'utf8').matchAll(/container home: property (\w+):\d+ has no effect/g)].map(([, name]) => name);
      await until(() => warned().includes('max_snapshot'));
      expect(warned()).toEqual(['rp_pda', 'max_snapshot']);
    } finally {
      await system.remove();
    }
  });

  it.each([
    [{ crtTimeout: 1 }, 1000],
    [{ crtTimeout: 60, envVars: ['CRT_TIMEOUT=0.05'] }, 50],
  ])("takes its default RPC timeout from the servers' crt_timeout and client_env_vars: %j", async (clientNetHint, timeoutMs) => {
    const silent = createServer((socket) => socket.resume().on('error', () => undefined));
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const rankUris = [{ rank: 0, uri: `ofi+tcp://127.0.0.1:${(silent.address() as AddressInfo).port}` }];
    const agent = DrpcServer.listen(join(dir, 'daos_agent.sock'));
    agent.register(DrpcModule.MGMT, () => encodeMessage(GetAttachInfoResp, GetAttachInfoResp.fromPartial({ rankUris, clientNetHint })));
    const system = await ClientSystem.attach('daos_server', dir);
    try {
      await expect(system.cart.call({ rank: 0, tag: 0 }, MGMT_POOL_LIST, {})).rejects.toThrow(`${timeoutMs} ms`);
    } finally {
      await system.close();
      await agent.close();
      silent.close();
    }
  });
});
