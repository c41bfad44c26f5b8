// @ts-check
// npm run lint:go: gofmt and go vet on bindings/go. It is not part of `npm run lint`, which needs nothing but Node.js.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { ROOT, ensureBuilt, ensureInstalled, fail, run } from './lib/workspace.mjs';

const format = spawnSync('gofmt', ['-l', 'bindings/go'], { cwd: ROOT, encoding: 'utf8' });
if (format.error) fail(`cannot run gofmt, which comes with Go: ${format.error.message}`);
if (format.status !== 0) fail(format.stderr);
if (format.stdout !== '') fail(`run "gofmt -w bindings/go" to format:\n${format.stdout}`);

if (!process.argv.includes('--built')) {
  await ensureInstalled();
  await ensureBuilt(['@daos/c-bindings']);
}
const { makeSdk } = await import('./lib/sdk.mjs');

const work = mkdtempSync(join(tmpdir(), 'daos-lint-go-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));
await makeSdk(join(work, 'sdk'), { cflags: [] });
// Go caches a package by its directory, but not by the output of pkg-config, which names this temporary SDK.
cpSync(join(ROOT, 'bindings/go'), join(work, 'go'), { recursive: true });
Object.assign(process.env, {
  GOTOOLCHAIN: 'local',
  GOPROXY: 'off',
  CGO_ENABLED: '1',
  CC: 'cc',
  PKG_CONFIG_PATH: join(work, 'sdk/lib64/pkgconfig'),
});
await run('go', ['vet', '-C', join(work, 'go'), '.'], { what: 'go vet', verbose: true });
