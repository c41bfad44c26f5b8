import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const JEST = fileURLToPath(new URL('../../../../scripts/jest.mjs', import.meta.url));
const SHARED = `import { appendFileSync } from 'node:fs';
  import { afterTestFile } from '${import.meta.resolve('@daos/gurt/testing')}';
  const note = (text) => appendFileSync('notes', text + '\\n');
  note('loaded');
  afterTestFile(async () => note('cleaned'));`;
const USER = `import './shared.js';
  it('has its own variables', () => {
    expect(process.env.OF_ANOTHER_FILE).toBeUndefined();
    process.env.OF_ANOTHER_FILE = 'yes';
  });`;

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'test-runner-'));
  mkdirSync(join(dir, 'dist', 'test'), { recursive: true });
  writeFileSync(join(dir, 'package.json'), '{ "type": "module" }');
});
afterEach(() => {
  rmSync(dir, { recursive: true });
});

function run(files: Record<string, string>, ...args: string[]) {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, 'dist', 'test', name), text);
  return spawnSync(process.execPath, [JEST, ...args], { cwd: dir, env: { ...process.env, FORCE_COLOR: '0' }, encoding: 'utf8' });
}

it('loads a module once for all test files, undoes their variables and cleans up behind each', () => {
  const { status, stderr } = run({ 'shared.js': SHARED, 'one.test.js': USER, 'two.test.js': USER }, '--runInBand');
  expect(stderr).toMatch(/^Tests: +2 passed, 2 total$/m);
  expect(status).toBe(0);
  expect(readFileSync(join(dir, 'notes'), 'utf8')).toBe('loaded\ncleaned\ncleaned\n');
});

it.each([[['--runInBand']], [['--maxWorkers=2']]])('names what fails, and where, with %j', (args) => {
  const { status, stderr } = run(
    {
      'good.test.js': 'it("passes", () => {});',
      'bad.test.js': 'it("counts", () => {\n  expect(1 + 1).toBe(3);\n});',
      'broken.test.js': 'import "./none.js";',
    },
    ...args,
  );
  expect(stderr).toMatch(/^ +● counts$[^●]*Expected: 3\n +Received: 2\n[^●]*bad\.test\.js:2:17/m);
  expect(stderr).toMatch(/Cannot find module .*none\.js/);
  expect(stderr).toMatch(/^Tests: +1 failed, 1 passed, 2 total$/m);
  expect(status).toBe(1);
});
