// The nx target `generate`: makes src/gen from /proto. Works offline; the buf binary comes with its npm package.
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const require = createRequire(import.meta.url);
const folder = dirname(dirname(fileURLToPath(import.meta.url)));
const buf = join(dirname(require.resolve('@bufbuild/buf/package.json')), 'bin', 'buf');
const input = join(folder, '..', '..', 'proto');
// By default buf writes to the home directory, which a build may lack.
const env = { ...process.env, BUF_CACHE_DIR: join(folder, '..', '..', 'node_modules/.cache/buf') };

execFileSync(process.execPath, [buf, 'generate', input, '--template', 'buf.gen.yaml'], { cwd: folder, env, stdio: 'inherit' });
