import type * as NodeFsPromises from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';

import { DaosError } from '@daos/common';
import { jest } from '@jest/globals';

import { dfsMount, dfsPromises, type DfsPromises } from '../src/index.js';
import type { FsFileHandle } from '../src/promises/file_handle.js';
import { fakeMount, treeOf } from './fake_mount.js';

/** Programs for `fs.promises` take these functions as they are. */
describe('a container in the shape of fs.promises', () => {
  let fs: DfsPromises;
  let otherClient: DfsPromises;
  let mount: Awaited<ReturnType<typeof fakeMount>>;
  let tree: () => Promise<Record<string, string>>;

  beforeEach(async () => {
    mount = await fakeMount();
    const { container, dfs } = mount;
    otherClient = dfsPromises(await dfsMount(container));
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

  it('does not take the removal of an open file for its end, nor an empty or renamed one for removed', async () => {
    const readers = [
      (file: FsFileHandle) => file.readFile('utf8'),
      (file: FsFileHandle) => text(file.createReadStream({ autoClose: false })),
      (file: FsFileHandle) => file.read().then(({ buffer, bytesRead }) => (buffer as Buffer).toString('utf8', 0, bytesRead)),
    ];
    for (const read of readers) {
      const after = async (content: string, change: () => Promise<void>): Promise<unknown> => {
        await fs.rm('/f', { force: true });
        await Promise.all([fs.writeFile('/f', content), fs.writeFile('/new', 'new')]);
        const file = await fs.open('/f');
        await change();
        return read(file).catch(({ code }: { code: string }) => code);
      };
      expect(await after('text', () => otherClient.unlink('/f'))).toBe('ESTALE');
      expect(await after('text', () => otherClient.rename('/new', '/f'))).toBe('ESTALE');
      expect(await after('text', () => otherClient.rename('/f', '/moved'))).toBe('text');
      expect(await after('text', () => fs.unlink('/f'))).toBe('text');
      expect(await after('text', () => fs.rename('/new', '/f'))).toBe('text');
      expect(await after('text', () => fs.rename('/f', '/moved'))).toBe('text');
      expect(await after('', () => fs.rename('/f', '/moved'))).toBe('');
      expect(await after('text', () => fs.truncate('/f'))).toBe('');
    }
  });

  it('leaves a file as it is that is copied onto itself', async () => {
    await fs.writeFile('/f', 'text');
    await fs.symlink('f', '/link');
    await fs.copyFile('/f', '/f');
    await fs.copyFile('/f', '/link');
    expect(await fs.readFile('/f', 'utf8')).toBe('text');
  });

  it('loses nothing of what is appended at the same time', async () => {
    const lines = ['a\n', 'b\n', 'c\n'];
    const files = await Promise.all(lines.map(() => fs.open('/log', 'a')));
    await Promise.all([...files.map((file, i) => file.write(lines[i]!)), ...lines.map((line) => fs.appendFile('/log', line))]);
    expect((await fs.readFile('/log', 'utf8')).split(/(?<=\n)/).sort()).toEqual([...lines, ...lines].sort());
    await fs.appendFile('/log', Buffer.alloc(2_500_000, 'long'));
    expect((await fs.readFile('/log')).subarray(12).equals(Buffer.alloc(2_500_000, 'long'))).toBe(true);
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
    await fs.cp('/from/', '/to', { recursive: true, verbatimSymlinks: true });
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

  it('keeps an unlinked file usable until its last handle closes or the mount ends, and then frees it', async () => {
    const unused = mount.container.liveObjects();
    const [first, second, leaked] = [await fs.open('/f', 'w+'), await fs.open('/f'), await fs.open('/g', 'w')];
    await Promise.all([first.write('before '), leaked.write('x')]);
    await Promise.all([fs.unlink('/f'), fs.unlink('/g')]);
    await first.write('after');
    await first.close();
    expect([await second.readFile('utf8'), (await second.stat()).nlink, await tree()]).toEqual(['before after', 0, {}]);
    await second.close();
    // The other file, and the table that records it.
    expect(mount.container.liveObjects()).toBe(unused + 2);
    await mount.dfs.umount();
    expect(mount.container.liveObjects()).toBe(unused);
  });

  it('frees an unlinked file later if that fails at its last close', async () => {
    const unused = mount.container.liveObjects();
    const file = await fs.open('/f', 'w');
    await file.write('x');
    await fs.unlink('/f');
    jest.spyOn(mount.container, 'runTx').mockRejectedValueOnce(new DaosError('RF', 'unhealthy'));
    await file.close();
    expect(mount.container.liveObjects()).toBe(unused + 2);
    await mount.dfs.fs.orphans.reap();
    expect(mount.container.liveObjects()).toBe(unused);
  });

  it('runs concurrent writes of one handle in order, and finishes them before it closes', async () => {
    const file = await fs.open('/f', 'w');
    await Promise.all([file.write('one '), file.write('two '), file.write('three'), file.close()]);
    expect([await fs.readFile('/f', 'utf8'), file.fd]).toEqual(['one two three', -1]);
  });

  it('stops a writeFile at the chunk after an abort', async () => {
    const controller = new AbortController();
    function* chunks() {
      yield 'kept';
      controller.abort('enough');
      yield 'dropped';
    }
    await expect(fs.writeFile('/f', chunks(), { signal: controller.signal })).rejects.toMatchObject({ code: 'ABORT_ERR', cause: 'enough' });
    expect(await tree()).toEqual({ '/f': 'kept' });
  });

  it('reads a directory entry by entry, and reports the space of the pool', async () => {
    await fs.mkdir('/d');
    const directory = await fs.opendir('.', { bufferSize: 1 });
    expect([(await directory.read())?.name, await directory.read()]).toEqual(['d', null]);
    await directory.close();
    await expect(directory.read()).rejects.toMatchObject({ code: 'ERR_DIR_CLOSED' });
    const { bsize, blocks, bfree, bavail } = await fs.statfs('/d');
    expect([bsize * blocks, bsize * bfree, bsize * bavail]).toEqual([2 ** 30, 2 ** 29, 2 ** 28]);
  });

  it('has a web stream, and streams that close their handle', async () => {
    await fs.writeFile('/f', 'content');
    const [web, stream] = [await fs.open('/f'), await fs.open('/f', 'a')];
    expect(await text(web.readableWebStream({ autoClose: true }))).toBe('content');
    const output = stream.createWriteStream({ flush: true });
    await pipeline(['!', '?'], output);
    expect([web.fd, stream.fd, output.bytesWritten, await fs.readFile('/f', 'utf8')]).toEqual([-1, -1, 2, 'content!?']);
  });

  it.each([true, false])('writes what a stream has buffered before its handle closes (autoClose: %s)', async (autoClose) => {
    const file = await fs.open('/f', 'w');
    await pipeline([''], file.createWriteStream({ autoClose: false }));
    const [output, input] = [file.createWriteStream({ autoClose }), file.createReadStream({ autoClose })];
    for (const word of ['one ', 'two ', 'three']) output.write(word);
    await file.close();
    expect([await fs.readFile('/f', 'utf8'), file.fd, input.destroyed]).toEqual(['one two three', -1, true]);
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
