import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { daosInit } from '@daos/client';
import { dfsConnect } from '@daos/dfs';
import { until } from '@daos/gurt/testing';

import { ARTIFACTS, CSdk, TempSystem, WORKSPACE } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

const DIRECTORY = join(WORKSPACE, 'bindings/c/test');
const SOURCES = readdirSync(DIRECTORY).flatMap((name) => (name.endsWith('.c') ? [join(DIRECTORY, name)] : []));
const C_TESTS = SOURCES.flatMap((path) => [...readFileSync(path, 'utf8').matchAll(/^TEST\((\w+)\)/gm)].map(([, name = '']) => name));
const MANUAL = readFileSync(join(WORKSPACE, 'docs/getting-started/c.md'), 'utf8');
const REFERENCE = readFileSync(join(WORKSPACE, 'docs/reference/c.md'), 'utf8');
const MANUAL_UNSUPPORTED: readonly string[] = /## Unsupported functions\n(.*?)(\n## |$)/s.exec(REFERENCE)![1]!.match(/(?<=`)d\w+(?=`)/g)!;
const POOL = 'tank';

const output = async (program: string, ...args: string[]) => (await promisify(execFile)(program, args, { cwd: WORKSPACE })).stdout;

describe('the C libraries', () => {
  const it = itWith('cc', 'pkg-config', 'dpkg-deb');
  let temp: TempSystem;
  const sdk = CSdk.SANITIZED;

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
    writeFileSync(join(temp.work, 'example.c'), /```c\n(.*?)```/s.exec(MANUAL)![1]!);
    await Promise.all([
      sdk.compile(join(temp.work, 'tests'), [...SOURCES, '-ldaos_tests'], ['-D_GNU_SOURCE', '-pthread']),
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

  it('have no documented function that the tests leave out', () => {
    const include = join(sdk.prefix, 'include');
    const headers = readdirSync(include, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.h'));
    const declared = headers.flatMap((name) => [...readFileSync(join(include, name), 'utf8').matchAll(/\*\/\n\w[\w *]*?(\w+)\(.*\);$/gm)]);
    const called = new Set(SOURCES.flatMap((path) => readFileSync(path, 'utf8').match(/\w+(?=\()/g) ?? []));
    const implemented = declared.map(([, name = '']) => name).filter((name) => !MANUAL_UNSUPPORTED.includes(name));
    expect(implemented.length).toBeGreaterThan(300);
    expect(implemented.filter((name) => !called.has(name) && !called.has(name.replace(/2$/, '')))).toEqual([]);
  });

  it('work from the Debian packages, which share no file', async () => {
    const root = join(temp.work, 'root');
    const [libs = '', devel = ''] = ['libs', 'devel'].map((name) => ARTIFACTS.debs().find((deb) => deb.includes(`/daos-${name}_`)));
    expect(await output('dpkg-deb', '--field', devel, 'Depends')).toContain(`daos-libs (= ${ARTIFACTS.version})`);
    expect(await output('dpkg-deb', '--info', libs, 'shlibs')).toContain(`libdaos 2 daos-libs (>= ${ARTIFACTS.version})`);
    const files = async (deb: string): Promise<string[]> => (await output('dpkg-deb', '-X', deb, root)).match(/^.*[^/\n]$/gm) ?? [];
    const runtime = await files(libs);
    expect(runtime.filter((file) => /libdaos\.so\.2$|libdfs\.so$|\.h$/.test(file))).toHaveLength(2);
    expect((await files(devel)).filter((file) => runtime.includes(file))).toEqual([]);
    const pc = join(
      root,
      runtime.find((file) => file.endsWith('libdfs.so'))!,
      '../pkgconfig/dfs.pc',
    );
    const flags = (await output('pkg-config', '--cflags', '--libs', pc)).trim().split(' ');
    await output('cc', join(temp.work, 'example.c'), '-o', join(temp.work, 'packaged'), ...flags);
    expect(await run('packaged', [], { DAOS_NODE: process.execPath })).toMatchObject({ status: 0, stderr: '' });
  });

  it('have exactly the unsupported functions that the manual lists', () => {
    const include = join(sdk.prefix, 'include');
    const declared = readdirSync(include)
      .filter((name) => name.endsWith('.h'))
      .flatMap((name) => /Not supported.*?\n\n/s.exec(readFileSync(join(include, name), 'utf8'))?.[0].match(/\w+(?=\()/g) ?? []);
    expect(declared).toContain('daos_cont_subscribe');
    expect([...MANUAL_UNSUPPORTED].sort()).toEqual(declared.sort());
  });

  it('retry nothing for a job whose forked processes have all died in a call', async () => {
    await sdk.compile(join(temp.work, 'job'), [join(WORKSPACE, 'tests/src/killed_job.c')]);
    const job = spawn(join(temp.work, 'job'), { env: { PATH: process.env['PATH'], DAOS_AGENT_DRPC_DIR: temp.system.agentDir } });
    // The bridge shares the job's pipes, so they close when it has ended.
    const [exited, closed] = [once(job, 'exit'), once(job, 'close')];
    let printed = '';
    job.stdout.on('data', (bytes: Buffer) => (printed += bytes.toString()));
    await until(() => printed === 'rr', 50);
    expect(await temp.dmg(['system', 'stop'])).toMatchObject({ code: 0 });
    job.stdin.write('go');
    expect(await exited).toEqual([null, 'SIGALRM']);
    expect(await temp.dmg(['system', 'start'])).toMatchObject({ code: 0 });
    await closed;
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    await using connection = await dfsConnect(daos, POOL, 'job');
    const names: string[] = [];
    for await (const { name } of connection.dfs.readdir('/')) names.push(name.toString());
    expect(names).toEqual(['before']);
  });
});
