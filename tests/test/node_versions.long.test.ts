import { execFile } from 'node:child_process';
import { mkdir, readFile, readdir, readlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS, InstalledRelease, TempSystem, WORKSPACE, outsideNx, printedBlocks } from '../src/index.js';

const run = promisify(execFile);
/** The oldest supported release, and the newest of each supported line. */
const VERSIONS = ['20.17.0', '20', '22', '24'];
const TOO_OLD = '18';

describe('a release that one Node.js has built', () => {
  let release: InstalledRelease;
  let project: string;
  const nodeOf = (version: string): string => join(project, 'node_modules', `node-${version}`, 'bin/node');

  beforeAll(async () => {
    release = await InstalledRelease.make();
    project = join(release.directory, 'project');
    await mkdir(project);
    // The npm package `node` takes its binaries from these.
    const nodes = [...VERSIONS, TOO_OLD].map((version) => `node-${version}@npm:node-linux-${process.arch}@${version}`);
    await writeFile(join(project, 'package.json'), '{}');
    await run('npm', ['install', '--no-audit', '--no-fund', '--no-bin-links', '--ignore-scripts', ARTIFACTS.clientPackage, ...nodes], {
      cwd: project,
      env: outsideNx(),
    });
    const [hello = ''] = await printedBlocks('README.md', 'js');
    await writeFile(join(project, 'hello.mjs'), hello);
  }, 900_000);
  afterAll(() => release.remove());

  it.each(VERSIONS)('runs under Node.js %s: programs, a whole system and the client library', async (version) => {
    const node = nodeOf(version);
    expect(`${(await run(node, ['--version'])).stdout.trim()}.`.startsWith(`v${version}.`)).toBe(true);
    for (const name of await readdir(release.programsDir)) {
      expect(await release.run(name, ['--version'], { DAOS_NODE: node })).toMatch(/ version \d+\.\d+\.\d+/);
    }

    process.env['DAOS_NODE'] = node;
    const temp = await TempSystem.start({ programsDir: release.programsDir });
    try {
      expect(await Promise.all(temp.system.enginePids().map((pid) => readlink(`/proc/${pid}/exe`)))).toEqual([node]);
      const env = { DAOS_NODE: node, DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
      expect(await release.run('dmg', ['-o', temp.system.controlConfig, 'system', 'query'], env)).toMatch(/Joined/);
      const licence = join(WORKSPACE, 'LICENSE');
      await release.run('daos', ['filesystem', 'put', licence, 'daos://tank/home/licence'], env);
      expect(await release.run('daos', ['filesystem', 'cat', 'daos://tank/home/licence'], env)).toBe(await readFile(licence, 'utf8'));
      expect(await run(node, ['hello.mjs'], { cwd: project, env })).toEqual({ stdout: 'it works\n', stderr: '' });
    } finally {
      await temp.remove();
    }
  });

  it('refuses a Node.js that is too old, and names the remedy', async () => {
    await expect(release.run('dmg', ['version'], { DAOS_NODE: nodeOf(TOO_OLD) })).rejects.toThrow(/is too old: install 20\.17 or later/);
  });
});
