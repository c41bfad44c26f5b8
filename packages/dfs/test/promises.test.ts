import type * as NodeFsPromises from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';

import { dfsPromises, type DfsPromises } from '../src/index.js';
import { fakeMount, treeOf } from './fake_mount.js';

/** Programs for `fs.promises` take these functions as they are. */
describe('a container in the shape of fs.promises', () => {
  let fs: DfsPromises;
  let tree: () => Promise<Record<string, string>>;

  beforeEach(async () => {
    const { dfs } = await fakeMount();
    fs = dfsPromises(dfs);
    tree = () => treeOf(dfs);
  });

  it('leaves an owner or group of -1 as it is, also of an open file', async () => {
    const file = await fs.open('/owned', 'w');
    await file.chown(7, 8);
    await file.chown(-1, 9);
    expect(await file.stat()).toMatchObject({ uid: 7, gid: 9 });
    await fs.chown('/owned', 6, -1);
    expect(await file.stat()).toMatchObject({ uid: 6, gid: 9 });
    await file.close();
  });

  it('takes and gives text and bytes', async () => {
    const { writeFile, readFile, appendFile } = fs;
    await writeFile('/notes', 'grün');
    await appendFile('notes', Buffer.from(' & '));
    await appendFile('/notes', '626c7565', 'hex');
    expect(await readFile('/notes', 'utf8')).toBe('grün & blue');
    expect(await readFile('/notes', { encoding: 'latin1' })).toBe('grÃ¼n & blue');
    expect(await readFile('/notes')).toEqual(Buffer.from('grün & blue'));
    await expect(writeFile('/notes', 'x', { flag: 'wx' })).rejects.toMatchObject({ code: 'EEXIST', path: '/notes' });
    await expect(writeFile('/notes', 7 as unknown as string)).rejects.toThrow(TypeError);
    await writeFile('/notes', ['a', 'b']);
    expect(await readFile('/notes', 'utf8')).toBe('ab');
  });

  it('has stats with numbers and dates, or all in bigint', async () => {
    await fs.writeFile('/f', '12345', { mode: 0o600 });
    await fs.utimes('/f', 0, 1_700_000_000.5);
    const stat = await fs.stat('/f');
    expect([stat.isFile(), stat.isDirectory(), stat.size, stat.mode & 0o777]).toEqual([true, false, 5, 0o600]);
    expect(stat.mtime).toEqual(new Date(1_700_000_000_500));
    expect((await fs.stat('/f', { bigint: true })).mtimeNs).toBe(1_700_000_000_500_000_000n);
  });

  it('makes, lists and removes folders', async () => {
    expect(await fs.mkdir('/a/b/c', { recursive: true })).toBe('/a');
    expect(await fs.mkdir('/a/b', { recursive: true })).toBeUndefined();
    await fs.writeFile('/a/b/f', 'x');
    await fs.symlink('b/f', '/a/link');
    expect((await fs.readdir('/a')).sort()).toEqual(['b', 'link']);
    expect((await fs.readdir('/a', { recursive: true })).sort()).toEqual(['b', 'b/c', 'b/f', 'link']);
    const types = (await fs.readdir('/a', { withFileTypes: true })).map((entry) => [
      entry.name,
      entry.isDirectory(),
      entry.isSymbolicLink(),
    ]);
    expect(types.sort()).toEqual([
      ['b', true, false],
      ['link', false, true],
    ]);
    expect(await fs.realpath('/a/./b/../link')).toBe('/a/b/f');
    await expect(fs.rmdir('/a')).rejects.toMatchObject({ code: 'ENOTEMPTY' });
    await expect(fs.unlink('/a/b')).rejects.toMatchObject({ code: 'EISDIR' });
    await expect(fs.rm('/gone')).rejects.toMatchObject({ code: 'ENOENT' });
    await fs.rm('/gone', { force: true });
    await fs.rm('/a', { recursive: true });
    expect(await tree()).toEqual({});
  });

  it('copies and renames', async () => {
    await fs.mkdir('/from/below', { recursive: true });
    await fs.writeFile('/from/below/f', 'content');
    await fs.symlink('f', '/from/below/link');
    await fs.cp('/from/', '/to', { recursive: true });
    await fs.rename('/to/below/f', '/to/g');
    await fs.copyFile('/to/g', '/to/h');
    await expect(fs.copyFile('/to/g', '/to/h', fs.constants.COPYFILE_EXCL)).rejects.toMatchObject({ code: 'EEXIST' });
    await fs.rm('/from', { recursive: true });
    expect(await tree()).toEqual({ '/to': '/', '/to/below': '/', '/to/below/link': '-> f', '/to/g': 'content', '/to/h': 'content' });
  });

  it('opens files that keep their place, and streams', async () => {
    const file = await fs.open('/f', 'w+');
    await file.write('hello ');
    await file.write(Buffer.from('-world-'), 1, 5);
    await file.write('J', 0);
    expect((await file.read(Buffer.alloc(4), 0, 4, 6)).buffer.toString()).toBe('worl');
    await file.truncate(8);
    await pipeline(['one\n', 'two\n'], file.createWriteStream({ start: 0 }));
    const lines: string[] = [];
    for await (const line of (await fs.open('/f')).readLines()) lines.push(line);
    expect(lines).toEqual(['one', 'two']);
    const part: Buffer[] = [];
    for await (const chunk of (await fs.open('/f')).createReadStream({ start: 1, end: 4, highWaterMark: 3 })) part.push(chunk as Buffer);
    expect(Buffer.concat(part).toString()).toBe('ne\nt');
  });

  it('fits where the types of Node are wanted', async () => {
    const store = async (to: Pick<typeof NodeFsPromises, 'writeFile' | 'mkdir' | 'readdir' | 'stat'>): Promise<string[]> => {
      await to.mkdir('/d');
      await to.writeFile('/d/f', 'x');
      return to.readdir('/d');
    };
    expect(await store(fs)).toEqual(['f']);
  });
});
