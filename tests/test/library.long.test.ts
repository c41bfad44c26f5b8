import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { ARTIFACTS, TempSystem, WORKSPACE, printedBlocks } from '../src/index.js';

const run = promisify(execFile);
const INSTALLED_BYTES_MAX = 5_000_000;

describe('the package for programs, in an empty folder', () => {
  let temp: TempSystem;
  let folder: string;
  let env: NodeJS.ProcessEnv;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'daos-library-'));
    temp = await TempSystem.shared();
    // the run of all tests asks for colours
    env = { ...process.env, NODE_OPTIONS: '', FORCE_COLOR: '0', DAOS_AGENT_DRPC_DIR: temp.system.agentDir };
    await run('npm', ['install', '--offline', '--no-audit', '--no-fund', ARTIFACTS.clientPackage], { cwd: folder });
  });
  afterAll(async () => {
    await temp.remove();
    await rm(folder, { recursive: true, force: true });
  });

  const runProgram = async (name: string, program: string): Promise<string> => {
    await writeFile(join(folder, name), program);
    const { stdout, stderr } = await run(process.execPath, [name], { cwd: folder, env, timeout: 180_000 });
    expect(stderr).toBe('');
    return stdout;
  };

  it('is one package of at most 5 MB', async () => {
    const { stdout } = await run('du', ['-sb', 'node_modules'], { cwd: folder });
    expect(Number.parseInt(stdout, 10)).toBeLessThan(INSTALLED_BYTES_MAX);
    const lock = JSON.parse(await readFile(join(folder, 'package-lock.json'), 'utf8')) as { packages: object };
    expect(Object.keys(lock.packages)).toEqual(['', 'node_modules/daos']);
    expect(await readFile(join(folder, 'node_modules/daos/dist/THIRD_PARTY_NOTICES'), 'utf8')).toMatch(/^msgpackr .*\n\nMIT License/m);
  });

  it('runs the program of the README', async () => {
    const [program = '', ...others] = await printedBlocks('README.md', 'js');
    expect(others).toEqual([]);
    expect(program.trim().split('\n').length).toBeLessThanOrEqual(10);
    expect(await runProgram('hello.mjs', program)).toBe('it works\n');
  });

  it('runs the programs of its own page, twice', async () => {
    const [objects = '', files = ''] = await printedBlocks('docs/getting-started/library.md', 'js');
    for (let round = 0; round < 2; round++) {
      expect(await runProgram('objects.mjs', objects)).toMatch(/^3\nrun\/1\n1002n\n(kv \w+\n)*array samples\n(kv \w+\n)*$/);
      expect(await runProgram('files.mjs', files)).toBe("it works\n[ 'today' ] 8\n");
    }
  });

  it('runs the programs of the first steps', async () => {
    const [files = '', object = ''] = await printedBlocks('docs/getting-started/quickstart.md', 'js');
    expect(await runProgram('files.mjs', files)).toBe('hello\n');
    expect(await runProgram('object.mjs', object)).toBe('north gate\n');
  });

  it('has declarations that compile, and give its functions their types', async () => {
    const program = `import { daosInit, dfsMount } from 'daos';
      const pool = await (await daosInit()).poolConnect('tank');
      export const size: string = (await (await dfsMount(await pool.contOpen('home'))).stat('/')).size;`;
    await writeFile(join(folder, 'typed.mts'), program);
    const options = [
      '--noEmit',
      '--strict',
      '--module',
      'nodenext',
      '--types',
      'node',
      '--typeRoots',
      join(WORKSPACE, 'node_modules/@types'),
    ];
    await expect(
      run(join(WORKSPACE, 'node_modules/.bin/tsc'), [...options, '--pretty', 'false', 'typed.mts'], { cwd: folder }),
    ).rejects.toMatchObject({
      stdout: expect.stringMatching(/^typed\.mts\(3,\d+\): error TS2322: Type 'bigint' is not assignable to type 'string'\.\n$/),
    });
  });

  it('is the same from CommonJS', async () => {
    const program = `const daos = require('daos');
      import('daos').then((module) => console.log(module.daosInit === daos.daosInit, typeof daos.dfsMount));`;
    expect(await runProgram('common.cjs', program)).toBe('true function\n');
  });
});
