import { execFile, type ChildProcess } from 'node:child_process';
import { promisify } from 'node:util';

import { until } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { Site } from './site.js';

(mountObstacle() === undefined ? describe : describe.skip)('the directory .snapshots of a mount', () => {
  let site: Site, dfuse: ChildProcess, listing: string;
  const shell = async (script: string) =>
    (
      await promisify(execFile)('sh', ['-c', `cd "$0" && { ${script}; } 2>&1; true`, site.path('m')], {
        env: { ...process.env, LC_ALL: 'C' },
      })
    ).stdout;
  const LIST = "find . -type f -printf '%p %M %s %T@\\n' | sort";

  beforeAll(async () => {
    site = await Site.of(await TempSystem.shared());
    dfuse = await mountAt(site.temp, site.path('m'), ['tank', 'home']);
    listing = await shell(`mkdir d; echo old > d/gone; echo old > file; chmod 600 file; sync . d file; ${LIST}`);
    for (const name of ['monday', 'with/slash']) await site.done(`container create-snap tank home --snap ${name}`);
    await shell('rm -r d; echo new >> file; chmod 644 file; sync . file');
  });
  afterAll(async () => {
    dfuse.kill();
    await ended(dfuse);
    await site.close();
  });

  it('is hidden, and has the files, modes and times of each snapshot', async () => {
    expect(await shell('ls -A; ls .snapshots; cat .snapshots/monday/d/gone')).toMatch(/^file\n0x\w+\nmonday\nold\n$/);
    expect(await shell(`cd .snapshots/monday; ${LIST}`)).toBe(listing);
    expect(await shell('cp .snapshots/monday/file file; cat file; echo new >> file')).toBe('old\n');
  });

  it.each(['touch new', 'echo >> file', ': > file', 'rm file', 'chmod 777 d', 'mv file d', 'mkdir ../new', 'rmdir ../monday'])(
    'refuses %s',
    async (script) => {
      expect(await shell(`cd .snapshots/monday; (${script})`)).toContain('Read-only file system');
    },
  );

  it('leads the file commands to the snapshot, not to the present', async () => {
    expect(await site.temp.daos(site.words('filesystem cat @m/.snapshots/monday/file'))).toMatchObject({ stdout: 'old\n' });
    expect((await site.temp.daos(site.words('filesystem rm @m/.snapshots/monday/file'))).stderr).toContain('mounted snapshot');
  });

  it('follows a forced rollback, after which the mount writes again', async () => {
    expect(await shell('cat file; ls')).toBe('old\nnew\nfile\n');
    await site.done('container rollback tank home --snap monday --force');
    await until(async () => (await shell(LIST)) === listing, 100);
    expect(await shell('echo more >> d/gone; cat file d/gone .snapshots/before-*/file')).toBe('old\nold\nmore\nold\nnew\n');
  });

  it('can be created as a real directory in a container without snapshots', async () => {
    await site.done('container create tank plain --type POSIX --path @m/plain');
    expect(await shell('cd plain; mkdir -p .snapshots/1; ls -A . .snapshots')).toBe('.:\n.snapshots\n\n.snapshots:\n1\n');
  });

  it('is absent behind a new link whose directory the kernel has cached', async () => {
    await shell('ls -l plain');
    await site.done('container create tank inner --type POSIX --path @m/plain/inner');
    expect(await shell('cd plain/inner; mkdir .snapshots; ls -A')).toBe('.snapshots\n');
  });

  it('gives way to a real entry', async () => {
    await site.done('filesystem put - daos://tank/home/.snapshots', 'real');
    await until(async () => (await shell('cat .snapshots')) === 'real', 100);
    expect(await shell('ls -A')).toContain('.snapshots');
  });
});
