import { dfsMount, dfsPromises, type DfsPromises } from '../src/index.js';
import { fakeMount, treeOf } from './fake_mount.js';

/** The cases that the comparison with Node leaves out: Node loses data or fails needlessly there, or its releases differ. */
describe('where dfsPromises differs from some release of Node', () => {
  let fs: DfsPromises;
  let mount: Awaited<ReturnType<typeof fakeMount>>;
  const initial = { '/d': '/', '/d/e': '/', '/d/f': 'inner', '/f': 'outer' };
  const tree = () => treeOf(mount.dfs);

  beforeEach(async () => {
    mount = await fakeMount();
    fs = dfsPromises(mount.dfs);
    await fs.mkdir('/d/e', { recursive: true });
    await fs.writeFile('/d/f', 'inner');
    await fs.writeFile('/f', 'outer');
  });

  it.each<[string, string, () => Promise<unknown>]>([
    ['copyFile of a directory', 'EISDIR', () => fs.copyFile('/d', '/f')],
    ['copyFile that demands a clone', 'ENOTSUP', () => fs.copyFile('/d/f', '/f', fs.constants.COPYFILE_FICLONE_FORCE)],
    ['cp that demands a clone', 'ENOTSUP', () => fs.cp('/d/f', '/f', { mode: fs.constants.COPYFILE_FICLONE_FORCE })],
    ['cp of a directory without recursive', 'ERR_FS_EISDIR', () => fs.cp('/d', '/x/y')],
    ['rm of a path that ends in ".."', 'ENOTEMPTY', () => fs.rm('/d/e/..', { recursive: true })],
    ['rm of the root', 'EBUSY', () => fs.rm('/', { recursive: true, force: true })],
    ['rm of the root, with retries', 'EBUSY', () => fs.rm('/', { recursive: true, maxRetries: 2, retryDelay: 1 })],
    ['writeFile of an array with an invalid chunk', 'ERR_INVALID_ARG_TYPE', () => fs.writeFile('/f', ['a', 1 as never])],
    ['utimes with an invalid date', 'ERR_INVALID_ARG_TYPE', () => fs.utimes('/f', new Date(NaN), 0)],
    ['symlink of an unknown type', 'ERR_INVALID_ARG_VALUE', () => fs.symlink('f', '/l', 'soft')],
    ['open with O_TMPFILE', 'ENOTSUP', () => fs.open('/d', 0o20200002)],
    ['readFile into a given buffer', 'ERR_INVALID_ARG_VALUE', () => fs.readFile('/f', { buffer: Buffer.alloc(9) } as never)],
  ])('%s fails with %s and changes nothing', async (_name, code, call) => {
    await expect(call()).rejects.toMatchObject({ code });
    expect(await tree()).toEqual(initial);
  });

  it('rm removes a tree through which its path passes', async () => {
    await fs.rm('/d/e/../../d', { recursive: true });
    expect(await tree()).toEqual({ '/f': 'outer' });
  });

  it.each(['/d/e', '/d/f'])('cp copies one version of a directory that is replaced before %s is copied', async (due) => {
    await fs.mkdir('/next');
    for (const name of ['f', 'g']) await fs.writeFile(`/next/${name}`, 'new');
    let deployed: Promise<void> | undefined;
    const filter = async (path: string): Promise<boolean> => {
      if (path === due) await (deployed ??= mount.dfs.exchange('/next', '/d'));
      return true;
    };
    await fs.cp('/d', '/copy', { recursive: true, filter });
    expect([(await fs.readdir('/copy')).sort(), await fs.readFile('/copy/f', 'utf8')]).toEqual([['f', 'g'], 'new']);
  });

  it('cp refuses a destination that a symlink leads into the source', async () => {
    await fs.symlink('d/e', '/l');
    await expect(fs.cp('/d', '/l/x/y', { recursive: true })).rejects.toMatchObject({ code: 'ERR_FS_CP_EINVAL' });
    expect(await tree()).toEqual({ ...initial, '/l': '-> d/e' });
  });

  it('cp with dereference copies what symlinks point to, and stops at a cycle or at its own destination', async () => {
    await fs.symlink('e', '/d/l');
    await fs.cp('/d', '/copy', { recursive: true, dereference: true });
    expect(await tree()).toMatchObject({ '/copy/l': '/' });
    for (const [i, target] of ['..', '/copy1'].entries()) {
      await fs.symlink(target, '/d/e/loop');
      await expect(fs.cp('/d', `/copy${i}`, { recursive: true, dereference: true })).rejects.toMatchObject({ code: 'ERR_FS_CP_EINVAL' });
      await fs.unlink('/d/e/loop');
    }
  });

  it('a recursive readdir lists a cycle once', async () => {
    await fs.symlink('..', '/d/e/up');
    expect((await fs.readdir('/d', { recursive: true })).sort()).toEqual(['e', 'e/up', 'f']);
  });

  it('cp and listings keep names and targets that are not UTF-8, and take Buffer paths', async () => {
    const raw = (text: string) => Buffer.from(text, 'latin1');
    await fs.mkdir(raw('/d/e/\xe9'));
    await fs.symlink(raw('\xe8'), raw('/d/e/\xe9/\xe7'));
    await fs.cp(raw('/d/e'), raw('/\xe6'), { recursive: true });
    expect((await fs.readdir(raw('/\xe6'), { recursive: true, encoding: 'latin1' })).sort()).toEqual(['\xe9', '\xe9/\xe7']);
    expect(await fs.readlink(raw('/\xe6/\xe9/\xe7'), 'latin1')).toBe('/d/e/\xe9/\xe8');
  });

  it('cp merges into a directory with errorOnExist, and can be repeated on symlinks', async () => {
    await fs.symlink('missing', '/d/l');
    await fs.mkdir('/copy');
    await fs.cp('/d', '/copy', { recursive: true, force: false, errorOnExist: true });
    await fs.cp('/d', '/copy', { recursive: true });
    expect(await tree()).toMatchObject({ '/copy/f': 'inner', '/copy/l': '-> /d/missing' });
  });

  it('cp preserves the times of files and directories only on request', async () => {
    for (const path of ['/d/f', '/d']) await fs.utimes(path, 1000, 2000);
    await fs.cp('/d', '/kept', { recursive: true, preserveTimestamps: true });
    await fs.cp('/d', '/new', { recursive: true });
    for (const path of ['/kept/f', '/kept']) expect(await fs.stat(path)).toMatchObject({ atimeMs: 1_000_000, mtimeMs: 2_000_000 });
    expect((await fs.stat('/new/f')).mtimeMs).toBeGreaterThan(2_000_000);
  });

  it('a copy belongs to the caller, not to the owner of the source', async () => {
    await fs.chown('/f', 4321, 4321);
    await fs.copyFile('/f', '/g');
    expect(await fs.stat('/g')).toMatchObject({ uid: process.geteuid?.(), gid: process.getegid?.() });
  });

  it('honours a bigint position and throwIfNoEntry, and has mkdtempDisposable', async () => {
    await using file = await fs.open('/f', 'r+');
    await file.write(Buffer.from('X'), 0, 1, 2n);
    expect((await file.read(Buffer.alloc(2), 0, 2, 1n)).buffer).toEqual(Buffer.from('uX'));
    expect(await fs.stat('/none', { throwIfNoEntry: false } as never)).toBeUndefined();
    const temp = await (Reflect.get(fs, 'mkdtempDisposable') as (prefix: string) => Promise<AsyncDisposable & { path: string }>)('/t-');
    await fs.writeFile(`${temp.path}/f`, 'x');
    await temp[Symbol.asyncDispose]();
    expect(await fs.readdir('/')).toEqual(['d', 'f']);
  });

  it('a handle reports ESTALE for a chmod after another client has renamed its file, and can still stat it', async () => {
    await using file = await fs.open('/f');
    await (await dfsMount(mount.container)).rename('/f', '/g');
    await expect(file.chmod(0o600)).rejects.toMatchObject({ code: 'ESTALE' });
    expect((await file.stat()).size).toBe(5);
  });

  it('a read-only mount fails with EROFS', async () => {
    await dfsPromises(mount.dfs).writeFile('/existing', 'x');
    const readOnly = dfsPromises(await dfsMount(mount.container, { mode: 'ro' }));
    await expect(readOnly.open('/existing', 'r+')).rejects.toMatchObject({ code: 'EROFS', syscall: 'open' });
    await expect(readOnly.writeFile('/f', 'x')).rejects.toMatchObject({ code: 'EROFS', errno: -30 });
    await expect(readOnly.mkdir('/x/y', { recursive: true })).rejects.toMatchObject({ code: 'EROFS' });
    expect(await readOnly.mkdir('/d/e', { recursive: true })).toBeUndefined();
  });
});
