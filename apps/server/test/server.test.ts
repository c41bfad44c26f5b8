import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { poolList, storageFormat, storageScan, systemQuery, systemStop } from '@daos/control';

import { DaosServer } from '../src/server.js';
import { createPool, newSystem, removeSystems, running } from './server_fixture.js';
import { TestSystem } from './server_harness.js';

afterEach(removeSystems);

describe('format and start', () => {
  it('waits for a format, joins, and comes back without one', async () => {
    const system = await newSystem(2);
    await system.start();
    await system.waitFor(() => system.logText().includes('SCM format required on instance 1'));
    await expect(systemQuery(system.client, { failOnUnavailable: true }, { timeoutMs: 30_000 })).rejects.toThrow(/system is uninitialized/);
    const scan = await storageScan(system.client);
    expect(scan.answers[0]?.response.nvme?.ctrlrs).toHaveLength(2);
    const { answers, errors } = await storageFormat(system.client);
    expect(errors.entries()).toEqual([]);
    expect(answers[0]?.response.mrets.map((result) => [result.instanceidx, result.state?.status])).toEqual([
      [0, 0],
      [1, 0],
    ]);
    await system.waitJoined();
    const { members } = await systemQuery(system.client);
    expect(members.map((member) => [member.rank, member.addr]).sort()).toEqual([
      [0, system.address],
      [1, system.address],
    ]);
    const uuids = members.map((member) => member.uuid);
    await system.stop();
    expect(existsSync(join(system.dir, 'run', 'daos_server.sock'))).toBe(false);

    await system.start();
    await system.waitJoined();
    const again = await systemQuery(system.client);
    expect(again.members.map((member) => member.uuid)).toEqual(uuids);
    await system.waitFor(() => /rank 0 \(.*\) rejoined the system/.test(system.logText()));
    await expect(storageFormat(system.client)).rejects.toMatchObject({ code: 509 });
  });

  it('drives an engine through SET_RANK, GROUP_UPDATE and SET_UP', async () => {
    const system = await running();
    const steps = system
      .logText()
      .split('\n')
      .filter((line) => /SET_RANK|GROUP_UPDATE|SET_UP/.test(line))
      .map((line) => line.replace(/.*daos_engine:0 /, ''));
    expect(steps.slice(0, 3)).toEqual(['SET_RANK 0', 'GROUP_UPDATE 0', 'SET_UP']);
  });

  it('keeps an engine joined whose server becomes the leader while it is being set up', async () => {
    const system = await running();
    const count = (text: string) => system.logText().split(text).length - 1;
    await system.stop();
    system.tell('slow_setup');
    const server = await system.start();
    try {
      await system.waitFor(() => count('daos_engine:0 SET_UP') === 2);
      server['ms']['requireReplicaNode']().resign();
      await system.waitFor(() => count('MS leader running') === 3);
    } finally {
      system.tell('slow_setup', false);
    }
    await system.waitFor(() => count('engine 0 is ready') === 2);
    expect((await systemQuery(system.client)).members).toMatchObject([{ state: 'joined' }]);
  });

  it('repeats the join of an engine whose server loses the lead during it', async () => {
    const system = await running();
    const ms = system.server!['ms'];
    const [engine] = system.server!['harness'].instances;
    await systemStop(system.client, { force: true });
    const join = ms.join.bind(ms);
    ms.join = (...request) => {
      ms.join = join;
      ms['requireReplicaNode']().resign();
      return join(...request);
    };
    engine!.start();
    await system.waitFor(() => engine!.state === 'Ready' || system.logText().includes('exited with status'));
    expect(engine!.state).toBe('Ready');
    expect((await systemQuery(system.client)).members).toMatchObject([{ state: 'joined' }]);
  });

  it('does not format a folder that holds something else', async () => {
    const system = await newSystem();
    mkdirSync(system.mount(), { recursive: true });
    writeFileSync(join(system.mount(), 'precious.txt'), 'x');
    await system.start();
    await system.waitFor(() => system.logText().includes('Metadata format required'));
    const { answers } = await storageFormat(system.client);
    expect(answers[0]?.response.mrets[0]?.state?.error).toMatch(/cannot be formatted: it contains \\?"precious.txt/);
    expect(existsSync(join(system.mount(), 'precious.txt'))).toBe(true);
  });

  it('formats again when told so, and forgets the old system', async () => {
    const system = await running();
    await createPool(system, 'tank');
    const { answers } = await storageFormat(system.client, { reformat: true });
    expect(answers[0]?.response.mrets[0]?.state).toMatchObject({ status: 0 });
    await system.waitJoined();
    expect((await poolList(system.client, { noQuery: true })).pools).toEqual([]);
  });

  it('keeps what there is when a format is refused for want of room on one engine', async () => {
    const system = await running(2);
    await createPool(system, 'tank');
    await system.stop();
    const config = system.config();
    const engines = config.engines.map((engine, i) => (i === 0 ? engine : { ...engine, scm: { ...engine.scm, sizeBytes: 2n ** 60n } }));
    system.server = await DaosServer.start({ ...config, engines }, await openNullLog());
    await system.waitJoined();
    const { answers } = await storageFormat(system.client, { reformat: true });
    expect(answers[0]?.response.mrets[0]?.state?.error).toMatch(/not reformatted/);
    expect(answers[0]?.response.mrets[1]?.state?.error).toMatch(/configured for 1\.0 EiB, but .* has only .* available/);
    expect((await poolList(system.client, { noQuery: true })).pools).toMatchObject([{ label: 'tank' }]);
  });

  it('refuses a second server, a port in use and a socket folder that is none', async () => {
    const system = await running();
    await expect(DaosServer.start(system.config(), await openNullLog())).rejects.toThrow(/another daos_server process is already running/);
    const other = await TestSystem.create();
    const blocker = (await import('node:net')).createServer().listen(other.port, '127.0.0.1');
    await expect(other.start()).rejects.toThrow(new RegExp(`unable to listen on 127.0.0.1:${other.port}: address already in use`));
    blocker.close();
    writeFileSync(join(other.dir, 'file'), '');
    await expect(DaosServer.start({ ...other.config(), socketDir: join(other.dir, 'file') }, await openNullLog())).rejects.toThrow(
      /is not a directory/,
    );
    await other.remove();
  });
});

async function openNullLog() {
  const { ControlLog } = await import('@daos/control');
  return ControlLog.open({ mask: 'DISABLED' });
}
