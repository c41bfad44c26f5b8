import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';

import { rollbackContainer } from '@daos/archive/internal';
import { beginRewrite } from '@daos/client/internal';
import { ObjectType } from '@daos/common';
import { dfsContCreate, dfsMount, dfsPromises, type Dfs } from '@daos/dfs';
import { jest } from '@jest/globals';

import { TempSystem } from '../../src/index.js';
import { runDaos } from '../files/daos_in_process.js';
import { Site } from './site.js';

let site: Site;

const withFiles = (label: string, work: (dfs: Dfs) => Promise<unknown>) =>
  site.using(label, async (container) => {
    await using dfs = await dfsMount(container, { posix: true });
    await work(dfs);
  });

beforeAll(async () => {
  site = await Site.of(await TempSystem.shared());
  await site.temp.dmg(['pool', 'set-prop', 'tank', 'reclaim:disabled']);
  await withFiles('home', async (dfs) => {
    for (const path of ['/a/deep', '/old/sub', '/gone']) await dfs.mkdir(path, { recursive: true });
    for (const path of ['/a/deep/edited', '/a/same', '/a/saved', '/a/linked', '/old/sub/file', '/gone/file'])
      await dfs.writeFile(path, 'one');
    await dfs.link('/a/linked', '/a/deep/second');
    await dfs.container.setAttrs({ dropped: 'x' });
    await dfs.container.createSnapshot({ name: 'one' });
    await site.done('container backup tank home --snap one -f @full');
    for (const path of ['/a/deep/edited', '/a/linked']) await dfs.truncate(path, 2n);
    await dfs.writeFile('/a/temporary', 'two');
    await dfs.rename('/a/temporary', '/a/saved');
    await dfs.rename('/old', '/a/moved');
    await dfs.remove('/gone', { force: true });
    await dfs.writeFile('/new', Buffer.alloc(300_000, 1));
    await dfs.container.delAttrs(['dropped']);
    await dfs.container.createSnapshot({ name: 'two' });
    await dfs.container.createSnapshot({ name: 'three' });
  });
  await site.done('container backup tank home --since one --snap two -f @second');
  await site.done('container backup tank home --since two --snap three -f @third');
});
afterAll(() => site.close());

describe('snapshots', () => {
  it('are compared by paths', async () => {
    expect((await site.done('filesystem diff tank home --since one --snap two')).replaceAll('\t', ' ').split('\n')).toEqual([
      ...['M /', 'M /a', 'M /a/deep/edited', 'M /a/deep/second', 'M /a/linked', 'R /old -> /a/moved', 'M /a/saved'],
      ...['- /gone', '- /gone/file', '+ /new', ''],
    ]);
    expect(await site.done('filesystem diff daos://tank/home/gone --since one')).toBe('-\t/gone\n-\t/gone/file\n');
    expect(await site.done('filesystem diff tank home --since two --snap three')).toBe('');
    expect(await site.refused('filesystem diff tank home --since two --snap one')).toContain('must be the older one');
  });

  it('are not compared at a path that neither has', async () => {
    for (const path of ['none', 'a/same/below'])
      expect(await site.refused(`filesystem diff daos://tank/home/${path} --since one --snap two`)).toContain('no such file');
    for (const path of ['a/same', 'old/sub'])
      expect(await site.done(`filesystem diff daos://tank/home/${path} --since one --snap two`)).toBe('');
  });

  it('show which renamed files have also changed', async () => {
    await dfsContCreate(site.pool, { label: 'renamed' });
    await withFiles('renamed', async (dfs) => {
      const names = ['content', 'same', 'xattr'];
      const save = (name: string, text: string) => dfs.writeFile(`/${name}`, text).then(() => dfsPromises(dfs).utimes(`/${name}`, 1, 1));
      for (const name of names) await save(name, 'one').then(() => dfs.root.xattrsOf(name).set('user.a', Buffer.of(1)));
      await dfs.container.createSnapshot({ name: 'one' });
      await save('content', 'two');
      await dfs.root.xattrsOf('xattr').set('user.a', Buffer.of(2));
      for (const name of names) await dfs.rename(`/${name}`, `/${name}2`);
    });
    expect((await site.done('filesystem diff tank renamed --since one')).match(/(?<=^M\t).*/gm)).toEqual(['/', '/content2', '/xattr2']);
  });

  it('are read by the file commands', async () => {
    expect(await site.done('filesystem cat --snap one daos://tank/home/gone/file')).toBe('one');
    expect(await site.done('filesystem ls --snap one daos://tank/home')).toBe('a\ngone\nold\n');
    for (const verb of ['ls', 'get'])
      expect(await site.refused(`filesystem ${verb} --snap none daos://tank/home/new`)).toContain('"none" not found');
    expect(await site.refused('filesystem copy --snap one --src @full --dst @copy')).toContain('is not in a container');
  });
});

describe('an increment', () => {
  // Never regenerate the samples: they stand for the archives that users keep.
  it('of version 2 is still restored and extracted', async () => {
    for (const name of ['version2', 'version2_increment']) {
      copyFileSync(new URL(`../../../../packages/archive/test/frozen/${name}.daosarc`, import.meta.url), site.path(name));
      await site.done(`container restore tank frozen --take-ownership -f @${name}`);
    }
    expect(await site.snapshots('frozen')).toContain('restored.2027-01-02_033917.bcd457e1fc22');
    expect(await site.done('filesystem cat daos://tank/frozen/d/edited')).toBe('two\n');
    await withFiles('frozen', async (dfs) => expect((await dfs.stat('/d/edited')).mtimeNs).toBe(1798861158576996352n));
    await site.done('container extract-backup -f @version2 -f @version2_increment --dst @thawed');
    expect(readFileSync(site.path('thawed/d/edited'), 'utf8')).toBe('two\n');
  });

  it('is refused without its base, when damaged, and a second time', async () => {
    expect(await site.refused('container restore tank standby -f @second')).toContain('restore the full backup first');
    expect(await site.refused('container restore tank home -f @second')).toContain('wrong base');
    await site.done('container restore tank standby -f @full');
    const [before, snapshots] = [await site.dump('standby'), await site.snapshots('standby')];
    expect(await site.refused('container restore tank standby -f @third')).toContain('wrong base');
    writeFileSync(site.path('cut'), readFileSync(site.path('second')).subarray(0, -1));
    expect(await site.refused('container restore tank standby -f @cut')).toContain('truncated');
    expect([await site.dump('standby'), await site.snapshots('standby')]).toEqual([before, snapshots]);
    await site.done('container restore tank standby -f @second');
    expect(await site.dump('standby')).toEqual(await site.dump('home', 'two'));
    expect(await site.using('standby', (container) => container.listAttrs())).toEqual([]);
    expect(await site.refused('container restore tank standby -f @second')).toContain('already has this backup');
  });

  it('is refused by a modified container, unless forced, which keeps the modifications in a snapshot', async () => {
    await site.done('container restore tank modified -f @full');
    await withFiles('modified', (dfs) => dfs.truncate('/a/same', 1n));
    const before = await site.dump('modified');
    expect(await site.refused('container restore tank modified -f @second')).toContain('was modified');
    await site.done('container restore tank modified -f @second --force');
    expect(await site.dump('modified')).toEqual(await site.dump('home', 'two'));
    expect(await site.dump('modified', (await site.snapshots('modified'))[1])).toEqual(before);
  });

  it('is listed and extracted only after its base', async () => {
    expect(await site.done('container list-backup -f @full -f @second /a/moved')).toBe('/a/moved\n/a/moved/sub\n/a/moved/sub/file\n');
    await site.done('container extract-backup -f @full -f @second --dst @out a/deep/edited');
    expect(readFileSync(site.path('out/edited'), 'utf8')).toBe('on');
    expect(await site.refused('container list-backup -f @second')).toContain('it is incremental');
    expect(await site.refused('container list-backup -f @full -f @third')).toContain('does not follow');
    expect(await site.refused('container extract-backup -f @full --dst @out /new')).toContain('no such file');
  });
});

describe('a rollback', () => {
  const create = async (label: string) => {
    await dfsContCreate(site.pool, { label });
    await site.done(`filesystem put - daos://tank/${label}/file`, 'first');
    await site.done(`container create-snap tank ${label} --snap first`);
    await site.done(`filesystem put - daos://tank/${label}/file`, 'second');
  };

  it('refuses open writers unless it is forced, and leaves readers open', async () => {
    await create('open');
    await using writer = await site.pool.contOpen('open', { mode: 'rw' });
    await using reader = await site.pool.contOpen('open', { mode: 'ro' });
    expect(await site.refused('container rollback tank open --snap first')).toContain('1 other client has the container open for writing');
    await site.done('container rollback tank open --snap first --force');
    await expect(writer.kv('late')).rejects.toMatchObject({ der: 'NO_HDL' });
    expect(await (await dfsMount(reader)).readFile('/file', 'utf8')).toBe('first');
  });

  it('that was interrupted leaves the earlier state, read-only, until it is repeated', async () => {
    await create('cut');
    const before = await site.dump('cut');
    await withFiles('cut', async (dfs) => {
      await beginRewrite(dfs.container, 'stable', 'refuse');
      await dfs.writeFile('/file', 'half');
      await dfs.mkdir('/done');
    });
    expect(await site.dump('cut')).toEqual(before);
    for (const command of ['mkdir ~/new', 'rm ~/file', 'mv ~/file ~/new', 'chmod 600 ~/file', 'copy --src ~/file --dst ~/new'])
      expect(await site.refused(`filesystem ${command.replaceAll('~', 'daos://tank/cut')}`)).toContain('read-only during a rollback');
    await withFiles('cut', (dfs) => expect(dfsPromises(dfs).unlink('/file')).rejects.toMatchObject({ code: 'EBUSY' }));
    for (const verb of ['create-snap', 'destroy-snap'])
      expect(await site.refused(`container ${verb} tank cut --snap stable`)).toContain('during a rollback');
    expect((await site.pool.health()).problems).toEqual([
      expect.objectContaining({ command: expect.stringContaining('rollback tank cut --epc') }),
    ]);
    await site.done('container rollback tank cut --snap first');
    expect(await site.dump('cut')).toEqual(await site.dump('cut', 'first'));
    await site.done('filesystem copy --snap stable --src daos://tank/cut/file --dst daos://tank/cut/file');
    expect(await site.done('filesystem cat daos://tank/cut/file')).toBe('second');
  });

  it('whose handle stays open, as after a crash of its host, is a warning until it is repeated with --force', async () => {
    await create('orphan');
    await using owner = await site.pool.contOpen('orphan', { mode: 'rw' });
    await beginRewrite(owner, 'stable', 'refuse');
    expect(await site.refused('filesystem mkdir daos://tank/orphan/new')).toContain('read-only during a rollback');
    const { problems } = await site.pool.health();
    expect(problems.map(({ text }) => text)).toEqual([expect.stringMatching(/^warning: container orphan is read-only.*--force/)]);
    expect(/dmg system cleanup (\S+)$/.exec(problems[0]!.text)?.[1]).toBe(hostname().split('.')[0]);
    await site.done(problems[0]!.command.replace('daos ', ''));
    expect((await site.pool.health()).problems).toEqual(problems);

    await site.done('container rollback tank orphan --snap first --force');
    expect((await site.pool.health()).problems).toEqual([]);
    expect(await site.done('filesystem cat daos://tank/orphan/file')).toBe('first');
  });

  it('that another has taken over gives no advice that undoes the other', async () => {
    await create('overtaken');
    await using slow = await site.pool.contOpen('overtaken', { mode: 'rw' });
    jest.spyOn(slow, 'listSnapshots').mockImplementationOnce(async () => {
      await site.done('container rollback tank overtaken --snap first --force');
      await site.done('filesystem put - daos://tank/overtaken/newer', 'kept');
      return slow.listSnapshots();
    });
    const notices: string[] = [];
    const options = { force: false, signal: new AbortController().signal, progress: { objects: 0, bytes: 0 } };
    const rollback = rollbackContainer(slow, await slow.findSnapshot('first'), { ...options, notice: (text) => notices.push(text) });
    await expect(rollback).rejects.toThrow('DER_NO_HDL');

    expect(notices).toHaveLength(1);
    const advice = await runDaos(site.temp, site.words(notices[0]!.replace(/.*: daos /, '').replace('POOL', 'tank')));
    expect(advice.out).not.toBe('');
    expect(await site.done('filesystem ls daos://tank/overtaken')).toBe('file\nnewer\n');
  });

  it('restores an array value that was only a hole', async () => {
    await site.pool.contCreate({ label: 'hole' });
    await site.using('hole', async (container) => {
      const object = container.objOpen(container.generateOid({ hi: 0n, lo: 1n }, ObjectType.MULTI_HASHED));
      for (const [name, value] of [
        ['old', Buffer.of(1)],
        ['hole', null],
        ['new', Buffer.of(2)],
      ] as const) {
        await object.update(undefined, 'd', [{ akey: 'a', type: 'array', recxs: [{ idx: 0n, nr: 1n }], value }]);
        await container.createSnapshot({ name });
      }
    });
    await site.done('container rollback tank hole --snap hole');
    expect(await site.dump('hole')).toEqual([]);
  });
});
