import { closeSync, openSync, readFileSync, readSync, readdirSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Daos, type Pool } from '@daos/client';
import { isDaosError } from '@daos/common';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const KEYS = 60;
const RECORD_BYTES = 64;
const HEAD_BYTES = 32 * 1024 * 1024;
const LARGE_BYTES = 20_000;

/** Data files are sparse and large, and filled from their start. */
function head(path: string): Buffer {
  const bytes = Buffer.allocUnsafe(HEAD_BYTES);
  const fd = openSync(path, 'r');
  const length = readSync(fd, bytes, 0, HEAD_BYTES, 0);
  closeSync(fd);
  return bytes.subarray(0, length);
}

describe('bit rot', () => {
  let temp: TempSystem;
  let daos: Daos;
  let pool: Pool;
  let poolUuid: string;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3, targets: 1 });
    await connect();
    poolUuid = pool.uuid;
    await dmg('pool set-prop tank checkpoint_freq:1');
    await pool.contCreate({ label: 'safe', props: { rd_fac: '1', rd_lvl: '1' } });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  async function connect(): Promise<void> {
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
  }

  async function dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await temp.dmg(command.split(' '));
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
    return stdout;
  }

  const shardOf = (engine: number): string => join(temp.work, 'system', 'storage', `engine${engine}`, 'scm', poolUuid, 'vos-0');
  const asideOf = (engine: number): string[] => readdirSync(join(shardOf(engine), '..')).filter((name) => name.includes('.corrupt-'));
  const serverLog = (): string => temp.system.folder.serverLog(0);
  const logged = (text: string): number => readFileSync(serverLog(), 'utf8').split(text).length - 1;
  const holds = (path: string, text: string): boolean => head(path).includes(text);

  async function rebuilt(disabled: number): Promise<void> {
    await until(async () => new RegExp(`disabled=${disabled},.*Rebuild done`, 's').test(await dmg('pool query tank')), 600);
  }

  /** Changes the last byte of a text in a file, in place. A record has its key twice, and LMDB keeps old copies of its pages. */
  function flip(path: string, text: string, mask: number): void {
    const bytes = head(path);
    const fd = openSync(path, 'r+');
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + RECORD_BYTES)) {
      writeSync(fd, Buffer.of(bytes[at + text.length - 1]! ^ mask), 0, 1, at + text.length - 1);
    }
    closeSync(fd);
  }

  /** A key-value store with `KEYS` keys, and the engine whose index holds them after a checkpoint. */
  async function filled(container: string, className: string, name: string) {
    const kv = await (await pool.contOpen(container, { mode: 'rw' })).kvCreate({ class: className });
    for (let i = 0; i < KEYS; i++) await kv.put(`${name}-${i + 100}`, `value ${i} of ${name}`);
    const holders = () => [0, 1, 2].filter((engine) => holds(join(shardOf(engine), 'index.mdb'), `${name}-${KEYS + 99}`));
    await until(() => holders().length > 0, 300);
    return { kv, engine: holders()[0]! };
  }

  /** The keys that cannot be read. No read or listing may be wrong. */
  async function unreadable(kv: Awaited<ReturnType<typeof filled>>['kv'], name: string): Promise<number[]> {
    const failed: number[] = [];
    const tolerated = (i: number) => (error: unknown) => {
      if (!isDaosError(error, 'CSUM')) throw error;
      failed.push(i);
    };
    for (let i = 0; i < KEYS; i++) {
      await kv
        .get(`${name}-${i + 100}`)
        .then((value) => expect(String(value && Buffer.from(value))).toBe(`value ${i} of ${name}`), tolerated(i));
    }
    const list = async (): Promise<void> => {
      const keys: string[] = [];
      for await (const key of kv.keys()) if (String(key).startsWith(name)) keys.push(String(key));
      expect(keys.sort()).toEqual(Array.from({ length: KEYS }, (_, i) => `${name}-${i + 100}`));
    };
    await list().catch(tolerated(-1));
    return failed;
  }

  /** Writes until `work` has ended; no write may fail or be lost. */
  async function writingDuring(work: () => Promise<void>): Promise<void> {
    const kv = await (await pool.contOpen('safe', { mode: 'rw' })).kvCreate({ class: 'RP_2GX' });
    let count = 0;
    let isDone = false;
    const writers = Array.from({ length: 4 }, async () => {
      while (!isDone) await kv.put(`new-${count++}`, 'x');
    });
    await Promise.all([work().finally(() => (isDone = true)), ...writers]);
    let found = 0;
    for await (const key of kv.keys()) found += Number(String(key).startsWith('new-'));
    expect(found).toBe(count);
  }

  it('is scrubbed for by default', async () => {
    expect(await dmg('pool get-prop tank scrub')).toContain('lazy');
  });

  it.each([
    ['replicated', 'safe', 'RP_2G1'],
    ['coded', 'safe', 'EC_2P1G1'],
    ['single', 'home', 'S1'],
  ])('in a key of a %s object is found by the scrubber and corrected, while clients write', async (name, container, className) => {
    const { kv, engine } = await filled(container, className, name);
    const before = logged('pool_corruption_repaired');
    await writingDuring(async () => {
      flip(join(shardOf(engine), 'index.mdb'), `${name}-${KEYS + 99}`, 0x40);
      await dmg('pool set-prop tank scrub:timed,scrub_freq:1');
      const failed = await unreadable(kv, name);
      if (className !== 'S1') expect(failed).toEqual([]);
      await until(() => logged('pool_corruption_repaired') > before, 600);
    });
    await dmg('pool set-prop tank scrub:off');
    expect(await unreadable(kv, name)).toEqual([]);
  });

  it('in data is reported, counted and repaired when a read meets it, without the scrubber', async () => {
    const kv = await (await pool.contOpen('safe', { mode: 'rw' })).kvCreate({ class: 'RP_3G1' });
    const value = Buffer.alloc(LARGE_BYTES, 'rotting data ');
    value.write('<middle>', LARGE_BYTES / 2);
    await kv.put('large', value);
    const data = join(temp.work, 'system', 'storage', 'engine1', 'data', poolUuid, 'vos-0.data');
    await until(() => holds(data, '<middle>'), 300);
    const before = logged('checksum error on device');
    flip(data, '<middle>', 1);
    const engineLog = join(temp.work, 'system', 'log', 'daos_engine.1.log');
    await until(async () => {
      expect(value.equals((await kv.get('large'))!)).toBe(true);
      return holds(engineLog, 'a corrupted value was repaired');
    }, 600);
    await until(() => logged('data corruption detected') > 0 && logged('checksum error on device') > before, 300);
    expect(await dmg('storage query list-devices --health')).toMatch(/Checksum Errors: ?[1-9]/);
  });

  it('beyond correction keeps a shard with unreplicated data until the administrator gives that up', async () => {
    const { kv, engine } = await filled('home', 'S1', 'lonely');
    const { kv: safe } = await filled('safe', 'RP_3G1', 'company');
    await until(() => holds(join(shardOf(engine), 'index.mdb'), `company-${KEYS + 99}`), 300);
    flip(join(shardOf(engine), 'index.mdb'), 'lonely-130', 0x60);
    await dmg('pool set-prop tank scrub:timed');
    await until(() => logged('was not repaired: DER_RF') > 0, 600);
    const failed = await unreadable(kv, 'lonely');
    expect(failed).toContain(30);
    expect(failed.length).toBeLessThan(KEYS / 2);
    expect(await unreadable(safe, 'company')).toEqual([]);

    const rank = /was not repaired.* rank: \[(\d+)/.exec(readFileSync(serverLog(), 'utf8'))?.[1];
    await dmg(`pool exclude --force --ranks=${rank} --target-idx=0 tank`);
    await rebuilt(1);
    await expect(dmg(`pool reintegrate --ranks=${rank} tank`)).rejects.toThrow('DER_RF');
    expect(await temp.daos(['container', 'destroy', '--force', 'tank', 'home'])).toMatchObject({ code: 0 });
    await dmg(`pool reintegrate --ranks=${rank} tank`);
    await rebuilt(0);
    expect(asideOf(engine)).toHaveLength(1);
    expect(await unreadable(safe, 'company')).toEqual([]);
  });

  it('beyond correction has an erasure-coded shard rebuilt, while clients write', async () => {
    const { kv, engine } = await filled('safe', 'EC_2P1G1', 'parity');
    const before = logged('it was rebuilt');
    await writingDuring(async () => {
      flip(join(shardOf(engine), 'index.mdb'), `parity-${KEYS + 99}`, 0x60);
      expect(await unreadable(kv, 'parity')).toEqual([]);
      await until(() => logged('it was rebuilt') > before, 600);
    });
    expect(await unreadable(kv, 'parity')).toEqual([]);
  });

  it.each([
    ['correctable', 0x40],
    ['uncorrectable', 0x60],
  ])('that is %s makes a verification wait for the repair of the index, and not blame the object', async (name, mask) => {
    await dmg('pool set-prop tank scrub:off');
    const { kv, engine } = await filled('safe', 'RP_2G1', name);
    const before = logged('pool_corruption_repaired');
    flip(join(shardOf(engine), 'index.mdb'), `${name}-130`, mask);
    expect(await (await pool.contOpen('safe')).objOpen(kv.oid).inspect(undefined)).toMatchObject({ state: 'sound' });
    await until(() => logged('pool_corruption_repaired') > before, 600);
    await dmg('pool set-prop tank scrub:timed');
  });

  it('beyond correction is shown by health while another rank is excluded, and repaired when that has returned', async () => {
    await dmg('pool set-prop tank scrub:off');
    const { kv, engine } = await filled('safe', 'RP_2G1', 'patient');
    const object = (await pool.contOpen('safe')).objOpen(kv.oid);
    const holders = object.layout().groups.flatMap((group) => group.map(({ rank }) => rank));
    const away = [0, 1, 2].find((rank) => !holders.includes(rank));
    await dmg('pool set-prop tank self_heal:exclude;delay_rebuild');
    await dmg(`pool exclude --ranks=${away} tank`);
    const outcomes = (): number[] => ['waits for its repair', 'was not repaired', 'it was rebuilt'].map(logged);
    const before = outcomes();
    const since = (): number[] => outcomes().map((count, index) => count - before[index]!);
    flip(join(shardOf(engine), 'index.mdb'), 'patient-130', 0x60);
    await object.inspect(undefined).catch((error: unknown) => expect(isDaosError(error, 'CSUM')).toBe(true));
    await until(() => since().some(Boolean), 600);
    expect(since()).toEqual([1, 0, 0]);
    await until(async () => /writes on rank \d fail with DER_CSUM: an index is corrupt/.test(await dmg('pool query tank')), 600);

    await dmg(`pool reintegrate --ranks=${away} tank`);
    await dmg('pool set-prop tank self_heal:exclude;rebuild');
    await until(() => since()[2]! > 0, 600);
    await rebuilt(0);
    expect(since()).toEqual([1, 0, 1]);
    await kv.put('later', 'x');
    expect(await unreadable(kv, 'patient')).toEqual([]);
    await until(async () => !(await dmg('pool query tank')).includes('is corrupt'), 600);
    await dmg('pool set-prop tank scrub:timed');
  });

  it('in the log of a replica has its shard rebuilt after a crash, and loses no acknowledged write', async () => {
    await dmg('pool set-prop tank checkpoint:disabled');
    const kv = await (await pool.contOpen('safe', { mode: 'rw' })).kvCreate({ class: 'RP_3G1' });
    for (let i = 0; i < KEYS; i++) await kv.put(`logged-${i + 100}`, `value ${i} of logged`);
    const before = logged('it was rebuilt');
    await daos.close();
    await temp.system.killAll();
    const log = ['log.0', 'log.1'].map((name) => join(shardOf(1), name)).find((path) => holds(path, 'value 30 of logged'))!;
    flip(log, 'value 30 of logged', 1);
    await temp.system.start();
    await connect();
    const again = (await pool.contOpen('safe')).kvOpen(kv.oid, { mode: 'ro' });
    expect(await unreadable(again, 'logged')).toEqual([]);
    await until(() => logged('it was rebuilt') > before, 600);
    expect(await (await pool.contOpen('safe')).objOpen(kv.oid, { mode: 'ro' }).inspect(undefined)).toMatchObject({ state: 'sound' });
    await dmg('pool set-prop tank checkpoint:timed');
    expect(await temp.daos(['container', 'destroy', '--force', 'tank', 'home'])).toMatchObject({ code: 0 });
  });

  it('beyond correction has a replicated shard rebuilt when it is found at a start, and keeps unreplicated objects', async () => {
    // Otherwise the start would create it, while the corrupt target is being excluded.
    await pool.contCreate({ label: 'home' });
    await pool.contCreate({ label: 'plain' });
    const { kv: plain } = await filled('plain', 'SX', 'bystander');
    await plain.put('large', Buffer.alloc(LARGE_BYTES, 7));
    const { kv, engine } = await filled('safe', 'RP_2G1', 'twice');
    const before = logged('it was rebuilt');
    const kept = asideOf(engine).length;
    await daos.close();
    await temp.system.stop();
    flip(join(shardOf(engine), 'index.mdb'), 'twice-130', 0x60);
    await temp.system.start();
    await connect();
    const again = (await pool.contOpen('safe', { mode: 'rw' })).kvOpen(kv.oid);
    await writingDuring(async () => {
      expect(await unreadable(again, 'twice')).toEqual([]);
      await until(() => logged('it was rebuilt') > before, 600);
    });
    expect(asideOf(engine)).toHaveLength(kept + 1);
    await rebuilt(0);
    expect(await unreadable(again, 'twice')).toEqual([]);
    expect(await temp.daos(['container', 'set-prop', 'tank', 'plain', 'status:healthy'])).toMatchObject({ code: 0 });
    const carried = (await pool.contOpen('plain', { mode: 'ro' })).kvOpen(plain.oid, { mode: 'ro' });
    expect(await unreadable(carried, 'bystander')).toEqual([]);
    expect(Buffer.alloc(LARGE_BYTES, 7).equals((await carried.get('large'))!)).toBe(true);
  });
});
