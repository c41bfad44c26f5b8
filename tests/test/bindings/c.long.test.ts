import { execFile } from 'node:child_process';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsConnect } from '@daos/dfs';

import { CSdk, TempSystem, WORKSPACE } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

const DIRECTORY = join(WORKSPACE, 'bindings/c/test');
const SOURCES = readdirSync(DIRECTORY).flatMap((name) => (name.endsWith('.c') ? [join(DIRECTORY, name)] : []));
const C_TESTS = SOURCES.flatMap((path) => [...readFileSync(path, 'utf8').matchAll(/^TEST\((\w+)\)/gm)].map(([, name = '']) => name));
const MANUAL = readFileSync(join(WORKSPACE, 'docs/getting-started/c.md'), 'utf8');
const POOL = 'tank';

describe('the C libraries', () => {
  const it = itWith('cc', 'pkg-config');
  let temp: TempSystem;
  let sdk: CSdk;

  function run(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
    const options = {
      cwd: temp.work,
      env: { PATH: process.env['PATH'], D_BUSY_POLL: '0', DAOS_AGENT_DRPC_DIR: temp.system.agentDir, ...env },
    };
    return new Promise<{ status: unknown; stdout: string; stderr: string }>((resolve) => {
      execFile(join(temp.work, program), args, options, (error, stdout, stderr) =>
        resolve({ status: error?.code ?? error?.signal ?? 0, stdout, stderr }),
      );
    });
  }

  beforeAll(async () => {
    temp = await TempSystem.start({ engines: 3 });
    sdk = await CSdk.make(join(temp.work, 'sdk'), { sanitize: true });
    writeFileSync(join(temp.work, 'example.c'), /```c\n(.*?)```/s.exec(MANUAL)![1]!);
    await Promise.all([
      sdk.compile(join(temp.work, 'tests'), SOURCES, ['-D_GNU_SOURCE', '-pthread']),
      sdk.compile(join(temp.work, 'example'), [join(temp.work, 'example.c')]),
    ]);
  });
  afterAll(() => temp.remove());

  for (const name of C_TESTS) {
    it(name.replaceAll('_', ' '), async () => {
      const stderr = name.startsWith('dead_bridge') ? expect.stringMatching(/^the bridge process of libdaos has died.*\n$/) : '';
      expect(await run('tests', [POOL, name])).toEqual({ status: 0, stdout: '', stderr });
    });
  }

  it('run the example of the manual, whose file TypeScript reads', async () => {
    expect(await run('example', [])).toMatchObject({ status: 0, stderr: '' });
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    await using connection = await dfsConnect(daos, POOL, 'hello');
    expect(await connection.dfs.readFile('/hello.txt', 'utf8')).toBe('Hello from C\n');
  });

  it('print one line when Node.js or the agent is missing', async () => {
    expect((await run('example', [], { DAOS_NODE: join(temp.work, 'none') })).stderr).toMatch(/^libdaos: there is no Node\.js .*\n$/);
    expect((await run('example', [], { DAOS_AGENT_DRPC_DIR: temp.work })).stderr).toMatch(/^libdaos: no daos_agent is listening at .*\n$/);
  });

  it('have exactly the unsupported functions that the manual lists', () => {
    const include = join(sdk.prefix, 'include');
    const declared = readdirSync(include)
      .filter((name) => name.endsWith('.h'))
      .flatMap((name) => /Not supported.*?\n\n/s.exec(readFileSync(join(include, name), 'utf8'))?.[0].match(/\w+(?=\()/g) ?? []);
    const listed = /## Unsupported functions\n(.*?)(\n## |$)/s.exec(MANUAL)![1]!.match(/(?<=`)d\w+(?=`)/g)!;
    expect(declared).toContain('daos_cont_rollback');
    expect([...listed].sort()).toEqual(declared.sort());
  });
});
