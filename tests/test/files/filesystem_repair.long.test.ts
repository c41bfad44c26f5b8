import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Container } from '@daos/client';
import { dfsContCreate, dfsMount } from '@daos/dfs';

import { TempSystem, runCommand, type CommandResult } from '../../src/index.js';

/** Mode of an entry whose type was written over: that of no file. */
const NO_TYPE = Buffer.from([0xff, 0xf1, 0, 0]);

describe('a container that is damaged', () => {
  let temp: TempSystem;
  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 2, targets: 1 });
  }, 180_000);
  afterAll(async () => {
    await temp.remove();
  });

  /** Output of `daos filesystem ...`, which must succeed. */
  async function fs(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await temp.daos(['filesystem', ...args]);
    expect({ args, code, stderr }).toEqual({ args, code: 0, stderr: '' });
    return stdout;
  }

  async function withContainer(label: string, use: (cont: Container) => Promise<void>): Promise<void> {
    const daos = await daosInit({ agentDir: temp.system.agentDir });
    try {
      await use(await (await daos.poolConnect('tank')).contOpen(label, { mode: 'rw' }));
    } finally {
      await daos.close();
    }
  }

  /** Runs ddb on the shard of the second engine, which must not run. */
  async function ddb(...args: string[]): Promise<string> {
    const scm = join(temp.system.folder.dir, 'storage/engine1/scm');
    const pool = readdirSync(scm).find((name) => /^[0-9a-f]{8}-/.test(name));
    const { code, stdout, stderr }: CommandResult = await runCommand('ddb', 'ddb', ['-w', join(scm, String(pool), 'vos-0'), ...args]);
    expect({ args, code, stderr }).toMatchObject({ args, code: 0 });
    return stdout;
  }

  it('is compared with its replicas: check --flags verify names the objects that differ', async () => {
    const daos = await daosInit({ agentDir: temp.system.agentDir });
    const pool = await daos.poolConnect('tank');
    const uuid = await dfsContCreate(pool, { label: 'safe', props: { rd_fac: '1', rd_lvl: 'rank' } });
    const files = await dfsMount(await pool.contOpen('safe', { mode: 'rw' }));
    await files.writeFile('/large', Buffer.alloc(5_000_000, 7));
    await files.writeFile('/small', 'text');
    await files.mkdir('/folder');
    await files.symlink('small', '/folder/link');
    await daos.close();
    expect(await fs('check', 'tank', 'safe', '--flags=verify')).toMatch(/verified \d+ objects, 0 of them inconsistent\n/);

    const [, oid = ''] = /OID = (\S+)/.exec(await fs('get-attr', 'daos://tank/safe/large')) ?? [];
    await temp.system.stop();
    const [object] = (await ddb('ls', `/${uuid}`)).match(new RegExp(`${oid.replace('.', '\\.')}\\.\\d+\\.\\d+`)) ?? [];
    await ddb('rm', `/${uuid}/${object}/[0]`);
    await temp.system.start();

    const { code, stdout, stderr } = await temp.daos(['filesystem', 'check', 'tank', 'safe', '--flags=verify']);
    expect(stdout).toContain(`inconsistent OID ${oid}: object ${oid}: its replicas on ranks`);
    expect(stdout).toMatch(/verified \d+ objects, 1 of them inconsistent\n/);
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining('errno 5 (Input/output error)') });
  }, 300_000);

  it('gets its superblock and its root back, and entries the type and chunk size that are right', async () => {
    await withContainer('home', async (cont) => {
      const files = await dfsMount(cont);
      await files.writeFile('/note', 'it works');
      const { folder: superblock } = files.root.place;
      await superblock.punchDkey(undefined, 'DFS_SB_METADATA');
      const inode = { akey: 'DFS_INODE', type: 'array' as const, recordSize: 1, recxs: [{ idx: 0n, nr: 4n }], value: NO_TYPE };
      await files.root.object.update(undefined, 'note', [inode]);
    });
    expect((await temp.daos(['fs', 'ls', 'daos://tank/home'])).stderr).toContain('"daos filesystem fix-sb" rewrites it');
    await fs('fix-sb', 'tank', 'home', '--chunk-size=64KiB');
    expect((await temp.daos(['fs', 'fix-sb', 'tank', 'home'])).stderr).toContain('Recreate SB failed: errno 17 (File exists)');
    expect(await fs('get-attr', 'daos://tank/home')).toContain('File Creation Chunk Size = 65536\n');

    expect(await fs('fix-entry', 'tank', 'home', '--dfs-path=/note', '--type')).toBe(
      'Fixing entry type of: /note\nSetting entry type to S_IFREG\n',
    );
    expect(await fs('cat', 'daos://tank/home/note')).toBe('it works');
    expect(await fs('ls', '-l', 'daos://tank/home')).toMatch(/^-rwx------ /);
    expect(await fs('fix-entry', 'daos://tank/home/note', '--chunk-size=1MB')).toBe('Adjusting chunk size of /note to 1000000\n');
    expect(await fs('get-attr', 'daos://tank/home/note')).toContain('Object Chunk Size = 1000000\n');

    expect(await fs('fix-root', 'tank', 'home')).toBe('Root object already linked in SB\n');
    await withContainer('home', async (cont) => {
      await (await dfsMount(cont)).root.place.folder.punchDkey(undefined, '/');
    });
    expect((await temp.daos(['fs', 'ls', 'daos://tank/home'])).stderr).toContain('"daos filesystem fix-root" recreates it');
    expect(await fs('fix-root', 'tank', 'home')).toBe('Root object linked in SB\n');
    expect(await fs('cat', 'daos://tank/home/note')).toBe('it works');
  }, 300_000);
});
