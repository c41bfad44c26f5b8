import { execFile, spawnSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit, type Daos, type Pool } from '@daos/client';
import { dfsConnect, dfsContCreate } from '@daos/dfs';

import { CSdk, TempSystem, WORKSPACE } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

const PYTHON = process.env['DAOS_PYTHON'] ?? 'python3';
const TESTS = join(WORKSPACE, 'bindings/python/tests');
const MANUAL = readFileSync(join(WORKSPACE, 'docs/getting-started/python.md'), 'utf8');
const MODULES = ['pip', 'pytest', 'numpy', 'fsspec', 'pyarrow', 'pandas', 'zarr', 'h5py'];
const POOL = 'tank';

function hasModules(...modules: readonly string[]): boolean {
  const probe = 'import importlib.util, sys; sys.exit(not all(map(importlib.util.find_spec, sys.argv[1:])))';
  return spawnSync(PYTHON, ['-c', probe, ...modules]).status === 0;
}

/** The classes of a test file, or the whole file. Each is a test here, and so has a timeout of its own. */
function partsOf(file: string): string[] {
  const classes = readFileSync(join(TESTS, file), 'utf8').match(/(?<=^class )Test\w+/gm);
  return classes?.map((name) => `${file}::${name}`) ?? [file];
}

describe('pydaos', () => {
  const it = hasModules(...MODULES) ? itWith('cc') : itWith(`a Python with ${MODULES.join(', ')} (DAOS_PYTHON)`);
  let temp: TempSystem;
  let daos: Daos;
  let pool: Pool;

  /** Runs the interpreter with the installed wheel, and returns what it prints. */
  function python(...args: readonly string[]): Promise<string> {
    const env = {
      PATH: process.env['PATH'],
      PYTHONPATH: join(temp.work, 'site'),
      D_BUSY_POLL: '0',
      DAOS_AGENT_DRPC_DIR: temp.system.agentDir,
      DAOS_TEST_SDK: CSdk.PLAIN.prefix,
    };
    return new Promise((resolve, reject) => {
      execFile(PYTHON, args, { cwd: temp.work, env, maxBuffer: 64 << 20 }, (error, stdout) =>
        error ? reject(new Error(`${error.message}\n${stdout}`)) : resolve(stdout),
      );
    });
  }

  async function install(): Promise<void> {
    const wheels = join(CSdk.PLAIN.prefix, 'python');
    await python('-m', 'pip', 'install', '--disable-pip-version-check', '--no-index', '--find-links', wheels, '--target', 'site', 'pydaos');
  }

  /** The containers that the tests use, and the entries that Python cannot create. */
  async function populate(): Promise<void> {
    for (const label of ['lab', 'objects', 'checked', 'exited']) await pool.contCreate({ label, type: 'PYTHON' });
    await (await dfsConnect(daos, POOL, 'scratch', { create: {} })).close();
    await using home = await dfsConnect(daos, POOL, 'home');
    await home.dfs.mkdir('/wide', { class: 'SX' });
    for (let i = 0; i < 20; i++) await home.dfs.writeFile(`/wide/${i}`, String(i));
    await dfsContCreate(pool, { label: 'evicted' });
    await home.dfs.mkdir('/links');
    await home.dfs.writeFile('/links/file', 'old');
    for (const [name, target] of Object.entries({ 'to-file': 'file', loop: '.', dangling: 'none' }))
      await home.dfs.symlink(target, `/links/${name}`);
  }

  beforeAll(async () => {
    temp = await TempSystem.shared();
    daos = await daosInit({ agentDir: temp.system.agentDir });
    pool = await daos.poolConnect(POOL);
    await Promise.all([install(), populate()]);
  });
  afterAll(async () => {
    await pool.close();
    await daos.close();
    await temp.remove();
  });

  const files = readdirSync(TESTS).filter((name) => /^test_.*\.py$/.test(name) || (name === 'torch_loader.py' && hasModules('torch')));
  for (const part of files.flatMap(partsOf)) {
    it(`passes ${part}`, async () => {
      const options = ['-q', '--tb=short', '-p', 'no:cacheprovider', '--basetemp', join(temp.work, 'pytest')];
      expect(await python('-m', 'pytest', ...options, join(TESTS, part))).toMatch(/^\d+ passed(, \d+ warnings?)? in /m);
    });
  }

  it('runs the example of the manual, whose objects and file TypeScript reads', async () => {
    const printed = await python('-c', /```python\n(.*?)```/s.exec(MANUAL)![1]!);
    expect(printed).toBe("b'Hello from Python' [2.0, 10.0]\n");
    expect(MANUAL).toContain(printed.trim());

    await using lab = await pool.contOpen('lab', { mode: 'ro' });
    expect(await (await lab.kv('notes')).get('row 1', 'utf8')).toBe('doubled');
    const cells = new Float64Array(6);
    await (await lab.array('grid', { cellSize: 8 })).read([{ idx: 0n, nr: 6n }], new Uint8Array(cells.buffer));
    expect([...cells]).toEqual([0, 1, 2, 6, 8, 10]);
    // The stored format of an array's entry, after its object ID: kind, version of the layout, and layout.
    const entry = await lab.kvOpen(lab.namesOid).get('grid');
    expect(entry!.subarray(16).toString('latin1')).toBe('\x01\0\0\0\x01\0\0\0<f8,3'.padEnd(48, '\0'));
    await using home = await dfsConnect(daos, POOL, 'home');
    expect(await home.dfs.readFile('/grid.csv', 'utf8')).toBe('x,y,z\n0.0,1.0,2.0\n6.0,8.0,10.0\n');
  });

  it('finds what TypeScript stores under a name', async () => {
    await using objects = await pool.contOpen('objects', { mode: 'rw' });
    const kv = await objects.kv('from TypeScript');
    await kv.put('clé', 'value');
    await kv.put('empty', '');
    await (await objects.array('cells', { cellSize: 2 })).write([{ idx: 1n, nr: 2n }], new Uint8Array(Int16Array.of(-1, 7).buffer));
    const program = `
import pydaos
cont = pydaos.DCont("tank", "objects")
print(sorted(cont["from TypeScript"].dump().items()), cont["cells"].view("i2")[:].tolist())`;
    expect(await python('-c', program)).toBe("[('clé', b'value'), ('empty', b'')] [0, -1, 7]\n");
  });
});
