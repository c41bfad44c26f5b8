import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { fileSystemSpace, fileSystemSpaceSync } from '../src/index.js';

/** Makes statfs(2) report the transfer size of virtiofs. */
const VIRTIOFS = `#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>
int statfs(const char *path, struct statfs *s) { long rc = syscall(SYS_statfs, path, s); s->f_bsize = 1 << 20; return rc; }
int statfs64(const char *path, struct statfs *s) { return statfs(path, s); }`;

describe('the space of a file system', () => {
  const dir = mkdtempSync(join(tmpdir(), 'space-'));
  afterAll(() => rmSync(dir, { recursive: true }));

  it('is that of df', async () => {
    const totalBytes = Number(execFileSync('df', ['-B1', '--output=size', dir], { encoding: 'utf8' }).split('\n')[1]);
    expect([fileSystemSpaceSync(dir).totalBytes, (await fileSystemSpace(dir)).totalBytes]).toEqual([totalBytes, totalBytes]);
  });

  it('does not depend on the transfer size', () => {
    const [source, library] = [join(dir, 'virtiofs.c'), join(dir, 'virtiofs.so')];
    writeFileSync(source, VIRTIOFS);
    execFileSync('cc', ['-shared', '-fPIC', '-o', library, source]);
    const script = `const [, module, dir] = process.argv;
      const { fileSystemSpace, fileSystemSpaceSync } = await import(module);
      console.log(JSON.stringify([fs.statfsSync(dir).bsize, fileSystemSpaceSync(dir), await fileSystemSpace(dir)]));`;
    const args = ['--input-type=module', '-e', script, new URL('../src/file_system_space.js', import.meta.url).href, dir];
    const printed = execFileSync(process.execPath, args, { encoding: 'utf8', env: { ...process.env, LD_PRELOAD: library } });
    const { totalBytes } = fileSystemSpaceSync(dir);
    expect(JSON.parse(printed)).toMatchObject([2 ** 20, { totalBytes }, { totalBytes }]);
  });

  it('fails for a missing path', () => expect(fileSystemSpace(join(dir, 'missing'))).rejects.toMatchObject({ code: 'ENOENT' }));
});
