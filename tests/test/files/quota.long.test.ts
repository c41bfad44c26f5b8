import { execFileSync, type ChildProcess } from 'node:child_process';
import { chmod, mkdir, open, readFile, readdir, rename, rm, rmdir, statfs, truncate, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';
import { ControlClient, loadControlConfig, poolContainerUsage } from '@daos/control';
import { until } from '@daos/gurt/testing';

import { TempSystem, runCommand } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { TestGateway, createKey } from '../../src/s3.js';

const MIB = 1024 * 1024;
const TARGETS = 3;
/** As the manual states it, for requests of 1 MiB at most. */
const overshootOf = (quotaBytes: number): number => Math.max(quotaBytes / 10, TARGETS * MIB) + 2 * TARGETS * MIB;
const BLOCK = Buffer.alloc(MIB / 4, 1);
const blockAt = (n: number) => ({ idx: BigInt(n * BLOCK.length), nr: BigInt(BLOCK.length) });

describe('a container quota', () => {
  let temp: TempSystem, daos: Daos, pool: Pool;
  const mounts: ChildProcess[] = [];

  async function cli(line: string): Promise<string> {
    const { code, stdout, stderr } = await temp.daos(line.split(' '));
    if (code !== 0) throw new Error(`daos ${line}: ${stdout}${stderr}`);
    return stdout;
  }

  async function create(label: string, props: Record<string, string> = {}): Promise<Container> {
    await pool.contCreate({ label, props });
    return pool.contOpen(label, { mode: 'rw' });
  }

  async function mount(label: string, ...flags: string[]): Promise<string> {
    const directory = join(temp.work, `mount-${mounts.length}`);
    mounts.push(await mountAt(temp, directory, ['tank', label, ...flags]));
    return directory;
  }

  /** The number of blocks that were written before the failure, and that failure. */
  async function fill(write: (n: number) => Promise<unknown>): Promise<[blocks: number, error: unknown]> {
    for (let n = 0; n < 4096; n++) {
      try {
        await write(n);
      } catch (error) {
        return [n, error];
      }
    }
    throw new Error('1 GiB was accepted');
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: TARGETS, targets: 1 });
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect('tank', { reconnect: true });
  });

  afterEach(async () => {
    for (const child of mounts) child.kill();
    await Promise.all(mounts.map(ended));
  });

  afterAll(async () => {
    await daos.close();
    await temp.remove();
  });

  it.each(['S1', 'SX', 'RP_3G1', 'EC_2P1G1'])(
    'admits its size in class %s, then only reads, overwrites and deletions',
    async (objectClass) => {
      await using container = await create(objectClass, { quota: '16MiB', rd_fac: '0', rd_lvl: 'rank' });
      const array = await container.arrayCreate({ class: objectClass, cellSize: 1, chunkSize: MIB });
      const write = (n: number) => array.write(blockAt(n), BLOCK);
      const [blocks, error] = await fill(write);
      expect(error).toMatchObject({ der: 'QUOTA_LIMIT', message: expect.stringMatching(/quota is 16777216: delete data/) });
      expect(blocks * BLOCK.length).toBeGreaterThanOrEqual(16 * MIB);
      expect(blocks * BLOCK.length).toBeLessThanOrEqual(16 * MIB + overshootOf(16 * MIB));
      expect((await container.usage()).usedBytes / (blocks * BLOCK.length)).toBeCloseTo(1, 1);
      const read = Buffer.alloc(BLOCK.length);
      await array.read(blockAt(0), read);
      expect(BLOCK.equals(read)).toBe(true);
      // every target has spent its slice from here on
      await container.setProps({ quota: '8MiB' });
      await write(1);
      await array.write({ idx: 5000n, nr: 4096n }, BLOCK.subarray(0, 4096));
      await expect(write(blocks)).rejects.toThrow('DER_QUOTA_LIMIT');
      await array.setSize(BigInt(MIB));
      await write(blocks);
      expect((await container.usage()).usedBytes).toBeLessThan(2 * MIB);
    },
  );

  it('counts neither overwritten versions nor snapshots', async () => {
    await using container = await create('versions', { quota: '4MiB' });
    const kv = await container.kv('values');
    for (let n = 0; n < 120; n++) {
      await kv.put(`key ${n % 12}`, BLOCK);
      if (n % 12 === 0) await container.createSnapshot();
    }
    expect((await container.usage()).usedBytes / MIB).toBeCloseTo(3, 1);
  });

  it('limits snapshots and old versions with total_quota, until a snapshot is destroyed', async () => {
    await using container = await create('total', { quota: '6MiB', total_quota: '8MiB' });
    const kv = await container.kv('values');
    const snapshots: bigint[] = [];
    const [blocks, error] = await fill(async (n) => {
      await kv.put(`key ${n % 12}`, BLOCK);
      if (n % 12 === 11) snapshots.push(await container.createSnapshot());
    });
    expect(error).toMatchObject({ der: 'QUOTA_LIMIT', message: expect.stringMatching(/total quota is 8388608: destroy snapshots/) });
    expect(blocks * BLOCK.length).toBeGreaterThanOrEqual(8 * MIB);
    expect(blocks * BLOCK.length).toBeLessThanOrEqual(8 * MIB + overshootOf(8 * MIB));
    expect((await container.usage()).retainedBytes / BLOCK.length).toBeCloseTo(blocks - 12, 1);
    expect(await cli('container query tank total')).toMatch(/Snapshots and Old Versions *: [\d.]+ MiB *\n +Total Quota +: 8\.0 MiB/);
    expect(await container.space()).toMatchObject({ totalBytes: 6 * MIB, freeBytes: 0 });
    for (const epoch of snapshots) await container.destroySnapshot(epoch);
    await kv.put(`key ${blocks % 12}`, BLOCK);
  });

  it('applies to data and handles from before it was set, and after a restart', async () => {
    await using container = await create('existing');
    const kv = await container.kv('values');
    for (let n = 0; n < 32; n++) await kv.put(`key ${n}`, BLOCK);
    expect(await cli('container query tank existing')).toMatch(/Used +: 8\.0 MiB *\n +Quota +: none/);
    await cli('container set-prop tank existing quota:6MiB');
    await expect(kv.put('more', 'x')).rejects.toThrow('DER_QUOTA_LIMIT');

    for (const verb of ['stop', 'start']) expect((await temp.dmg(['system', verb])).code).toBe(0);
    await expect(kv.put('more', 'x')).rejects.toThrow('DER_QUOTA_LIMIT');
    const usage = { usedBytes: expect.closeTo(8 * MIB, -5), quotaBytes: 6 * MIB };
    const { response } = JSON.parse(await cli('--json container query tank existing'));
    expect({ usedBytes: response.used_bytes, quotaBytes: response.quota_bytes }).toEqual(usage);
    using client = new ControlClient(await loadControlConfig(temp.system.controlConfig));
    const listed = (await poolContainerUsage(client, 'tank')).containers.find(({ label }) => label === 'existing');
    expect({ usedBytes: Number(listed?.usedBytes), quotaBytes: Number(listed?.quotaBytes) }).toEqual(usage);

    const columns = ['--socket_dir', temp.system.agentDir, '--csv'];
    const metrics = await Promise.all([0, 1, 2].map((n) => runCommand('metrics', 'daos_metrics', ['--srv_idx', `${n}`, ...columns])));
    const gauge = (name: string) =>
      Number(new RegExp(`${container.uuid}/container_${name}_bytes,(\\d+)`).exec(metrics.map(({ stdout }) => stdout).join())?.[1]);
    expect({ usedBytes: gauge('used'), quotaBytes: gauge('quota') }).toEqual(usage);
    expect([gauge('retained'), gauge('total_quota')]).toEqual([Number(listed?.retainedBytes ?? -1), 0]);

    await cli('container set-prop tank existing quota:0');
    await kv.put('more', 'x');
    expect(await cli('container get-prop tank existing quota')).toMatch(/Quota \(quota\) +0 B/);
  });

  it('is raised only by those who may change the ACL', async () => {
    await using container = await create('guarded', { quota: '4MiB' });
    await expect(container.setProps({ quota: '100' })).rejects.toThrow('invalid quota 100');
    // the owner can always change the ACL
    await container.updateAcl(['A::EVERYONE@:rwtT']);
    await container.setOwner({ user: 'other@', group: 'others@', noCheck: true });
    await using writer = await pool.contOpen('guarded', { mode: 'rw' });
    await writer.setProps({ label: 'relabeled' });
    await expect(writer.setProps({ quota: '1GiB' })).rejects.toThrow(/DER_NO_PERM.*permission A/);
  });

  it('is copied by a clone, also when it is exceeded', async () => {
    await using container = await create('original');
    const kv = await container.kv('values');
    for (let n = 0; n < 32; n++) await kv.put(`key ${n}`, BLOCK);
    await container.setProps({ quota: '1MiB' });
    await cli('container create-snap tank original --snap monday');
    await cli('container clone --src daos://tank/original --dst daos://tank/copy --snap monday');
    expect(await cli('container query tank copy')).toMatch(/Used +: 8\.0 MiB *\n +Quota +: 1\.0 MiB/);
  });

  it('fails a PUT with QuotaExceeded, and lets objects be read and deleted', async () => {
    await cli('container create tank bucket --type POSIX --properties quota:4MiB');
    const gateway = await TestGateway.start(temp, await createKey(temp));
    try {
      const put = (n: number) => gateway.outcome(`PUT /bucket/directory/${n}`, { body: BLOCK });
      let [stored, outcome] = [0, '200'];
      await until(async () => (outcome = await put(stored++)) !== '200', 0);
      expect([stored > 16, outcome]).toEqual([true, '403 QuotaExceeded']);
      expect(await gateway.outcome('GET /bucket/directory/0')).toBe('200');
      for (let n = 0; n < stored; n++) expect(await gateway.outcome(`DELETE /bucket/directory/${n}`)).toBe('204');
      expect(await put(0)).toBe('200');
    } finally {
      await gateway.stop();
    }
  });

  const itMounted = mountObstacle() ? it.skip : it;

  itMounted.each([
    [8, []],
    [256, []],
    [256, ['--async']],
  ])('of %d MiB fails the writes of a mount %j with EDQUOT, and loses none that it has accepted', async (quotaMiB, flags) => {
    const label = `files-${quotaMiB}-${flags.length}`;
    await cli(`container create tank ${label} --type POSIX --properties quota:${quotaMiB}MiB,rd_fac:0`);
    const directory = await mount(label, ...flags);
    const path = (name: string) => join(directory, name);
    await mkdir(path('empty'));
    for (const name of ['kept', 'open', 'short', 'moved']) await writeFile(path(name), name);
    const file = await open(path('large'), 'w');
    const [blocks, error] = await fill(() => file.write(BLOCK));
    await file.sync().finally(() => file.close());
    expect(error).toMatchObject({ errno: -122 });
    expect(blocks * BLOCK.length).toBeGreaterThanOrEqual(quotaMiB * MIB - BLOCK.length);
    expect(blocks * BLOCK.length).toBeLessThanOrEqual(quotaMiB * MIB + overshootOf(quotaMiB * MIB));
    const { blocks: total, bsize, bavail } = await statfs(directory);
    expect([total * bsize, bavail]).toEqual([quotaMiB * MIB, 0]);

    // every target has spent its slice from here on
    await cli(`container set-prop tank ${label} quota:1MiB`);
    const second = await mount(label, ...flags);
    expect((await readFile(join(second, 'large'))).length).toBe(blocks * BLOCK.length);
    await expect(mkdir(join(second, 'new'))).rejects.toMatchObject({ errno: -122 });
    expect(execFileSync('flock', ['--shared', join(second, 'kept'), 'cat', join(second, 'kept')], { encoding: 'utf8' })).toBe('kept');
    await chmod(join(second, 'kept'), 0o600);
    await utimes(join(second, 'kept'), 1, 1);
    await writeFile(join(second, 'large'), BLOCK, { flag: 'r+', flush: true });
    await using held = await open(join(second, 'open'));
    await rm(join(second, 'open'));
    expect(await held.readFile('utf8')).toBe('open');
    await truncate(join(second, 'short'), 2);
    await rename(join(second, 'moved'), join(second, 'kept'));
    await rmdir(join(second, 'empty'));
    await rm(join(second, 'large'));
    await until(
      () =>
        writeFile(join(second, 'again'), BLOCK).then(
          () => true,
          () => false,
        ),
      100,
    );
    expect((await readdir(directory)).sort()).toEqual(['again', 'kept', 'short']);
  });

  itMounted('leaves a named snapshot mountable, until it is destroyed by its name', async () => {
    await cli('container create tank history --type POSIX');
    const live = await mount('history');
    await writeFile(join(live, 'file'), 'monday');
    await cli('container create-snap tank history --snap Montag-früh');
    await writeFile(join(live, 'file'), 'tuesday');
    await expect(cli('container create-snap tank history --snap Montag-früh')).rejects.toThrow('DER_EXIST');
    await expect(cli(`container create-snap tank history --snap ${'x'.repeat(128)}`)).rejects.toThrow('1 to 127 bytes');
    expect(await cli('container list-snap tank history')).toMatch(/0x\w+ +Montag-früh/);
    expect(await readFile(join(await mount('history', '--snap', 'Montag-früh'), 'file'), 'utf8')).toBe('monday');
    await cli('container destroy-snap tank history --snap Montag-früh');
    const env = { DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    const { stderr } = await runCommand('dfuse', 'dfuse', ['-f', temp.work, 'tank', 'history', '-o', 'snap=Montag-früh'], { env });
    expect(stderr).toContain('has no snapshot "Montag-früh"');
  });
});
