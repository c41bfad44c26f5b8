import { copyFileSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { WORKSPACE } from '../../src/commands.js';

/** Makes `npx jest` work in `directory` with this workspace's configuration. */
export function useJestIn(directory: string): void {
  writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
  writeFileSync(join(directory, 'jest.config.mjs'), `export { default } from ${JSON.stringify(join(WORKSPACE, 'jest.config.mjs'))};`);
  copyFileSync(join(WORKSPACE, '.npmrc'), join(directory, '.npmrc'));
  symlinkSync(join(WORKSPACE, 'node_modules'), join(directory, 'node_modules'));
}

/** A zombie does not count. */
export function isRunning(pid: string): boolean {
  try {
    return !/\) [ZX] /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}
