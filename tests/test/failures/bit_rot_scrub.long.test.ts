import { closeSync, openSync, readFileSync, readSync, statSync, truncateSync, writeSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import { dfsMount, dfsPromises } from '@daos/dfs';
import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';

const RANKS = [0, 1, 2, 3];
/** Data files are sparse and large, and filled from their start. */
const HEAD_BYTES = 48 * 1024 * 1024;
const CHUNK_BYTES = 32 * 1024;

interface Status {
  scrub: { state: string; reason: string; started: string; repaired: number; unverified: number; bytes: number } | null;
  devices: { rank: number; checksum_errors: number; repaired: number }[];
  objects: { label: string; state: string }[];
}

describe('a pool with flipped bits in its data', () => {
  let temp: TempSystem;
  let daos: Daos;
  let pool: Pool;
  let safe: Container;

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: RANKS.length, targets: 1 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    await (await daos.poolConnect('tank')).contCreate({ label: 'safe', props: { rd_fac: '1', rd_lvl: '1' } });
    await daos.close();
    await connect();
    await dmg('pool set-prop tank scrub:off');
    const created = await cli('container create tank files --type=POSIX --file-oclass=RP_2G1 --properties=rd_fac:1,rd_lvl:1');
    expect(created).toMatchObject({ code: 0 });
  });
  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });
  beforeEach(async () => {
    await temp.dmg('pool scrub --query --wait tank'.split(' '));
    await dmg('pool scrub --clear-errors tank');
  });

  async function connect(): Promise<void> {
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank');
    safe = await pool.contOpen('safe', { mode: 'rw' });
  }

  async function restart(): Promise<void> {
    await daos.close();
    await temp.system.stop();
    await temp.system.start();
    await connect();
  }

  const cli = (command: string) => temp.daos(command.split(' '));

  async function dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await temp.dmg(command.split(' '));
    if (code !== 0) throw new Error(`dmg ${command}: ${stderr}${stdout}`);
    return stdout;
  }

  async function scrub(...flags: string[]): Promise<Status & { code: number | null }> {
    const { code, stdout } = await temp.dmg(['--json', 'pool', 'scrub', ...flags, 'tank']);
    return { code, ...(JSON.parse(stdout) as { response: Status }).response };
  }

  const rebuilt = (disabled: number, state = 'done') =>
    until(async () => new RegExp(`disabled=${disabled},.*Rebuild ${state}`, 's').test(await dmg('pool query tank')), 900);

  /** Three checksum chunks, each with a mark `<NAME N>`. */
  function marked(name: string): Buffer {
    const bytes = Buffer.alloc(3 * CHUNK_BYTES, 'filling ');
    for (const chunk of [0, 1, 2]) bytes.write(`<${name} ${chunk}>`, chunk * CHUNK_BYTES + 100);
    return bytes;
  }

  /** Ranks are given out in the order in which the engines join. */
  const engineOf = (rank: number) =>
    RANKS.find((engine) =>
      readFileSync(join(temp.work, 'system', 'log', `daos_engine.${engine}.log`), 'utf8').includes(`rank set to ${rank}`),
    );

  const dataOf = (rank: number) => join(temp.work, 'system', 'storage', `engine${engineOf(rank)}`, 'data', pool.uuid, 'vos-0.data');

  function offsetOf(rank: number, mark: string): number {
    const [fd, bytes] = [openSync(dataOf(rank), 'r'), Buffer.allocUnsafe(HEAD_BYTES)];
    const length = readSync(fd, bytes, 0, HEAD_BYTES, 0);
    closeSync(fd);
    return bytes.subarray(0, length).indexOf(mark);
  }

  const holdersOf = (mark: string): number[] => RANKS.filter((rank) => offsetOf(rank, mark) >= 0);

  /** One bit of the mark's first byte. */
  function flip(rank: number, mark: string): void {
    const at = offsetOf(rank, mark);
    expect(at).toBeGreaterThan(0);
    const fd = openSync(dataOf(rank), 'r+');
    writeSync(fd, '=', at);
    closeSync(fd);
  }

  async function stored(name: string, className = 'RP_2G1', container = () => safe) {
    const bytes = marked(name);
    const range = { idx: 0n, nr: BigInt(bytes.length) };
    const array = await container().arrayCreate({ class: className, cellSize: 1, chunkSize: 1024 * 1024 });
    await array.write(range, bytes);
    const isIntact = async (): Promise<boolean> => {
      const found = Buffer.alloc(bytes.length);
      await (await container().arrayOpen(array.oid)).read(range, found);
      return found.equals(bytes);
    };
    return { ranks: holdersOf(`<${name} 0>`) as [number, number], isIntact };
  }

  it('rewrites a value that cannot be read, and counts its bad block once', async () => {
    const { ranks, isIntact } = await stored('unreadable');
    // A short read fails like a bad block. No later value lies behind the mark.
    const { size } = statSync(dataOf(ranks[0]));
    truncateSync(dataOf(ranks[0]), offsetOf(ranks[0], '<unreadable 2>'));
    expect(await scrub('--wait')).toMatchObject({ code: 0, scrub: { unverified: 0 }, objects: [] });
    await until(async () => (await scrub('--query')).devices.length > 0, 300);
    expect(await scrub('--query', '--wait')).toMatchObject({ code: 0, devices: [{ rank: ranks[0], io_errors: 1 }] });
    truncateSync(dataOf(ranks[0]), size);
    flip(ranks[1], '<unreadable 2>');
    expect(await isIntact()).toBe(true);
    expect(await scrub('--wait')).toMatchObject({ code: 0 });
  });

  it('records a block that no replica can read as lost, until it is readable again', async () => {
    const { ranks, isIntact } = await stored('nowhere');
    const files = ranks.map((rank) => ({ path: dataOf(rank), size: statSync(dataOf(rank)).size, at: offsetOf(rank, '<nowhere 2>') }));
    for (const { path, at } of files) truncateSync(path, at);
    expect(await scrub('--wait')).toMatchObject({ code: 1, objects: [{ label: 'safe', state: 'lost' }] });
    const { path, at } = files[0]!;
    const fd = openSync(path, 'r+');
    writeSync(fd, marked('nowhere').subarray(2 * CHUNK_BYTES + 100), 0, undefined, at);
    closeSync(fd);
    for (const file of files) truncateSync(file.path, file.size);
    await until(async () => (await scrub('--wait')).code === 0, 300);
    expect(await isIntact()).toBe(true);
  });

  it('repairs both replicas from each other in a requested scrub, and counts the errors of each device', async () => {
    const { ranks, isIntact } = await stored('both');
    flip(ranks[0], '<both 0>');
    flip(ranks[1], '<both 2>');
    const status = await scrub('--wait');
    expect(status).toMatchObject({ code: 0, scrub: { state: 'done', repaired: 2, unverified: 0 }, objects: [] });
    expect(status.devices.toSorted((a, b) => a.rank - b.rank)).toMatchObject(
      ranks.map((rank) => ({ rank, checksum_errors: 1, repaired: 1 })),
    );
    expect((await scrub('--wait')).scrub).toMatchObject({ repaired: 0 });
    expect(await isIntact()).toBe(true);
  });

  it('verifies all of a device at once when a read has met an error on it', async () => {
    const [read, unread] = [await stored('read', 'RP_3G1'), await stored('unread', 'RP_3G1')];
    const rank = read.ranks.find((one) => unread.ranks.includes(one))!;
    flip(rank, '<read 1>');
    flip(rank, '<unread 1>');
    await until(async () => (await read.isIntact()) && (await scrub('--query')).devices[0]?.repaired === 2, 900);
    expect((await scrub('--query', '--wait')).scrub).toMatchObject({ state: 'done', reason: 'errors', ranks: [rank] });
  });

  it('repairs unasked on its schedule', async () => {
    const { ranks } = await stored('scheduled');
    flip(ranks[1], '<scheduled 1>');
    await dmg('pool set-prop tank scrub:timed,scrub_freq:1');
    await until(async () => (await scrub('--query')).devices[0]?.repaired === 1, 600);
    await dmg('pool set-prop tank scrub:off');
    expect(readFileSync(temp.system.folder.serverLog(0), 'utf8')).toContain('data corruption detected');
  });

  it('names a lost file until it and its snapshot are gone, across a restart, and keeps its other chunks readable', async () => {
    const mount = async () => dfsPromises(await dfsMount(await pool.contOpen('files', { mode: 'rw' })));
    let dfs = await mount();
    await dfs.mkdir('/docs');
    await dfs.writeFile('/docs/a b', marked('lost'));
    expect(await cli('container create-snap tank files --snap monday')).toMatchObject({ code: 0 });
    for (const rank of holdersOf('<lost 1>')) flip(rank, '<lost 1>');
    expect(await scrub('--wait')).toMatchObject({ code: 1, objects: [{ label: 'files', state: 'lost' }] });

    await temp.dmg('pool scrub --query --wait tank'.split(' '));
    const { devices } = await scrub('--query');
    await restart();
    expect(await scrub('--wait')).toMatchObject({ code: 1, devices });
    expect(await cli('container list-damage tank files')).toMatchObject({ code: 1, stdout: 'lost: file "/docs/a b"\n' });
    expect((await pool.health()).problems).toContainEqual(expect.objectContaining({ command: 'daos container list-damage tank files' }));
    expect(await cli('health check')).toMatchObject({ code: 1, stdout: expect.stringContaining('"/docs/a b"') });
    dfs = await mount();
    const file = await dfs.open('/docs/a b', 'r');
    const read = async (chunk: number): Promise<Buffer> => {
      const bytes = Buffer.alloc(CHUNK_BYTES);
      await file.read(bytes, 0, CHUNK_BYTES, chunk * CHUNK_BYTES);
      return bytes;
    };
    await expect(read(1)).rejects.toMatchObject({ code: 'EIO' });
    for (const chunk of [0, 2])
      expect((await read(chunk)).equals(marked('lost').subarray(chunk * CHUNK_BYTES, (chunk + 1) * CHUNK_BYTES))).toBe(true);
    await file.close();

    await dfs.unlink('/docs/a b');
    await until(async () => (await cli('container list-damage tank files')).stdout === 'lost: file "/docs/a b" in snapshot monday\n', 300);
    expect(await cli('container destroy-snap tank files --snap monday')).toMatchObject({ code: 0 });
    await until(async () => (await cli('container list-damage tank files')).code === 0, 300);
  });

  it('resumes a scrub after a restart', async () => {
    const { ranks } = await stored('resumed');
    const [silent] = RANKS.filter((rank) => !ranks.includes(rank));
    await dmg(`system stop --force --ranks=${silent}`);
    const begun = await scrub();
    expect(begun.scrub?.state).toBe('running');
    await restart();
    expect(await scrub('--query', '--wait')).toMatchObject({ code: 0, scrub: { state: 'done', reason: 'request' } });
    await until(async () => (await pool.health()).problems.length === 0, 900);
  });

  it('completes a drain from the departing target if the other replica is corrupt, and the reverse', async () => {
    const { ranks, isIntact } = await stored('drained');
    flip(ranks[0], '<drained 0>');
    flip(ranks[1], '<drained 1>');
    await dmg(`pool drain --ranks=${ranks[0]} tank`);
    await rebuilt(1);
    expect(await scrub('--wait')).toMatchObject({ code: 0, objects: [] });
    expect(await isIntact()).toBe(true);
    await dmg(`pool reintegrate --ranks=${ranks[0]} tank`);
    await rebuilt(0);
  });

  it('fails a rebuild that loses data, and recovers that from the rank when it returns', async () => {
    const { ranks, isIntact } = await stored('excluded');
    flip(ranks[1], '<excluded 2>');
    await dmg(`system stop --force --ranks=${ranks[0]}`);
    await dmg(`pool exclude --force --ranks=${ranks[0]} tank`);
    await until(async () => (await dmg('pool query tank')).includes('DER_DATA_LOSS'), 900);
    expect(await scrub('--query')).toMatchObject({ code: 1, objects: [{ label: 'safe', state: 'lost' }] });
    expect(await dmg('pool query tank')).toContain(`rank ${ranks[0]} may have an intact copy`);
    await dmg(`system start --ranks=${ranks[0]}`);
    await dmg(`pool reintegrate --ranks=${ranks[0]} tank`);
    await rebuilt(0);
    expect(await scrub('--wait')).toMatchObject({ code: 0, objects: [] });
    expect(await isIntact()).toBe(true);
  });

  it('reports replicas that disagree in a closed container, and refills the rank that an administrator excludes for that', async () => {
    await pool.contCreate({ label: 'bare', props: { rd_fac: '1', rd_lvl: '1', cksum: 'off' } });
    let bare = await pool.contOpen('bare', { mode: 'rw' });
    const { ranks, isIntact } = await stored('bare', 'RP_2G1', () => bare);
    await bare.close();
    flip(ranks[0], '<bare 1>');
    expect(await scrub('--wait')).toMatchObject({ code: 1, scrub: { unverified: 0 }, objects: [{ label: 'bare', state: 'inconsistent' }] });
    await dmg(`pool exclude --force --ranks=${ranks[0]} tank`);
    await rebuilt(1);
    await dmg(`pool reintegrate --ranks=${ranks[0]} tank`);
    await rebuilt(0);
    expect(await scrub('--wait')).toMatchObject({ code: 0, objects: [] });
    bare = await pool.contOpen('bare', { mode: 'ro' });
    expect(await isIntact()).toBe(true);
  });

  it('no longer shows a rebuild as failed when the data that it could not copy is removed', async () => {
    await pool.contCreate({ label: 'doomed', props: { rd_fac: '1', rd_lvl: '1' } });
    const doomed = await pool.contOpen('doomed', { mode: 'rw' });
    const { ranks } = await stored('doomed', 'RP_2G1', () => doomed);
    for (const rank of ranks) flip(rank, '<doomed 1>');
    await dmg(`pool drain --ranks=${ranks[0]} tank`);
    await rebuilt(1, 'failed');
    await pool.contDestroy('doomed', { force: true });
    await until(async () => (await scrub('--query')).code === 0 && (await dmg('pool query tank')).includes('Rebuild done'), 900);
    await dmg(`pool reintegrate --ranks=${ranks[0]} tank`);
    await rebuilt(0);
  });

  it('drains a target at scrub_thresh', async () => {
    const { ranks } = await stored('worn');
    await dmg('pool set-prop tank scrub_thresh:1');
    flip(ranks[0], '<worn 0>');
    await scrub('--wait');
    await rebuilt(1);
    expect(await dmg('pool query tank')).toContain(`Disabled ranks: ${ranks[0]}`);
  });
});
