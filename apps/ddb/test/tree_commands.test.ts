import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { CONTAINER, OBJECT_PATH, OTHER, POOL, type FakePool } from './fake_pool.js';
import { writableFake, type TestSession } from './harness.js';
import { scratchPerTest } from './scratch.js';

const CRC = { type: 2, chunkBytes: 32768, length: 4, bytes: Buffer.from('a1b2c3d4', 'hex') };

const scratch = scratchPerTest();
let test: TestSession;
let pool: FakePool;

beforeEach(async () => {
  const fake = await writableFake();
  test = fake.test;
  pool = fake.store.pool;
});

describe('ls', () => {
  beforeEach(() => {
    pool.addSingle('d1', 'single', 'hello', 7n);
    pool.addArray('d1', 'array', 10n, 'abc', 8n);
    pool.addSingle('d2', 'x{y', 'z');
  });

  it('lists what is right below a path', async () => {
    expect(await test.run('ls')).toBe(`/\n[0] ${CONTAINER}\n[1] ${OTHER}`);
    expect(await test.run('ls [0]')).toBe(`/${CONTAINER}\n[0] '0.13.0.1'`);
    expect(await test.run('ls [0]/[0]')).toBe(`${OBJECT_PATH}\n[0] 'd1' (2)\n[1] 'd2' (2)`);
    expect(await test.run('ls [0]/[0]/d1')).toBe(`${OBJECT_PATH}/d1\n[0] 'single' (6) (SV)\n[1] 'array' (5) (ARRAY)`);
    expect(await test.run('ls [0]/[0]/[0]/[0]')).toContain('[0] Single Value (Length: 5 bytes, Epoch: 7)');
    expect(await test.run('ls [0]/[0]/[0]/[1]')).toContain(
      '[0] Array Value (Length: 3 records, Record Indexes: {10-12}, Record Size: 1, Epoch: 8)',
    );
    expect(await test.run(`ls /${OTHER}`)).toBe(`/${OTHER}`);
  });

  it('lists everything below with -r, and paths that can be used with -d', async () => {
    const text = await test.run('ls -r -d');
    expect(text).toContain(`${OBJECT_PATH}/d2/x\\{y`);
    expect(text).toContain('        [0] Single Value');
    expect(await test.run(`value_dump ${OBJECT_PATH}/d2/x\\{y`)).toContain('z');
  });

  it('says what is not there', async () => {
    await expect(test.run(`ls /${POOL}`)).rejects.toThrow(/DER_INVAL.*invalid container/);
    await expect(test.run('ls [2]')).rejects.toThrow(/DER_NONEXIST.*container \[2\]/);
    await expect(test.run('ls [0]/[1]')).rejects.toThrow(/DER_NONEXIST.*object \[1\]/);
    await expect(test.run('ls [0]/1.1.0.0')).rejects.toThrow('DER_NONEXIST');
    await expect(test.run('ls [0]/[0]/d3')).rejects.toThrow('DER_NONEXIST');
  });
});

describe('value_dump', () => {
  beforeEach(() => {
    pool.addSingle('d', 'single', 'hello');
    pool.addArray('d', 'array', 10n, 'a\0c');
  });

  it('shows a value, as text or in hexadecimal', async () => {
    expect(await test.run(`value_dump ${OBJECT_PATH}/d/single`)).toBe(`hello\n${OBJECT_PATH}/d/single: 5 bytes`);
    expect(await test.run(`value_dump ${OBJECT_PATH}/d/array/[0]`)).toContain('00000000  610063');
    expect(await test.run(`value_dump ${OBJECT_PATH}/d/single/[0]`)).toContain('hello');
  });

  it('writes a value to a file', async () => {
    const path = join(scratch.dir, 'value');
    await test.run(`value_dump ${OBJECT_PATH}/d/array/{10-12} ${path}`);
    expect(await readFile(path, 'latin1')).toBe('a\0c');
    await expect(test.run(`value_dump ${OBJECT_PATH}/d/single ${scratch.dir}/no/such`)).rejects.toThrow('DER_INVAL');
  });

  it('wants a path that goes down to a value', async () => {
    await expect(test.run('value_dump')).rejects.toThrow('DER_INVAL');
    for (const path of [`/${CONTAINER}`, OBJECT_PATH, `${OBJECT_PATH}/d`, `${OBJECT_PATH}/d/array`]) {
      await expect(test.run(`value_dump ${path}`)).rejects.toThrow(/DER_INVAL.*incomplete path/);
    }
    await expect(test.run(`value_dump ${OBJECT_PATH}/d/single/{0-1}`)).rejects.toThrow(/DER_INVAL.*single value/);
    await expect(test.run(`value_dump ${OBJECT_PATH}/d/none`)).rejects.toThrow('DER_NONEXIST');
  });
});

describe('value_load', () => {
  beforeEach(() => {
    pool.addSingle('d', 'single', 'old');
    pool.addArray('d', 'array', 10n, 'abc');
  });

  it.each([
    ['an existing value', 'd/single'],
    ['an existing value by index', '[0]/[0]'],
    ['a new akey', 'd/new'],
    ['a new dkey and akey', 'new dkey/new'],
    ['a new extent', 'd/array/{100-102}'],
    ['a new array', 'd/other/{5-7}'],
  ])('writes %s, which can be read back', async (_what, path) => {
    const line = `"${OBJECT_PATH}/${path}"`;
    await test.run(`value_load ${await scratch.file('new')} ${line}`);
    expect(await test.run(`value_dump ${line}`)).toContain('new\n');
  });

  it('refuses a source that is missing or empty', async () => {
    await expect(test.run('value_load')).rejects.toThrow('DER_INVAL');
    await expect(test.run(`value_load ${scratch.dir}/missing ${OBJECT_PATH}/d/single`)).rejects.toThrow('DER_INVAL');
    await expect(test.run(`value_load ${await scratch.file('')} ${OBJECT_PATH}/d/single`)).rejects.toThrow('DER_INVAL');
    await expect(test.run(`value_load ${scratch.dir} ${OBJECT_PATH}/d/single`)).rejects.toThrow('DER_INVAL');
  });

  it('refuses a path that is incomplete, of an unknown container, or with an index of what is not there', async () => {
    const source = await scratch.file('new');
    await expect(test.run(`value_load ${source}`)).rejects.toThrow('DER_INVAL');
    await expect(test.run(`value_load ${source} ${OBJECT_PATH}/d`)).rejects.toThrow(/DER_INVAL.*incomplete path/);
    await expect(test.run(`value_load ${source} ${OBJECT_PATH}/d/array`)).rejects.toThrow(/DER_INVAL.*incomplete path/);
    await expect(test.run(`value_load ${source} ${OBJECT_PATH}/d/single/{0-2}`)).rejects.toThrow(/DER_INVAL.*single value/);
    await expect(test.run(`value_load ${source} /${POOL}/0.13.0.1/d/a`)).rejects.toThrow(/DER_INVAL.*invalid container/);
    await expect(test.run(`value_load ${source} ${OBJECT_PATH}/d/[9]`)).rejects.toThrow('DER_INVAL');
    await expect(test.run(`value_load ${source} ${OBJECT_PATH}/[9]/a`)).rejects.toThrow('DER_INVAL');
  });
});

describe('csum_dump', () => {
  beforeEach(() => {
    pool.addSingle('d', 'single', 'old', 5n, { ...CRC, bytes: Buffer.from('01020304', 'hex') });
    pool.addSingle('d', 'single', 'new', 9n, CRC);
    pool.addArray('d', 'array', 10n, 'abc', 5n, { ...CRC, bytes: Buffer.from('0506070809101112', 'hex') });
    pool.addSingle('d', 'plain', 'none');
  });

  it('shows the checksums of single values and extents', async () => {
    expect(await test.run(`csum_dump ${OBJECT_PATH}/d/single`)).toContain('[0] 0xa1b2c3d4');
    const text = await test.run(`csum_dump ${OBJECT_PATH}/d/array/[0]`);
    expect(text).toContain('{10-12}');
    expect(text).toContain('crc32');
    expect(text).toContain('[0] 0x05060708\n  [1] 0x09101112');
    expect(await test.run(`csum_dump ${OBJECT_PATH}/d/plain`)).toBe('no checksums');
  });

  it('writes them to a file', async () => {
    const path = join(scratch.dir, 'sums');
    await test.run(`csum_dump ${OBJECT_PATH}/d/array/{10-12} ${path}`);
    expect(await readFile(path, 'hex')).toBe('0506070809101112');
  });

  it('shows those of an older version at its epoch', async () => {
    expect(await test.run(`csum_dump -e 8 ${OBJECT_PATH}/d/single`)).toContain('0x01020304');
    await expect(test.run(`csum_dump -e x ${OBJECT_PATH}/d/single`)).rejects.toThrow('DER_INVAL');
  });

  it('refuses no path and a path into a container that is not there', async () => {
    await expect(test.run('csum_dump')).rejects.toThrow('DER_INVAL');
    await expect(test.run(`csum_dump /${POOL}/0.13.0.1/d/single`)).rejects.toThrow('DER_INVAL');
  });
});

describe('rm', () => {
  beforeEach(() => {
    pool.addSingle('d', 'a', 'x');
    pool.addSingle('d', 'b', 'x');
  });

  it('removes a container', async () => {
    await test.run(`rm /${CONTAINER}`);
    expect([...pool.containers()]).toEqual([OTHER]);
  });

  it('removes an akey, and an object with all below', async () => {
    await test.run(`rm ${OBJECT_PATH}/d/[0]`);
    expect(await test.run(`ls ${OBJECT_PATH}/d`)).toBe(`${OBJECT_PATH}/d\n[0] 'b' (1) (SV)`);
    await test.run(`rm ${OBJECT_PATH}`);
    expect([...pool.objects(CONTAINER)]).toEqual([]);
  });

  it('does not take the whole shard', async () => {
    await expect(test.run('rm /')).rejects.toThrow(/DER_INVAL.*rm_pool/);
    await expect(test.run('rm')).rejects.toThrow('DER_INVAL');
  });
});

describe('the commands for incarnation logs', () => {
  it.each([OBJECT_PATH, `${OBJECT_PATH}/d`, `${OBJECT_PATH}/d/a`])('show, commit and clear that of %s', async (path) => {
    pool.addSingle('d', 'a', 'x');
    pool.logs.set(path, [
      { epoch: 5n, owner: 3, status: 'uncommitted', isPunch: false },
      { epoch: 6n, owner: 0, status: 'committed', isPunch: true },
    ]);
    expect(await test.run(`ilog_dump ${path}`)).toContain(
      'Index: 0\n  Kind: update\n  Status: uncommitted\n  Epoch: 5\n  Txn ID: 3\nIndex: 1\n  Kind: punch',
    );
    await test.run(`ilog_commit ${path}`);
    expect(await test.run(`ilog_dump ${path}`)).not.toContain('uncommitted');
    await test.run(`ilog_clear ${path}`);
    expect(await test.run(`ilog_dump ${path}`)).toBe('no entries');
  });

  it.each(['ilog_dump', 'ilog_commit', 'ilog_clear'])('%s refuses a container, an extent, and no path', async (command) => {
    await expect(test.run(`${command} /${CONTAINER}`)).rejects.toThrow('DER_INVAL');
    await expect(test.run(`${command} ${OBJECT_PATH}/d/a/{0-1}`)).rejects.toThrow('DER_INVAL');
    await expect(test.run(command)).rejects.toThrow('DER_INVAL');
  });
});
