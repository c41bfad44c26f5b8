import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';

import { daosInit, type Daos } from '../src/index.js';
import { StandaloneSystem } from './harness/standalone_system.js';

describe('closing the attachment to a system that is gone', () => {
  let system: StandaloneSystem;
  let daos: Daos;

  beforeEach(async () => {
    system = await StandaloneSystem.start();
    daos = await daosInit({ agentDir: system.agentDir });
    for (const label of ['one', 'two']) {
      const pool = await daos.poolConnect('tank');
      await pool.contCreate({ label });
      await pool.contOpen(label, { mode: 'rw' });
    }
  });
  afterEach(() => system.remove());

  async function close(): Promise<void> {
    await expect(daos.close()).rejects.toMatchObject({ der: 'TIMEDOUT', message: expect.stringContaining('did not close the open pools') });
    await expect(daos.close()).rejects.toMatchObject({ der: 'UNINIT' });
  }

  it('gives up on the open pools when nobody listens any more', async () => {
    await system.stopEngine();
    await close();
  });

  it('gives up on the open pools when its host accepts connections and says nothing', async () => {
    const port = Number(new URL(String(daos.systemInfo().rankUris[0]?.uri).replace('ofi+tcp', 'http')).port);
    await system.stopEngine();
    const sockets = new Set<Socket>();
    const silent = createServer((socket) => sockets.add(socket.on('error', () => undefined))).listen(port, '127.0.0.1');
    await once(silent, 'listening');
    try {
      await close();
    } finally {
      for (const socket of sockets) socket.destroy();
      silent.close();
    }
  });
});
