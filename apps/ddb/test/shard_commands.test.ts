import { PATH, POOL, type FakePool, type FakeStore } from './fake_pool.js';
import { TestSession, writableFake } from './harness.js';

let test: TestSession;
let store: FakeStore;
let pool: FakePool;

beforeEach(async () => {
  ({ test, store } = await writableFake());
  ({ pool } = store);
});

describe('open', () => {
  it('refuses a missing shard with DER_INVAL and a second one with DER_BUSY', async () => {
    await expect(test.run(`open ${PATH}`)).rejects.toThrow('DER_BUSY');
    await test.run('close');
    await expect(test.run(`open /missing/${POOL}/vos-0`)).rejects.toThrow('DER_INVAL');
    await expect(test.run('open')).rejects.toThrow('DER_INVAL');
    await expect(test.run('open /mnt/daos')).rejects.toThrow('DER_INVAL');
    expect(test.session.isOpen).toBe(false);
  });

  it('remembers whether it was for writing, until the shard is closed', async () => {
    expect([test.session.isOpen, test.session.isWritable]).toEqual([true, true]);
    await test.run('close');
    expect([test.session.isOpen, test.session.isWritable]).toEqual([false, false]);
    expect(pool.isClosed).toBe(true);
    await test.run(`open ${PATH} -p /my/db`);
    expect([test.session.isOpen, test.session.isWritable]).toEqual([true, false]);
    expect(store.opened.map(({ write }) => write)).toEqual([true, false]);
    expect(store.opened[1]?.path.dbPath).toBe('/my/db');
    await test.run('close');
    await test.run('close');
  });
});

describe('the commands for the shard', () => {
  it('superblock_dump shows the superblock', async () => {
    const text = await test.run('superblock_dump');
    for (const line of [`Pool UUID: ${POOL}`, 'Format Version: 28', 'Containers: 2', 'Compat Flags: 0']) expect(text).toContain(line);
  });

  it('vea_dump shows free regions, vea_update adds one', async () => {
    await test.run('vea_update 500 20');
    expect(await test.run('vea_dump')).toBe('[0] offset 1, 10 blocks\n[1] offset 100, 7 blocks\n[2] offset 500, 20 blocks\n3 free regions');
    for (const args of ['', '5', '0 5', '5 0', '-- -5 5', 'x 5', '5 1.5'])
      await expect(test.run(`vea_update ${args}`)).rejects.toThrow('DER_INVAL');
    expect(pool.regions).toHaveLength(3);
  });

  it('feature changes and shows features, one thing at a time', async () => {
    expect(await test.run('feature -e immutable,skip_rebuild')).toContain('Compat Flags: 5 (immutable,skip_rebuild)');
    expect(await test.run('feature -d immutable')).toContain('Compat Flags: 4 (skip_rebuild)');
    expect(await test.run('feature -s')).toContain('Compat Flags: 4');
    for (const options of ['', '-s -e immutable', '-e immutable -d immutable', '-e nonsense', '-e toString', '-e ""']) {
      await expect(test.run(`feature ${options}`)).rejects.toThrow('DER_INVAL');
    }
  });

  it('feature opens the shard at a path for itself', async () => {
    await expect(test.run(`feature -s ${PATH}`)).rejects.toThrow('DER_BUSY');
    await test.run('close');
    expect(await test.run(`feature -e skip_start ${PATH}`)).toContain('skip_start');
    expect(test.session.isOpen).toBe(false);
    const reader = new TestSession(store);
    await expect(reader.run(`feature -e skip_start ${PATH}`)).rejects.toThrow(/DER_INVAL.*-w/);
    expect(await reader.run(`feature -s ${PATH}`)).toContain('skip_start');
  });

  it('rm_pool removes the open shard, or one at a path', async () => {
    await expect(test.run(`rm_pool ${PATH}`)).rejects.toThrow('DER_BUSY');
    await test.run('rm_pool');
    expect(pool.isClosed).toBe(true);
    await test.run(`rm_pool ${PATH.replace('vos-0', 'vos-1')}`);
    expect(store.calls).toEqual([`removePool ${PATH}`, `removePool ${PATH.replace('vos-0', 'vos-1')}`]);
    await expect(test.run('rm_pool')).rejects.toThrow('DER_INVAL');
    await expect(new TestSession(store).run(`rm_pool ${PATH}`)).rejects.toThrow(/DER_INVAL.*-w/);
  });
});
