import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { poolQuery, setEngineLogMasks, systemQuery, systemStart, systemStop } from '@daos/control';

import { createPool, removeSystems, running } from './server_fixture.js';
import type { TestSystem } from './server_harness.js';

afterEach(removeSystems);

describe('log masks of engines', () => {
  it('are set, go back to what is configured, and are refused when an engine does not know them', async () => {
    const system = await running();
    const set = async (options: Parameters<typeof setEngineLogMasks>[1]) =>
      (await setEngineLogMasks(system.client, options)).errors.toJson();
    expect(await set({ masks: 'ERR', streams: 'io', subsystems: 'pool' })).toEqual({});
    expect(await set({})).toEqual({});
    const told = (field: string) =>
      [...system.logText().matchAll(new RegExp(`SET_LOG_MASKS .*"${field}":"([^"]*)"`, 'g'))].map(([, value]) => value);
    await system.waitFor(() => told('masks').length === 2);
    expect(['masks', 'streams', 'subsystems'].map(told)).toEqual([
      ['ERR', 'INFO'],
      ['io', 'all'],
      ['pool', 'all'],
    ]);
    system.tell('masks_unknown');
    expect(await set({ masks: 'bogus=ERR' })).toEqual({ 'instance 0: unknown log facility "bogus"': system.address });
  });
});

describe('engines', () => {
  const pid = (system: TestSystem) => Number(/"pid":(\d+)/.exec(readFileSync(join(system.mount(), 'engine.pid'), 'utf8'))?.[1]);
  const count = (system: TestSystem, text: string) => system.logText().split(text).length - 1;

  it('are stopped and started by rank', async () => {
    const system = await running(2);
    const { results } = await systemStop(system.client, { ranks: '1,7', force: true });
    expect(results).toMatchObject([{ rank: 1, action: 'stop', errored: false, state: 'stopped' }]);
    const states = async () => (await systemQuery(system.client)).members.map((member) => member.state);
    expect(await states()).toEqual(['joined', 'stopped']);
    const started = await systemStart(system.client);
    expect(started.results.map((result) => [result.rank, result.errored, result.state])).toEqual([
      [0, false, 'ready'],
      [1, false, 'ready'],
    ]);
    expect(await states()).toEqual(['joined', 'joined']);
    const stopped = await systemStop(system.client);
    expect(stopped.results.map((result) => result.action)).toEqual(['stop', 'stop']);
    await expect(createPool(system, 'tank')).rejects.toMatchObject({ code: 606 });
    await systemStart(system.client);
    await createPool(system, 'tank');
    await systemStop(system.client);
    await expect(poolQuery(system.client, 'tank', [])).rejects.toThrow(/no engine is running on this server: engine 0: Stopped/);
  });

  it('are restarted once when they die, then reported until the delay has passed or an administrator starts them', async () => {
    const system = await running();
    const first = pid(system);
    process.kill(first, 'SIGKILL');
    await system.waitFor(() => system.logText().includes('restarting engine 0'));
    await system.waitFor(
      async () => (await systemQuery(system.client)).members[0]?.state === 'joined' && pid(system) > 0 && pid(system) !== first,
    );
    expect(system.logText()).toMatch(/&&& RAS id: \[engine_died\].*rank: \[0\]/);
    await system.waitFor(() => count(system, 'all 1 engines') === 2);
    process.kill(pid(system), 'SIGKILL');
    await system.waitFor(async () => (await systemQuery(system.client)).members[0]?.state === 'errored');
    await system.waitFor(() => /restarting it in \d+ s/.test(system.logText()));
    await expect(createPool(system, 'tank')).rejects.toMatchObject({ code: 606 });
    expect((await systemStart(system.client)).results).toMatchObject([{ rank: 0, errored: false }]);
    await createPool(system, 'tank');
  });

  it('are restarted again when their restart fails', async () => {
    const system = await running(1, 'engine_auto_restart_min_delay: 1');
    system.tell('start_fails');
    process.kill(pid(system), 'SIGKILL');
    await system.waitFor(() => count(system, 'engine 0 (rank 0) did not start; restarting it in 1 s') === 2);
    system.tell('start_fails', false);
    await system.waitFor(() => count(system, 'all 1 engines') === 2);
  });
});
