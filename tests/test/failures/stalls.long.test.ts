import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import { ControlClient, loadControlConfig, poolQuery, systemStart, systemStop } from '@daos/control';
import { dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const KEYS = Array.from({ length: 24 }, (_, i) => `key ${i}`);
/** Long enough to be split over the cells. */
const valueOf = (key: string) => key.repeat(4000);
/** The first attempt of a read may take all of this, so a read that is not hedged fails. */
const HURRIED = { timeoutMs: 15_000, encoding: 'utf8' } as const;

describe('objects with redundancy while engines are away', () => {
  let temp: TempSystem;
  let daos: Daos;
  let admin: ControlClient;
  let pool: Pool;
  let cont: Container;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 4, targets: 1, engineEnv: { SWIM_SUSPECT_TIMEOUT: '600000' } });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    admin = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    const options = ['--type=POSIX', '--properties=rd_fac:2,rd_lvl:rank', '--file-oclass=EC_2P2GX'];
    expect(await temp.daos(['container', 'create', 'tank', 'c', ...options])).toMatchObject({ code: 0 });
    pool = await daos.poolConnect('tank');
    cont = await pool.contOpen('c', { mode: 'rw' });
  });
  afterAll(async () => {
    admin.close();
    await daos.close();
    await temp.remove();
  });

  it.each(['RP_3GX', 'EC_2P2G1'])('reads %s without waiting for two paused engines', async (className) => {
    const kv = await cont.kvCreate({ class: className });
    for (const key of KEYS) await kv.put(key, valueOf(key));
    // Once every shard has been read, none depends on its leader for the outcome of a write.
    for (let round = 0; round < 10; round++) for (const key of KEYS) await kv.get(key);
    const paused = temp.system.enginePids().slice(1, 3);
    for (const pid of paused) process.kill(pid, 'SIGSTOP');
    try {
      for (const key of KEYS) expect(await kv.get(key, HURRIED)).toBe(valueOf(key));
      const listed: string[] = [];
      for await (const key of kv.keys({ timeoutMs: HURRIED.timeoutMs })) listed.push(String(key));
      expect(listed.sort()).toEqual([...KEYS].sort());
    } finally {
      for (const pid of paused) process.kill(pid, 'SIGCONT');
    }
  });

  it('serves dmg through another engine while the first one of the server is paused', async () => {
    const [paused] = temp.system.enginePids();
    process.kill(paused!, 'SIGSTOP');
    try {
      const { stdout } = await temp.dmg(['pool', 'query', 'tank']);
      expect(stdout).toMatch(/rank \d does not respond/);
    } finally {
      process.kill(paused!, 'SIGCONT');
    }
  });

  it('waits with the size of an erasure-coded file while more engines are stopped than it has parity', async () => {
    const dfs = await dfsMount(cont);
    const content = Buffer.from(seededRandom(1).bytes(1 << 20));
    await dfs.writeFile('/a', content);
    const file = await dfs.open('/a');
    await systemStop(admin, { ranks: '1-3', force: true });
    const reads = Promise.allSettled([file.size(), dfs.readFile('/a')]);
    await systemStart(admin, { ranks: '1-3' });
    const [size, read] = await reads;
    expect(size).toEqual({ status: 'fulfilled', value: BigInt(content.length) });
    expect(read.status === 'fulfilled' && content.equals(read.value)).toBe(true);
    await file.close();
    await dfs.umount();
  });

  it('resends the writes that a paused engine leads as soon as it is excluded', async () => {
    const stores = [await cont.kvCreate({ class: 'RP_4G1' }), await cont.kvCreate({ class: 'EC_2P2G1' })];
    // The exclusion itself must not wait for the paused engine, as it would for the pool's leader or the server's first engine.
    const pids = await Promise.all([0, 1, 2, 3].map((rank) => temp.pidOfRank(rank)));
    const leader = Number(/leader=(\d)/.exec((await temp.dmg(['pool', 'query', 'tank'])).stdout)?.[1]);
    const rank = pids.findIndex((pid, i) => i !== leader && pid !== temp.system.enginePids()[0]);
    const paused = pids[rank]!;
    process.kill(paused, 'SIGSTOP');
    try {
      // The first attempt may take all of this time, so a write that waits for its RPC to time out fails.
      const writes = Promise.all(stores.flatMap((kv) => KEYS.map((key) => kv.put(key, valueOf(key), { timeoutMs: 20_000 }))));
      writes.catch(() => undefined);
      await until(async () => (await temp.dmg(['pool', 'exclude', '--force', `--ranks=${rank}`, 'tank'])).code === 0, 500);
      await writes;
    } finally {
      process.kill(paused, 'SIGCONT');
    }
    for (const kv of stores) expect(await kv.getMany(KEYS, 'utf8')).toEqual(KEYS.map(valueOf));
  });

  it('opens and overwrites an existing file when the pool is too small for a new one', async () => {
    await until(async () => (await poolQuery(admin, 'tank', ['rebuild'])).rebuild?.derivedState === 'done', 200);
    const dfs = await dfsMount(cont);
    await dfs.writeFile('/a', 'new');
    await (await dfs.open('/a', { access: 'rw', create: true })).close();
    expect(String(await dfs.readFile('/a'))).toBe('new');
    await expect(dfs.open('/a', { access: 'rw', create: true, exclusive: true })).rejects.toMatchObject({ code: 'EEXIST' });
    await expect(dfs.writeFile('/a', 'x', { class: 'BOGUS' })).rejects.toMatchObject({ code: 'EINVAL' });
    await expect(dfs.writeFile('/b', 'x')).rejects.toThrow('needs 4 targets, the pool has 3');
    await dfs.umount();
  });
});
