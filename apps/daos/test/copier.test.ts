import {
  chmodSync,
  chownSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { execFileSync } from 'node:child_process';
import { fileXattrs, setFileModified, setFileXattr } from '@daos/native';
import { sameContent } from '@daos/native/testing';

import { Copier, type CopyOptions } from '../src/filesystem/copy/copier.js';
import { errnoError } from '../src/filesystem/copy/copy_error.js';
import type { SourceFile, TargetFile, TreeFolder } from '../src/filesystem/copy/folder.js';
import { LocalFolder } from '../src/filesystem/copy/local_folder.js';
import { describeTree, makeScratch, makeTree, removeScratch } from './local_trees.js';

let dir = '';
beforeEach(() => (dir = makeScratch()));
afterEach(() => removeScratch(dir));

function options(changes: Partial<CopyOptions> = {}): CopyOptions {
  return {
    signal: new AbortController().signal,
    preserved: 'mode',
    copiesXattrs: false,
    onNotice: () => undefined,
    onUnsupported: () => undefined,
    onFailure: () => undefined,
    ...changes,
  };
}

async function copyDir(copier: Copier, to: TreeFolder = LocalFolder.at(dir), name = 'out'): Promise<void> {
  const from = LocalFolder.at(dir);
  const node = await from.node(Buffer.from('src'));
  if (!node) throw new Error('no source');
  await copier.copy(from, node, to, Buffer.from(name));
}

describe('copying a tree', () => {
  it('keeps names, kinds, modes, link targets and contents', async () => {
    makeTree(dir);
    mkdirSync(join(dir, 'src', 'closed'), { mode: 0o700 });
    writeFileSync(join(dir, 'src', 'closed', 'x'), 'x');
    chmodSync(join(dir, 'src', 'closed'), 0o500);
    const copier = new Copier(options());
    await copyDir(copier);
    expect(describeTree(join(dir, 'out'))).toEqual(describeTree(join(dir, 'src')));
    expect(copier.stats).toMatchObject({ directories: 5, files: 306, links: 2, unsupported: 0 });
    expect(copier.stats.bytes).toBeGreaterThan(9 * 1024 * 1024);
  });

  it('is right again when it is repeated over a copy that was changed', async () => {
    makeTree(dir);
    await copyDir(new Copier(options()));
    chmodSync(join(dir, 'out', 'a', 'small'), 0o644);
    writeFileSync(join(dir, 'out', 'a', 'small'), 'something longer than before');
    writeFileSync(join(dir, 'out', 'a', 'over'), randomBytes(400 * 1024));
    rmSync(join(dir, 'out', 'dangling'));
    symlinkSync('elsewhere', join(dir, 'out', 'dangling'));
    rmSync(join(dir, 'out', 'a', 'deep', 'link'));
    writeFileSync(join(dir, 'out', 'a', 'deep', 'link'), 'a file where a link is to be');
    writeFileSync(join(dir, 'victim'), 'not to be touched');
    rmSync(join(dir, 'out', 'empty'));
    symlinkSync('../victim', join(dir, 'out', 'empty'));
    chmodSync(join(dir, 'out', 'a', 'deep'), 0o777);
    await copyDir(new Copier(options()));
    expect(describeTree(join(dir, 'out'))).toEqual(describeTree(join(dir, 'src')));
    expect(readFileSync(join(dir, 'victim'), 'utf8')).toBe('not to be touched');
  });

  it('keeps names that are no UTF-8', async () => {
    mkdirSync(join(dir, 'src'));
    const name = Buffer.concat([Buffer.from(join(dir, 'src/')), Buffer.from([0x6e, 0xff])]);
    writeFileSync(name, 'x');
    await copyDir(new Copier(options()));
    expect(readdirSync(Buffer.from(join(dir, 'out')), { encoding: 'buffer' })).toEqual([Buffer.from([0x6e, 0xff])]);
  });

  it('copies special files and sticky bits', async () => {
    mkdirSync(join(dir, 'src', 'tmp'), { recursive: true });
    chmodSync(join(dir, 'src', 'tmp'), 0o1777);
    execFileSync('mkfifo', ['-m', '662', join(dir, 'src', 'pipe')]);
    await copyDir(new Copier(options()));
    expect(['tmp', 'pipe'].map((name) => lstatSync(join(dir, 'out', name)).mode)).toEqual([0o41777, 0o10662]);
  });

  it('reports special files and hard links that the target cannot store', async () => {
    mkdirSync(join(dir, 'src'));
    mkdirSync(join(dir, 'out'));
    execFileSync('mkfifo', [join(dir, 'src', 'pipe')]);
    writeFileSync(join(dir, 'src', 'one'), 'text');
    linkSync(join(dir, 'src', 'one'), join(dir, 'src', 'two'));
    const refuse = { value: () => Promise.resolve(false) };
    const plain = Object.create(LocalFolder.at(join(dir, 'out')), { makeSpecial: refuse, makeHardLink: refuse }) as TreeFolder;
    const left: string[] = [];
    const copier = new Copier(options({ preserved: 'all', onUnsupported: (_, what) => left.push(what) }));
    await copier.copyContents(LocalFolder.at(join(dir, 'src')), plain);
    expect(left.sort()).toEqual(['hard link', 'special file']);
    expect(copier.stats).toMatchObject({ unsupported: 2, files: 2 });
    expect(readdirSync(join(dir, 'out')).map((name) => readFileSync(join(dir, 'out', name), 'utf8'))).toEqual(['text', 'text']);
  });

  it('separates hard links of an earlier copy that the source no longer has', async () => {
    mkdirSync(join(dir, 'src'));
    mkdirSync(join(dir, 'out'));
    for (const name of ['one', 'two']) writeFileSync(join(dir, 'src', name), name);
    writeFileSync(join(dir, 'out', 'one'), 'old');
    linkSync(join(dir, 'out', 'one'), join(dir, 'out', 'two'));
    await copyDir(new Copier(options({ preserved: 'all' })));
    expect(describeTree(join(dir, 'out'))).toEqual(describeTree(join(dir, 'src')));
  });

  it('goes on after files that fail, tells of each, and leaves no part of them', async () => {
    makeTree(dir);
    const told: string[] = [];
    let underWay = 0;
    let stored = 0;
    const full = failingFolder(
      LocalFolder.at(dir),
      () => {
        underWay++;
        return () => underWay--;
      },
      () => ++stored % 10 === 0,
    );
    const copier = new Copier(options({ onFailure: (failure) => told.push(failure.message) }));
    await copyDir(copier, full);
    expect(underWay).toBe(0);
    expect(told.length).toBeGreaterThan(25);
    for (const line of told)
      expect(line).toMatch(
        /^File write failed: '.*\/out\/.*': No space on storage target \(-1007\): the file system of this path is full$/,
      );
    expect(copier.failure).toMatchObject({ message: told[0], status: { der: 'NOSPACE' } });
    expect(copier.stats).toMatchObject({ failed: told.length, files: 305 - told.length });
    const there = new Set(describeTree(join(dir, 'out')));
    const missing = describeTree(join(dir, 'src')).filter((line) => !there.has(line));
    expect(missing.length).toBe(told.length);
    expect(there.size).toBe(describeTree(join(dir, 'src')).length - told.length);
  });

  it('keeps the names of a file that it fails to overwrite, and leaves no part of the copy in it', async () => {
    writeFileSync(join(dir, 'src'), Buffer.alloc(5 * 1024 * 1024, 'new'));
    writeFileSync(join(dir, 'out'), 'old');
    linkSync(join(dir, 'out'), join(dir, 'link'));
    let writes = 0;
    const full = failingFolder(
      LocalFolder.at(dir),
      () => () => undefined,
      () => ++writes > 1,
    );
    const copier = new Copier(options());
    await copyDir(copier, full);
    expect(copier.stats.failed).toBe(1);
    expect(lstatSync(join(dir, 'link'))).toMatchObject({ nlink: 2, size: 0 });
  });

  it.each([
    ['removes a new file', false, undefined],
    ['empties an overwritten file', true, 0],
  ])('%s if only its close fails', async (_, exists, size) => {
    writeFileSync(join(dir, 'src'), Buffer.alloc(5 * 1024 * 1024, 'new'));
    if (exists) writeFileSync(join(dir, 'out'), 'old');
    const folder = LocalFolder.at(dir);
    const createFile = folder.createFile.bind(folder);
    folder.createFile = async (...args) => {
      const file = await createFile(...args);
      const close = file.close.bind(file);
      file.close = () => close().then(() => Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' })));
      return file;
    };
    const copier = new Copier(options());
    await copyDir(copier, folder);
    expect([copier.stats.failed, lstatSync(join(dir, 'out'), { throwIfNoEntry: false })?.size]).toEqual([1, size]);
  });

  it('stops when the system is gone, because each file would wait for it', async () => {
    makeTree(dir);
    let stored = 0;
    const gone = failingFolder(
      LocalFolder.at(dir),
      () => () => undefined,
      () => ++stored > 0,
      'ETIMEDOUT',
    );
    const copier = new Copier(options());
    await copyDir(copier, gone);
    expect(copier.failure?.status.der).toBe('TIMEDOUT');
    expect(stored).toBeLessThan(200);
  });

  it('copies the rest when files and links vanish after they were listed', async () => {
    makeTree(dir);
    symlinkSync('x', join(dir, 'src', 'gone'));
    const vanishing: TreeFolder = Object.create(LocalFolder.at(dir), {
      openFolder: { value: async () => listedThenGone(LocalFolder.at(join(dir, 'src'))) },
    }) as TreeFolder;
    const copier = new Copier(options());
    const node = await vanishing.node(Buffer.from('src'));
    if (!node) throw new Error('no source');
    await copier.copy(vanishing, node, LocalFolder.at(dir), Buffer.from('out'));
    expect(copier.stats).toMatchObject({ failed: 0, vanished: 2 });
    expect(readdirSync(join(dir, 'out')).sort()).toEqual(['a', 'dangling']);
    expect(readFileSync(join(dir, 'out', 'a', 'small'), 'utf8')).toBe('hello');
  });

  it('leaves nothing of a file that was removed from a container while it was read', async () => {
    mkdirSync(join(dir, 'src'));
    for (const [name, size] of [
      ['small', 100],
      ['large', 5 << 20],
    ] as const)
      writeFileSync(join(dir, 'src', name), Buffer.alloc(size, 1));
    const openSource: TreeFolder['openSource'] = async ({ name }): Promise<SourceFile> => {
      rmSync(join(dir, 'src', name.toString()));
      return {
        read: (into) => (into.length === 4 << 20 ? Promise.resolve(into.length) : Promise.reject(errnoError('ESTALE'))),
        size: () => Promise.resolve(5 << 20),
        close: () => Promise.resolve(),
      };
    };
    const from = Object.create(LocalFolder.at(join(dir, 'src')), { openSource: { value: openSource } }) as TreeFolder;
    mkdirSync(join(dir, 'out'));
    const copier = new Copier(options());
    await copier.copyContents(from, LocalFolder.at(join(dir, 'out')));
    expect(copier.stats).toMatchObject({ files: 0, bytes: 0, failed: 0, vanished: 2 });
    expect(readdirSync(join(dir, 'out'))).toEqual([]);
  });

  it('copies what a path is when it is opened, not what it was when it was listed', async () => {
    mkdirSync(join(dir, 'src'));
    writeFileSync(join(dir, 'src', 'log'), randomBytes(10 << 20));
    const from = LocalFolder.at(join(dir, 'src'));
    const node = await from.node(Buffer.from('log'));
    if (!node) throw new Error('no source');
    truncateSync(join(dir, 'src', 'log'), 5 << 20);
    await new Copier(options()).copy(from, node, LocalFolder.at(dir), Buffer.from('shrunk'));
    expect(readFileSync(join(dir, 'shrunk')).equals(readFileSync(join(dir, 'src', 'log')))).toBe(true);
    rmSync(join(dir, 'src', 'log'));
    mkdirSync(join(dir, 'src', 'log'));
    const copier = new Copier(options());
    await copier.copy(from, node, LocalFolder.at(dir), Buffer.from('folder now'));
    expect(copier.stats).toMatchObject({ files: 0, directories: 1, failed: 0 });
    expect(existsSync(join(dir, 'folder now/'))).toBe(true);
  });

  it('never gives a file the mode of the one that it has replaced', async () => {
    writeFileSync(join(dir, 'file'), 'public', { mode: 0o644 });
    writeFileSync(join(dir, 'next'), 'secret', { mode: 0o600 });
    const from = LocalFolder.at(dir);
    const node = await from.node(Buffer.from('file'));
    renameSync(join(dir, 'next'), join(dir, 'file'));
    await new Copier(options()).copy(from, node!, from, Buffer.from('out'));
    expect([readFileSync(join(dir, 'out'), 'utf8'), lstatSync(join(dir, 'out')).mode & 0o777]).toEqual(['secret', 0o600]);
  });

  it.each([
    ['copies one version of a directory that is replaced', 2, { directories: 2, files: 2, bytes: 2, failed: 0, vanished: 0 }],
    ['fails for a directory that is replaced during each attempt', Infinity, { directories: 0, files: 0, failed: 1 }],
  ])('%s', async (_, lastVersion, stats) => {
    let version = 0;
    const deploy = (): void => {
      if (version === lastVersion) return;
      if (version++ > 0) renameSync(join(dir, 'src'), join(dir, `old${version}`));
      mkdirSync(join(dir, 'src', `only${version}`), { recursive: true });
      for (const name of ['page', `only${version}/file`]) writeFileSync(join(dir, 'src', name), String(version));
    };
    deploy();
    const copier = new Copier(options());
    await copyDir(
      copier,
      failingFolder(
        LocalFolder.at(dir),
        () => deploy,
        () => false,
      ),
    );
    expect(copier.stats).toMatchObject(stats);
    if (stats.failed > 0) expect(copier.failure?.message).toContain('replaced during each');
    else expect(describeTree(join(dir, 'out'))).toEqual(describeTree(join(dir, 'src')));
  });

  it('keeps holes, in large files and small ones', async () => {
    mkdirSync(join(dir, 'src'));
    for (const [name, size] of [
      ['large', 300 << 20],
      ['small', 200_000],
      ['hole at the end', 64 << 20],
    ] as const) {
      writeFileSync(join(dir, 'src', name), name);
      truncateSync(join(dir, 'src', name), size);
    }
    writeFileSync(join(dir, 'src', 'large'), Buffer.concat([Buffer.alloc(5 << 20), Buffer.from('data'), Buffer.alloc(1 << 20)]), {
      flag: 'r+',
    });
    await copyDir(new Copier(options()));
    for (const name of ['large', 'small', 'hole at the end'])
      expect(sameContent(join(dir, 'src', name), join(dir, 'out', name))).toBe(true);
    for (const name of ['large', 'small', 'hole at the end']) expect(lstatSync(join(dir, 'out', name)).blocks).toBeLessThanOrEqual(32);
  });

  it('keeps times, owners and extended attributes when asked to, of folders after they are full', async () => {
    makeTree(dir);
    const isRoot = process.getuid?.() === 0;
    const files = ['a/small', 'a/deep/large', 'a/deep', 'a', '.'];
    files.forEach((name, i) => {
      if (isRoot) chownSync(join(dir, 'src', name), 1000 + i, 2000 + i);
      setFileXattr(Buffer.from(join(dir, 'src', name)), 'user.note', Buffer.from([i, 0, 255]));
      setFileModified(Buffer.from(join(dir, 'src', name)), 1_100_000_000_123_456_789n + BigInt(i));
    });
    await copyDir(new Copier(options({ preserved: 'all' })));
    // A second time over a copy that has another value.
    setFileXattr(Buffer.from(join(dir, 'out', 'a')), 'user.note', Buffer.from('old'));
    await copyDir(new Copier(options({ preserved: 'all' })));
    for (const name of files) {
      const [before, after] = ['src', 'out'].map((tree) => {
        const { uid, gid, mode, mtimeNs } = lstatSync(join(dir, tree, name), { bigint: true });
        return { uid, gid, mode, mtimeNs, xattrs: [...fileXattrs(Buffer.from(join(dir, tree, name)))] };
      });
      expect(after).toEqual(before);
      expect(after?.xattrs).toHaveLength(1);
    }
  });

  it('does not wait for a pipe and leaves devices as they are', async () => {
    mkdirSync(join(dir, 'src'));
    mkdirSync(join(dir, 'out'));
    writeFileSync(join(dir, 'src', 'pipe'), 'x', { mode: 0o600 });
    execFileSync('mkfifo', [join(dir, 'out', 'pipe')]);
    const copier = new Copier(options());
    await copyDir(copier);
    expect(copier.failure?.message).toMatch(/out\/pipe'.*: a FIFO without a reader$/);
    if (process.getuid?.() !== 0) return;
    // A node of our own: the real one belongs to the system.
    const device = join(dir, 'null');
    execFileSync('mknod', ['-m', '666', device, 'c', '1', '3']);
    const from = LocalFolder.at(join(dir, 'src'));
    writeFileSync(join(dir, 'src', 'big'), randomBytes(5 << 20), { mode: 0o600 });
    for (const name of ['pipe', 'big']) {
      const node = await from.node(Buffer.from(name));
      for (const preserved of ['mode', 'all'] as const) {
        if (node) await new Copier(options({ preserved })).copy(from, node, LocalFolder.at(dir), Buffer.from('null'));
      }
    }
    expect(lstatSync(device).isCharacterDevice()).toBe(true);
    expect(lstatSync(device).mode & 0o777).toBe(0o666);
  });

  it('stops when it is interrupted', async () => {
    makeTree(dir);
    const controller = new AbortController();
    let stored = 0;
    const folder = failingFolder(
      LocalFolder.at(dir),
      () => () => undefined,
      () => {
        if (++stored === 10) controller.abort(new Error('interrupted'));
        return false;
      },
    );
    await expect(copyDir(new Copier(options({ signal: controller.signal })), folder)).rejects.toThrow('interrupted');
    expect(stored).toBeLessThan(200);
  });

  it('holds at most a few buffers of a large file', async () => {
    mkdirSync(join(dir, 'src'));
    writeFileSync(join(dir, 'src', 'big'), Buffer.alloc(100 * 1024 * 1024));
    let inFlight = 0;
    let most = 0;
    const counting = failingFolder(
      LocalFolder.at(dir),
      () => {
        most = Math.max(most, ++inFlight);
        return () => inFlight--;
      },
      () => false,
    );
    await copyDir(new Copier(options()), counting);
    expect(most).toBeGreaterThan(1);
    expect(most).toBeLessThanOrEqual(8);
    expect(lstatSync(join(dir, 'out', 'big')).size).toBe(100 * 1024 * 1024);
  });
});

/** A folder that tells of each write and says "no space" when asked to. */
function failingFolder(inner: TreeFolder, begin: () => () => unknown, isFull: () => boolean, code = 'ENOSPC'): TreeFolder {
  const watch = async <T>(work: () => Promise<T>): Promise<T> => {
    const end = begin();
    try {
      await new Promise((resolve) => setTimeout(resolve, 1));
      if (isFull()) throw Object.assign(new Error('full'), { code });
      return await work();
    } finally {
      end();
    }
  };
  const file = (target: TargetFile): TargetFile => ({
    write: (data, offset) => watch(() => target.write(data, offset)),
    complete: (size) => target.complete(size),
    discard: () => target.discard(),
    close: () => target.close(),
  });
  const watched: Partial<TreeFolder> = {
    storeFile: (...args) => watch(() => inner.storeFile(...args)),
    createFile: async (...args) => file(await inner.createFile(...args)),
    makeFolder: async (...args) => failingFolder(await inner.makeFolder(...args), begin, isFull, code),
  };
  return Object.assign(Object.create(inner) as TreeFolder, watched);
}

/** A folder that loses a file and a link as soon as they were listed. */
function listedThenGone(inner: LocalFolder): TreeFolder {
  return Object.create(inner, {
    nodes: {
      value: async function* () {
        const nodes = [];
        for await (const node of inner.nodes()) nodes.push(node);
        rmSync(join(inner.path, 'empty'));
        renameSync(join(inner.path, 'gone'), join(dir, 'renamed'));
        yield* nodes;
      },
    },
  }) as TreeFolder;
}
