import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsConnect } from '@daos/dfs';

import { CSdk, TempSystem, WORKSPACE, runCommand } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

const MODULE = join(WORKSPACE, 'bindings/go');
const GO_TESTS = readdirSync(MODULE)
  .filter((name) => name.endsWith('_test.go'))
  .flatMap((name) => readFileSync(join(MODULE, name), 'utf8').match(/(?<=^func )(Test(?!Main)|Example)\w+/gm) ?? []);
const MANUAL = readFileSync(join(WORKSPACE, 'docs/getting-started/go.md'), 'utf8');
const POOL = 'tank';
const SHA256 = 5n;

describe('the Go module', () => {
  const it = itWith('go', 'cc', 'pkg-config');
  const work = mkdtempSync(join(tmpdir(), 'daos-go-'));
  const [certificates, copy] = [join(work, 'certificates'), join(work, 'bindings/go')];
  let temp: TempSystem;

  /** Resolves with the output. Rejects with all of it, since `go test` reports failures on stdout. */
  function run(cwd: string, [program = '', ...args]: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const fixed = {
      GOTOOLCHAIN: 'local',
      GOPROXY: 'off',
      CGO_ENABLED: '1',
      CC: 'cc',
      PKG_CONFIG_PATH: join(CSdk.PLAIN.prefix, 'lib64/pkgconfig'),
      DAOS_AGENT_DRPC_DIR: temp.system.agentDir,
      D_BUSY_POLL: '0',
    };
    return new Promise((resolve, reject) => {
      execFile(program, args, { cwd, env: { ...process.env, ...fixed, ...env } }, (error, stdout) =>
        error ? reject(new Error(`${error.message}\n${stdout}`)) : resolve(stdout),
      );
    });
  }

  beforeAll(async () => {
    cpSync(MODULE, copy, { recursive: true });
    expect(await runCommand('server', 'daos_server', ['cert', 'generate', '--dir', certificates])).toMatchObject({ code: 0 });
    temp = await TempSystem.start({ certificates, targets: 2 });
  });
  afterAll(async () => {
    await temp.remove();
    rmSync(work, { recursive: true, force: true });
  });

  it('runs the example of the manual, whose file TypeScript reads', async () => {
    const directory = join(work, 'hello');
    mkdirSync(directory);
    writeFileSync(join(directory, 'hello.go'), /```go\n(.*?)```/s.exec(MANUAL)![1]!);
    const setup = /```sh\n(go mod init.*?)```/s.exec(MANUAL)![1]!;
    await run(directory, ['sh', '-ec', setup], { DAOS_CHECKOUT: work });
    await run(directory, ['go', 'run', '.']);

    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    await using connection = await dfsConnect(daos, POOL, 'home');
    expect(await connection.dfs.readFile('/hello.txt', 'utf8')).toBe('Hello from Go\n');
  });

  it('passes its own tests, and shares named stores and arrays with TypeScript', async () => {
    await using daos = await daosInit({ agentDir: temp.system.agentDir });
    await using pool = await daos.poolConnect(POOL);
    await using container = await pool.contOpen('home', { mode: 'rw' });
    await (await container.kv('store of TypeScript')).put('größe', '42');
    await (await container.array('array of TypeScript', { cellSize: 4 })).write({ idx: 0n, nr: 2n }, Buffer.from('abcdefgh'));

    const env = { DAOS_TEST_POOL: POOL, DAOS_TEST_ENGINE_PID: String(temp.system.enginePids()[0]) };
    const output = await run(copy, ['go', 'test', '-v', '-vet=off', '-count=1', '-timeout=150s'], env);
    expect(output.match(/(?<=^--- PASS: )\w+/gm)?.sort()).toEqual(GO_TESTS.sort());

    expect(await (await container.kv('store of Go', { create: false })).get('größe', 'utf8')).toBe('43');
    const cell = Buffer.alloc(4);
    await (await container.array('array of Go', { create: false, cellSize: 4 })).read({ idx: 1n, nr: 1n }, cell);
    expect(cell.toString()).toBe('mnop');
    for (const label of ['posix', 'plain']) {
      await using created = await pool.contOpen(label);
      expect(await created.getProps(['cksum'])).toMatchObject([{ value: SHA256 }]);
    }
  });
});
