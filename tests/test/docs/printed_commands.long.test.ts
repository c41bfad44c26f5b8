import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { WORKSPACE, printedCommands } from '../../src/index.js';

const PAGES = ['README.md', 'docs/getting-started/quickstart.md'];
/** Who runs the commands that are not run here. */
const ELSEWHERE: readonly (readonly [RegExp, string])[] = [
  [/^npm run demo/, 'demo.long.test.ts'],
  [/^npm run pack$|^npx --package/, 'download.long.test.ts'],
  [/^npm test$/, 'whoever runs this'],
];
const START = /^(npm|daos_local) start/;

/**
 * A folder as a clone of the repository that was built. `npm start` would first look whether it has to build, which is done when this runs.
 */
async function makeCheckout(folder: string): Promise<void> {
  await cp(join(WORKSPACE, 'docs'), join(folder, 'docs'), { recursive: true });
  await symlink(join(WORKSPACE, 'node_modules'), join(folder, 'node_modules'));
  const manifest = JSON.parse(await readFile(join(WORKSPACE, 'package.json'), 'utf8')) as { scripts: Record<string, string> };
  expect(manifest.scripts['start']).toBe('node scripts/start.mjs');
  const start = `exec "${process.execPath}" "${join(WORKSPACE, 'apps/local/bin/daos_local.mjs')}" start`;
  await writeFile(join(folder, 'package.json'), JSON.stringify({ ...manifest, workspaces: [], scripts: { start } }));
}

describe('the commands of the first pages, one after the other as printed', () => {
  let work: string;
  let checkout: string;
  let system: ChildProcess | undefined;
  /** What the shell of a reader keeps from one command to the next. */
  const kept: string[] = [];

  beforeAll(async () => {
    work = await mkdtemp(join(tmpdir(), 'daos-printed-'));
    checkout = join(work, 'checkout');
    await makeCheckout(checkout);
  });
  afterAll(async () => {
    await stop();
    await rm(work, { recursive: true, force: true });
  });

  const shell = (line: string): ChildProcess => {
    const script = ['set -o pipefail', ...kept, line].join('\n').replaceAll('/tmp/', `${work}/`);
    const env = { PATH: process.env['PATH'], HOME: work };
    return spawn('bash', ['-c', script], { cwd: checkout, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  };

  async function start(line: string): Promise<void> {
    await stop();
    system = shell(`exec ${line}`);
    let output = '';
    await new Promise<void>((resolve, reject) => {
      for (const stream of [system?.stdout, system?.stderr]) {
        stream?.on('data', (chunk: Buffer) => {
          output += chunk.toString();
          if (output.includes('Ctrl-C stops it')) resolve();
        });
      }
      system?.once('close', () => reject(new Error(`${line} has ended:\n${output}`)));
    });
  }

  /** As Ctrl-C, which a terminal sends to all processes of the command. */
  async function stop(): Promise<void> {
    if (!system?.pid || system.exitCode !== null) return;
    const ended = once(system, 'close');
    process.kill(-system.pid, 'SIGINT');
    await ended;
  }

  async function run(line: string): Promise<void> {
    if (line.startsWith('. ')) kept.push(line);
    const child = shell(line);
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream?.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const [code] = (await once(child, 'close')) as [number | null];
    if (code !== 0) throw new Error(`${line} ends with ${code}:\n${output}`);
  }

  it('all do what they are there for', async () => {
    const lines = (await Promise.all(PAGES.map(printedCommands))).flat();
    const others = lines.filter((line) => !ELSEWHERE.some(([pattern]) => pattern.test(line)));
    expect(others.length).toBeGreaterThan(15);
    let started: string | undefined;
    for (const line of others) {
      if (!START.test(line)) await run(line);
      else if (line !== started) await start((started = line));
    }
  }, 600_000);
});
