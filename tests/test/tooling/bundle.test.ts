import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const BUNDLER = new URL('../../../../scripts/lib/bundle.mjs', import.meta.url).href;

const MAIN = `import { Worker } from 'node:worker_threads';
import { state } from './state.js';
state.from = 'main';
new Worker(new URL('./threads/thread.js', import.meta.url), { workerData: process.argv[2] })
  .on('message', (text) => console.log(text));`;
const THREAD = `import { parentPort, workerData } from 'node:worker_threads';
import { state } from '../state.js';
state.from = 'thread';
for (const url of [new URL('../modules/module.js', import.meta.url).href, workerData]) {
  void import(url).then(({ tell }) => parentPort.postMessage(tell()));
}`;
const MODULE = `import { state } from '../state.js';
export function tell() {
  // a comment that no bundle keeps
  return 'module of ' + state.from + ' ' + new Error('stack').stack;
}`;

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'bundle-test-'));
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

it('bundles a program with its threads: modules exist once in each, also those known by URL, and errors name the sources', async () => {
  const sources = { 'main.js': MAIN, 'state.js': 'export const state = {};', 'threads/thread.js': THREAD, 'modules/module.js': MODULE };
  for (const [name, text] of Object.entries(sources)) {
    mkdirSync(join(dir, 'dist/src', name, '..'), { recursive: true });
    writeFileSync(join(dir, 'dist/src', name), text);
  }
  writeFileSync(join(dir, 'package.json'), '{ "type": "module" }');
  const other = join(dir, 'other.mjs');
  writeFileSync(other, 'export const tell = () => "module from elsewhere";');

  const { bundleProgram } = (await import(BUNDLER)) as { bundleProgram(outdir: string, entryPoints: object): Promise<void> };
  const names = ['main', 'threads/thread', 'modules/module'];
  await bundleProgram(join(dir, 'dist/bundle'), Object.fromEntries(names.map((name) => [name, join(dir, 'dist/src', `${name}.js`)])));
  rmSync(join(dir, 'dist/src'), { recursive: true });

  const args = ['--enable-source-maps', join(dir, 'dist/bundle/main.js'), `file://${other}`];
  const output = execFileSync(process.execPath, args, { encoding: 'utf8' });
  expect(output).toContain('module from elsewhere\n');
  expect(output).toMatch(/^module of thread Error: stack\n +at .*tell \(.*\/dist\/src\/modules\/module\.js:4:44\)$/m);
});
