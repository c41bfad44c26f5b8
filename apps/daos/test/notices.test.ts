import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { configureLogging } from '@daos/gurt';
import { until } from '@daos/gurt/testing';

import { OPEN_TIME, daos, fakeSystem } from './fake_daos.js';

/** The settings that the lines on stderr report as having no effect. */
async function noticed(...argv: string[]): Promise<string[]> {
  const system = fakeSystem({ containers: [{ uuid: 'u', label: 'c1', type: 'unknown', attrs: new Map(), snapshots: [OPEN_TIME] }] });
  const { code, err } = await daos(system, ...argv);
  expect(code).toBe(0);
  return err.split('\n').flatMap((line) => (line ? (/^NOTICE: (.*) has no effect: ./.exec(line)?.[1] ?? line) : []));
}

describe('daos: settings without an effect', () => {
  it('are reported on stderr by container create, whose JSON output stays valid', async () => {
    const create = ['container', 'create', 'dp', 'c2', '--properties', 'rf:0,dedup_threshold:8192,perf_domain:group'];
    expect(await noticed(...create)).toEqual(['property dedup_threshold:8.0 KiB', 'property perf_domain:group (200)']);
    expect(JSON.parse((await daos(fakeSystem(), '-j', ...create)).out)).toMatchObject({ status: 0 });
  });

  it('include the file system options of a container that is not POSIX', async () => {
    const options = ['--chunk-size=1MiB', '--oclass=S1', '--dir-oclass=S1', '--file-oclass=SX', '--hints=dir:single', '--mode=relaxed'];
    expect(await noticed('container', 'create', 'dp', 'c2', ...options)).toEqual(options.map((option) => option.split('=')[0]));
  });

  it('include flags that other arguments supersede', async () => {
    const destroy = ['container', 'destroy-snap', 'dp', 'c1', `--epc=${OPEN_TIME}`];
    expect(await noticed(...destroy)).toEqual([]);
    expect(await noticed(...destroy, '--snap=a', `--epcrange=${OPEN_TIME}-${OPEN_TIME}`)).toEqual(['--epc', '--snap']);
    expect(await noticed('container', 'get-prop', 'dp', 'c1', '--properties=label')).toEqual([]);
    expect(await noticed('container', 'get-prop', 'dp', 'c1', 'rd_fac', '--properties=label')).toEqual(['--properties']);
  });

  it('include --verbose, for the commands that have no verbose output', async () => {
    expect(await noticed('--verbose', 'pool', 'list')).toEqual([]);
    expect(await noticed('--verbose', 'pool', 'query', 'dp')).toEqual(['--verbose']);
  });
});

describe('daos --debug', () => {
  it('logs the causes of a failure, with their stack traces', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'daos-debug-'));
    const file = join(dir, 'daos.log');
    try {
      configureLogging({ file });
      await daos(fakeSystem(), 'container', 'query', 'dp', 'first');
      await daos(fakeSystem(), '--debug', 'container', 'query', 'dp', 'second');
      await until(() => existsSync(file) && readFileSync(file, 'utf8').includes('second'));
      expect(readFileSync(file, 'utf8')).toMatch(/\[cause\].*DER_NONEXIST.*\bat /s);
      expect(readFileSync(file, 'utf8')).not.toContain('"first"');
    } finally {
      configureLogging({ mask: 'ERR', file: '' });
      rmSync(dir, { recursive: true });
    }
  });
});
