import type { Dfs, DfsFile } from '../src/index.js';
import { fakeMount, treeOf } from './fake_mount.js';

const bad = (value: unknown) => value as never;

describe('a call of Dfs with an invalid argument', () => {
  it.each<[string, string, (dfs: Dfs, file: DfsFile) => Promise<unknown>]>([
    ['remove of the empty path', 'EINVAL', (dfs) => dfs.remove('', { force: true })],
    ['remove of "/d/."', 'EBUSY', (dfs) => dfs.remove('/d/.', { force: true })],
    ['remove of a file with a slash', 'ENOTDIR', (dfs) => dfs.remove('/f/')],
    ['remove of a symlink with a slash', 'ENOTDIR', (dfs) => dfs.remove('/l/', { force: true })],
    ['rename of "/d/."', 'EBUSY', (dfs) => dfs.rename('/d/.', '/e')],
    ['rename onto the empty path', 'EINVAL', (dfs) => dfs.rename('/f', '')],
    ['rename onto a file with a slash', 'ENOTDIR', (dfs) => dfs.rename('/d/g', '/f/')],
    ['rename of a file to a new name with a slash', 'ENOTDIR', (dfs) => dfs.rename('/f', '/new/')],
    ['exchange of a file with a slash', 'ENOTDIR', (dfs) => dfs.exchange('/d', '/f/')],
    ['writeFile to a file with a slash', 'EISDIR', (dfs) => dfs.writeFile('/f/', 'x')],
    ['writeFile to "/f/."', 'ENOENT', (dfs) => dfs.writeFile('/f/.', 'x')],
    ['writeFile of undefined', 'EINVAL', (dfs) => dfs.writeFile('/f', bad(undefined))],
    ['writeFile with a mode that is no number', 'EINVAL', (dfs) => dfs.writeFile('/f', 'x', { mode: bad('rw') })],
    ['open with an unknown access', 'EINVAL', (dfs) => dfs.open('/f', { access: bad('read'), truncate: true })],
    ['open of a file with a slash', 'ENOTDIR', (dfs) => dfs.open('/f/', { access: 'w', truncate: true })],
    ['truncate to an empty string', 'EINVAL', (dfs) => dfs.truncate('/f', bad(''))],
    ['truncate to undefined', 'EINVAL', (dfs) => dfs.truncate('/f', bad(undefined))],
    ['setAttributes with a size and a time that is no bigint', 'EINVAL', (dfs) => dfs.setAttributes('/f', { size: 0n, mtimeNs: bad(5) })],
    ['setAttributes with a size and a mode of NaN', 'EINVAL', (dfs) => dfs.setAttributes('/f', { size: 0n, mode: NaN })],
    ['chmod to undefined', 'EINVAL', (dfs) => dfs.chmod('/f', bad(undefined))],
    ['mknod of an unknown type', 'EINVAL', (dfs) => dfs.mknod('/p', { type: bad('pipe') })],
    ['a recursive mkdir with a name that is too long', 'EINVAL', (dfs) => dfs.mkdir(`/x/${'n'.repeat(256)}`, { recursive: true })],
    ['a write at false', 'EINVAL', (_dfs, file) => file.write(Buffer.from('x'), bad(false))],
    ['a write of a string', 'EINVAL', (_dfs, file) => file.write(bad('x'), 0)],
    ['a punch from an empty string', 'EINVAL', (_dfs, file) => file.punch(bad(''), 9)],
  ])('%s fails with %s and changes nothing', async (_name, code, call) => {
    const { dfs } = await fakeMount();
    await dfs.fs.enableExtension();
    await dfs.mkdir('/d');
    await Promise.all([dfs.writeFile('/f', 'outer'), dfs.writeFile('/d/g', 'inner'), dfs.symlink('d', '/l')]);
    await expect(call(dfs, await dfs.open('/f', { access: 'rw' }))).rejects.toMatchObject({ code });
    expect(await treeOf(dfs)).toEqual({ '/d': '/', '/d/g': 'inner', '/f': 'outer', '/l': '-> d' });
    expect((await dfs.stat('/f')).mode).toBe(0o100644);
  });
});
