import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { cartClient, defineRpc, TAG_SWIM } from '@daos/cart';

import { startEngine } from '../../src/index.js';

const NOTHING = defineRpc({ name: 'NOTHING', module: 0xf2, version: 1, index: 99, request: {}, reply: {} });

describe('xstream 1', () => {
  let dir: string;
  beforeEach(() => (dir = mkdtempSync(join(tmpdir(), 'daos-swim-'))));
  afterEach(() => rmSync(dir, { recursive: true }));

  it('has a network context of its own, which knows its rank', async () => {
    const engine = await startEngine({ modules: [], targetCount: 1, storageDir: dir, socketDir: dir, standalone: { rank: 2 } });
    const client = cartClient();
    client.setGroup([
      { rank: 2, uri: engine.uri },
      { rank: 3, uri: engine.uri },
    ]);
    try {
      // it serves nothing yet
      await expect(client.call({ rank: 2, tag: TAG_SWIM }, NOTHING, {})).rejects.toMatchObject({ der: 'UNREG' });
      await expect(client.call({ rank: 3, tag: TAG_SWIM }, NOTHING, {})).rejects.toMatchObject({ der: 'BAD_TARGET' });
    } finally {
      await client.close();
      await engine.stop();
    }
  });

  it('kills an engine whose system xstream does not come back', async () => {
    const script = fileURLToPath(new URL('../xstream/stuck_child.js', import.meta.url));
    const child = spawn(process.execPath, [script, dir], {
      env: { ...process.env, DAOS_SCHED_INACTIVE_MAX: '500' },
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const signal = await new Promise((resolve) => child.once('exit', (_code, by) => resolve(by)));
    expect(signal).toBe('SIGKILL');
  });
});
