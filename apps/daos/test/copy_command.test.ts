import { linkSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { runCli } from '@daos/control/cli';

import { PROGRAM } from '../src/program.js';
import { describeTree, makeScratch, makeTree, removeScratch } from './local_trees.js';

let dir = '';
beforeEach(() => (dir = makeScratch()));
afterEach(() => removeScratch(dir));

describe('daos filesystem copy', () => {
  async function run(...argv: string[]): Promise<{ code: number; out: string; err: string }> {
    let out = '';
    let err = '';
    const code = await runCli(PROGRAM, ['fs', 'copy', ...argv], {
      stdout: { write: (text) => (out += text) },
      stderr: { write: (text) => (err += text) },
    });
    return { code, out, err };
  }

  it('names the copy by the target, or copies into an existing folder', async () => {
    makeTree(dir);
    const src = join(dir, 'src');
    expect(await run('-s', src, '-d', join(dir, 'out'))).toEqual({
      code: 0,
      out: `Successfully copied to POSIX: ${dir}/out\n    Directories: 4\n    Files:       305\n    Links:       2\n`,
      err: '',
    });
    expect((await run('-s', src, '-d', join(dir, 'out'))).code).toBe(0);
    expect(describeTree(join(dir, 'out', 'src'))).toEqual(describeTree(src));
  });

  it('refuses a target inside its source, and a source that is not there', async () => {
    makeTree(dir);
    expect((await run('-s', join(dir, 'src'), '-d', join(dir, 'src', 'a', 'b'))).err).toContain('DER_INVAL(-1003): Invalid parameters\n');
    expect(await run('-s', join(dir, 'nosuch'), '-d', join(dir, 'x'))).toEqual({
      code: 1,
      out: '',
      err:
        `ERROR: Failed to stat '${dir}/nosuch': The specified entity does not exist (-1005)\n` +
        'ERROR: fs copy failed: The specified entity does not exist (-1005)\n' +
        `ERROR: daos: failed to copy ${dir}/nosuch -> ${dir}/x: DER_NONEXIST(-1005): The specified entity does not exist\n`,
    });
    expect((await run('-s', join(dir, 'src', 'empty'), '-d', join(dir, 'none', 'x'))).err).toContain(`Failed to stat '${dir}/none'`);
  });

  it('refuses to copy a file or folder to itself, whatever path leads there, and leaves it as it is', async () => {
    makeTree(dir);
    symlinkSync('src', join(dir, 'way'));
    mkdirSync(join(dir, 'other', 'a'), { recursive: true });
    linkSync(join(dir, 'src', 'a', 'over'), join(dir, 'other', 'a', 'over'));
    const before = describeTree(join(dir, 'src'));
    const refused = [
      [join(dir, 'src', 'a', 'over'), join(dir, 'src', 'a')],
      [join(dir, 'src', 'a', 'over'), join(dir, 'way', 'a', 'over')],
      [join(dir, 'src', 'a', 'small'), join(dir, 'way', 'a')],
      [join(dir, 'src', 'a'), join(dir, 'src')],
      [join(dir, 'src', 'a'), join(dir, 'other')],
    ] as const;
    for (const [src, dst] of refused) expect((await run('-s', src, '-d', dst)).err).toContain('Source and destination are the same');
    expect(describeTree(join(dir, 'src'))).toEqual(before);
  });

  it('ends when a link leads the copy of a folder into the folder', async () => {
    makeTree(dir);
    symlinkSync(join('src', 'a'), join(dir, 'way'));
    expect((await run('-s', join(dir, 'src'), '-d', join(dir, 'way', 'copy'))).err).toContain('Source and destination are the same');
  });
});
