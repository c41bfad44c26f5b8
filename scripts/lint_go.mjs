// @ts-check
// npm run lint:go: gofmt and go vet on bindings/go. It is not part of `npm run lint`, which needs nothing but Node.js.
// --built uses the SDK that is in release/sdk already.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

import { ROOT, ensureArtifacts, ensureInstalled, fail, run } from './lib/workspace.mjs';

const format = spawnSync('gofmt', ['-l', 'bindings/go'], { cwd: ROOT, encoding: 'utf8' });
if (format.error) fail(`cannot run gofmt, which comes with Go: ${format.error.message}`);
if (format.status !== 0) fail(format.stderr);
if (format.stdout !== '') fail(`run "gofmt -w bindings/go" to format:\n${format.stdout}`);

if (!process.argv.includes('--built')) {
  await ensureInstalled();
  await ensureArtifacts(['sdk']);
}
Object.assign(process.env, {
  GOTOOLCHAIN: 'local',
  GOPROXY: 'off',
  CGO_ENABLED: '1',
  CC: 'cc',
  PKG_CONFIG_PATH: join(ROOT, 'release/sdk/lib64/pkgconfig'),
});
await run('go', ['vet', '-C', 'bindings/go', '.'], { what: 'go vet', verbose: true });
