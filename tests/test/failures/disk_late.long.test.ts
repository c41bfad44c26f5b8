import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const KEYS = Array.from({ length: 30 }, (_, i) => `key${i}`);
const valueOf = (key: string): string => key.repeat(10_000);

it('disks that are mounted late, also after format --replace, bring back the only copy of their data', async () => {
  const temp = await TempSystem.start({ servers: 3, targets: 1 });
  const { system } = temp;
  await using daos = await daosInit({ agentDir: system.agentDir });
  const pool = await daos.poolConnect('tank');
  await pool.contCreate({ label: 'scratch', props: { rd_fac: '0' } });
  const kv = await (await pool.contOpen('scratch', { mode: 'rw' })).kvCreate({ class: 'SX' });
  for (const key of KEYS) await kv.put(key, valueOf(key));

  const storage = temp.storageOf(1);
  const server = Number(storage.at(-1));
  const count = (text: string): number => readFileSync(system.folder.serverLog(server), 'utf8').split(text).length;
  const logs = async (text: string, action: () => unknown): Promise<void> => {
    const before = count(text);
    await action();
    await until(() => count(text) > before, 200);
  };
  const dmg = (...args: string[]) => until(async () => (await temp.dmg(args)).code === 0, 500);
  const startWithout = async (tier: string): Promise<void> => {
    await system.stopServer(server);
    renameSync(join(storage, tier), join(temp.work, tier));
    mkdirSync(join(storage, tier));
    system.startServer(server);
  };
  const mount = (tier: string): void => {
    renameSync(join(storage, tier), join(temp.work, `covered-${tier}`));
    renameSync(join(temp.work, tier), join(storage, tier));
  };

  await logs('did not start', () => startWithout('data'));
  await logs('engine 0 is ready', () => mount('data'));

  await logs('format required', () => startWithout('scm'));
  await dmg('pool', 'exclude', '--force', '--ranks=1', 'tank');
  await logs('engine 0 is ready', () => dmg('storage', 'format', '--replace', '-l', `127.0.0.1:${system.folder.readPlan()[server]?.port}`));
  await logs('engine 0 is ready', () => mount('scm'));
  await dmg('pool', 'reintegrate', '--ranks=1', 'tank');
  await until(async () => (await temp.daos(['container', 'set-prop', 'tank', 'scratch', 'status:healthy'])).code === 0, 500);
  for (const key of KEYS) expect(await kv.get(key, { encoding: 'utf8' })).toBe(valueOf(key));
}, 400_000);
