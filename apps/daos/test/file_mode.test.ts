import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { parseModeChange } from '../src/filesystem/file_mode.js';
import { makeScratch, removeScratch } from './local_trees.js';

const MODES = ['7', '750', '2750', '00750', 'u+x', '+w', '-w', '=r', 'a=', 'go=u', 'g-s', 'u=rws', '+t', 'o=', 'a+X', 'u=g-w+x,o+t', 'g=o'];

describe('a mode', () => {
  it('changes files and directories as chmod does', () => {
    const dir = makeScratch();
    const cases = [0o644, 0o7777, 0o2710].flatMap((before) =>
      MODES.flatMap((text, i) =>
        [false, true].map((isDirectory) => ({ text, before, isDirectory, name: `${i}-${before}-${isDirectory}` })),
      ),
    );
    for (const { name, before, isDirectory } of cases) {
      if (isDirectory) mkdirSync(join(dir, name));
      else writeFileSync(join(dir, name), '');
      chmodSync(join(dir, name), before);
    }
    execFileSync('sh', ['-c', `umask 027; ${MODES.map((text, i) => `chmod -- ${text} ${i}-*`).join('; ')}`], { cwd: dir });
    expect(cases.map((one) => ({ ...one, after: parseModeChange(one.text, 0o027)?.(one.before, one.isDirectory) }))).toEqual(
      cases.map((one) => ({ ...one, after: statSync(join(dir, one.name)).mode & 0o7777 })),
    );
    removeScratch(dir);
  });

  it.each(['', '8', '17777', 'u', 'x+r', 'u+q', 'u+x,', 'u=gx'])('is invalid: %j', (text) =>
    expect(parseModeChange(text, 0)).toBeUndefined(),
  );
});
