import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { itWith } from '../../src/mounts.js';

const MODULE = new URL('../../../../scripts/lib/release/downloads.mjs', import.meta.url).href;
const SCRIPT = `const { download, readPins } = await import('${MODULE}'); console.log(download(readPins('pins'), 'give up').join());`;

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'downloads-test-'));
  writeFileSync(join(dir, 'a.conda'), 'content');
  writeFileSync(join(dir, 'pins'), `# comment\n@EXPLICIT\nfile://${dir}/a.conda#${hash('sha256', 'content')}\n`);
});
afterEach(() => rmSync(dir, { recursive: true }));

function download() {
  const env = { PATH: process.env['PATH'], DAOS_DOWNLOADS: 'cache' };
  return spawnSync(process.execPath, ['--input-type=module', '-e', SCRIPT], { cwd: dir, env, encoding: 'utf8' });
}

itWith('curl')('downloads a file once, and checks it on every use', () => {
  expect(download()).toMatchObject({ status: 0, stdout: `${dir}/cache/a.conda\n` });
  rmSync(join(dir, 'a.conda'));
  expect(download().status).toBe(0);
  writeFileSync(join(dir, 'cache/a.conda'), 'changed');
  expect(download()).toMatchObject({ status: 1, stderr: expect.stringMatching(/cache\/a.conda does not have the SHA-256 \w+: remove it/) });
});

itWith('curl')('keeps nothing of a download with another hash', () => {
  writeFileSync(join(dir, 'a.conda'), 'changed');
  expect(download()).toMatchObject({ status: 1, stderr: expect.stringContaining('does not have the SHA-256') });
  expect(readdirSync(join(dir, 'cache'))).toEqual([]);
});

it('says which files to copy where when it cannot download', () => {
  rmSync(join(dir, 'a.conda'));
  expect(download().stderr).toContain(`Copy these files into ${dir}/cache (DAOS_DOWNLOADS), or give up:\n  file://${dir}/a.conda\n`);
});
