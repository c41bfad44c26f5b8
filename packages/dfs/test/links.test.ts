import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { setFileXattr } from '@daos/native';

import {
  LINK_XATTR,
  decodeContainerLink,
  dunsResolvePath,
  encodeContainerLink,
  physicalPath,
  resolveHostPath,
} from '../src/links/index.js';

const POOL = '1d48e9fc-a45a-4525-a59c-26fa40c76033';
const CONTAINER = 'c572fcbf-70f3-41ec-8ce1-dec1c394b85d';
const LINK = { type: 'POSIX', pool: POOL, container: CONTAINER };

describe('the attribute that leads to a container', () => {
  it('has the text of DAOS and a closing zero', () => {
    expect(encodeContainerLink(LINK).toString()).toBe(`DAOS.POSIX://${POOL}/${CONTAINER}\0`);
    expect(decodeContainerLink(encodeContainerLink(LINK), '/x')).toEqual(LINK);
  });

  it.each(['', 'DAOS.POSIX', `POSIX://${POOL}/${CONTAINER}`, `DAOS.POSIX://${POOL}`, `DAOS.://${POOL}/${CONTAINER}`, `DAOS.POSIX://a b/c`])(
    'is refused when it says something else: %j',
    (text) => expect(() => decodeContainerLink(Buffer.from(text), '/x')).toThrow('EINVAL'),
  );
});

describe('a path', () => {
  let folder: string;
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'daos-links-'));
    mkdirSync(join(folder, 'link/a'), { recursive: true });
    setFileXattr(Buffer.from(join(folder, 'link')), LINK_XATTR, encodeContainerLink(LINK));
    symlinkSync('link/a', join(folder, 'shortcut'));
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  it.each([
    ['link', '/'],
    ['link/a', '/a'],
    ['shortcut', '/a'],
    ['link/a/new/file', '/a/new/file'],
  ])('leads into the container of the link that it goes through: %s', (name, path) => {
    expect(dunsResolvePath(join(folder, name))).toEqual({ ...LINK, path });
  });

  it('follows a symlink at its end only on request, and applies ".." after a symlink', () => {
    symlinkSync('a', join(folder, 'link/latest'));
    symlinkSync('new', join(folder, 'link/dangling'));
    const inside = (name: string, follow: boolean): string => resolveHostPath(`${folder}/${name}`, { follow }).path;
    expect(['link/latest', 'link/dangling', 'shortcut/..'].map((name) => inside(name, true))).toEqual(['/a', '/new', '/']);
    expect(['link/latest', 'link/latest/x', 'link/none/../a'].map((name) => inside(name, false))).toEqual([
      '/latest',
      '/a/x',
      '/none/../a',
    ]);
    symlinkSync('loop', join(folder, 'loop'));
    expect(() => physicalPath(join(folder, 'loop'), true)).toThrow('ELOOP');
  });

  it('distinguishes a link from a directory that has the attribute and files of its own', () => {
    mkdirSync(join(folder, 'empty'));
    setFileXattr(Buffer.from(join(folder, 'empty')), LINK_XATTR, encodeContainerLink(LINK));
    expect(['empty/f', 'link/f'].map((name) => resolveHostPath(join(folder, name), { follow: true }).via)).toEqual(['link', 'copy']);
  });

  it('may name pool and container itself', () => {
    expect(dunsResolvePath('daos://tank/home/a//b/')).toEqual({ pool: 'tank', container: 'home', path: '/a/b' });
    expect(dunsResolvePath('daos://tank')).toEqual({ pool: 'tank', container: undefined, path: '/' });
    expect(dunsResolvePath(`/${POOL}/${CONTAINER}/a`, { noPrefix: true })).toEqual({ pool: POOL, container: CONTAINER, path: '/a' });
    expect(dunsResolvePath(`//${POOL}/${CONTAINER}`, { noPrefix: true })).toEqual({ pool: POOL, container: CONTAINER, path: '/' });
  });

  it('says why it leads nowhere', () => {
    expect(() => dunsResolvePath('')).toThrow('the path is empty');
    expect(() => dunsResolvePath(folder)).toThrow('ENODATA');
    expect(() => dunsResolvePath(join(folder, 'missing'))).toThrow('ENOENT');
    expect(() => dunsResolvePath(join(folder, 'link/a'), { noReverseLookup: true })).toThrow('ENODATA');
    expect(() => dunsResolvePath('/tank/home', { noCheckPath: true })).toThrow('EINVAL');
    expect(() => dunsResolvePath('daos://a b/c')).toThrow('EINVAL');
  });
});
