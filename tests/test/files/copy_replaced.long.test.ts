import * as hostFs from 'node:fs/promises';

import type { Container } from '@daos/client';
import { DfsDirectory, DfsFile, dfsMount, dfsPromises, type DfsPromises } from '@daos/dfs';

import { TempSystem } from '../../src/index.js';
import { Site } from '../history/site.js';

const MIB = 1 << 20;

describe('a copy out of a container', () => {
  let site: Site, container: Container, fs: DfsPromises;
  let restore: () => void;

  /** Runs an action before each call of a method that `isDue` selects by its number, one action at a time. */
  function before<T>(prototype: T, name: keyof T, isDue: (call: number) => boolean, action: () => Promise<void>): void {
    const original = prototype[name] as (...args: unknown[]) => unknown;
    let [calls, last] = [0, Promise.resolve()];
    prototype[name] = async function (this: unknown, ...args: unknown[]) {
      if (isDue(++calls)) await (last = last.then(action));
      return original.apply(this, args);
    } as never;
    restore = () => void (prototype[name] = original as never);
  }

  beforeAll(async () => {
    site = await Site.of(await TempSystem.shared());
    container = await site.pool.contOpen('home', { mode: 'rw' });
    fs = dfsPromises(await dfsMount(container, { posix: true }));
  });
  afterEach(() => restore());
  afterAll(async () => {
    await container.close();
    await site.close();
  });

  it.each<[string, number, (call: number) => boolean]>([
    ['small', 100_000, (call) => call === 1],
    ['early', MIB, (call) => call === 1],
    ['always', 9 * MIB, (call) => call > 1],
  ])('has one whole version of a file that is replaced: %s', async (name, bytes, isDue) => {
    let version = 0;
    const save = async (): Promise<void> => {
      await fs.writeFile('/next', Buffer.alloc(bytes + ++version, version), { mode: version % 2 ? 0o600 : 0o700 });
      await fs.rename('/next', `/${name}`);
    };
    await save();
    before(DfsFile.prototype, 'read', isDue, save);
    await site.done(`filesystem get -p daos://tank/home/${name} @${name}`);
    const copy = await hostFs.readFile(site.path(name));
    const copied = copy[0] ?? 0;
    expect(version).toBeGreaterThan(1);
    expect(copy.equals(Buffer.alloc(bytes + copied, copied))).toBe(true);
    expect((await hostFs.stat(site.path(name))).mode & 0o777).toBe(copied % 2 ? 0o600 : 0o700);
  });

  it.each([
    ['itself', '/site/sub', ''],
    ['parent', '/site', ''],
    ['contents', '/site', '/.'],
  ])('has the files of a directory that is replaced: %s', async (name, replaced, suffix) => {
    for (const root of ['', '/staged']) {
      await fs.mkdir(`${root}/site/sub`, { recursive: true });
      await fs.writeFile(`${root}/site/sub/page`, `in ${root}`);
    }
    if (suffix) await hostFs.mkdir(site.path(name));
    const deploy = async (): Promise<void> => {
      await fs.rm(replaced, { recursive: true });
      await fs.rename(`/staged${replaced}`, replaced);
    };
    before(DfsDirectory.prototype, 'firstNames', (call) => call === 1, deploy);
    await site.done(`filesystem copy --src daos://tank/home/site/sub${suffix} --dst @${name}`);
    expect(await hostFs.readFile(site.path(`${name}/page`), 'utf8')).toBe('in /staged');
  });
});
