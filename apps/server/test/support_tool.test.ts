import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { runCli } from '@daos/control/cli';

import { PROGRAM } from '../src/program.js';

const KINDS = ['AdminLogs', 'ControlLogs', 'DaosServerConfig', 'DmgNodeLogs', 'EngineLogs', 'GenSystemInfo'];

describe('daos_server support collect-log, without a server', () => {
  const dir = mkdtempSync(join(tmpdir(), 'daos-support-'));
  const config = join(dir, 'daos_server.yml');
  const host = hostname().split('.')[0] ?? '';
  const folderOf = (name: string) => join(dir, name, host);
  beforeAll(() => {
    mkdirSync(join(dir, 'log'));
    writeFileSync(join(dir, 'log', 'daos_server.log'), 'h INFO 2026/01/01 10:00:00 first\nh INFO 2026/01/02 10:00:00 second\n');
    writeFileSync(join(dir, 'log', 'engine.log'), 'DBUG 2026/01/02 10:00:00.5 third\n');
    writeFileSync(join(dir, 'send'), `#!/bin/sh\necho "$@" > ${dir}/sent\n`);
    chmodSync(join(dir, 'send'), 0o700);
    writeFileSync(
      config,
      `mgmt_svc_replicas: [127.0.0.1]
provider: ofi+tcp
transport_config: {allow_insecure: true}
control_log_file: ${dir}/log/daos_server.log
support_config: {file_transfer_exec: ${dir}/send}
engines:
  - {targets: 1, fabric_iface: lo, fabric_iface_port: 31416, log_file: ${dir}/log/engine.log, storage: [{class: file, scm_mount: ${dir}/scm, scm_size: 1}]}
`,
    );
  });
  afterAll(() => rmSync(dir, { recursive: true }));

  async function collect(name: string, ...args: string[]): Promise<{ code: number; err: string }> {
    let err = '';
    const streams = { stdout: { write: () => undefined }, stderr: { write: (text: string) => (err += text) } };
    return { code: await runCli(PROGRAM, ['support', 'collect-log', '-o', config, '-t', join(dir, name), ...args], streams), err };
  }

  it('gathers the configuration and the logs, and what the host says', async () => {
    expect(await collect('all')).toEqual({ code: 0, err: '' });
    expect(readdirSync(folderOf('all')).sort()).toEqual(KINDS);
    expect(readFileSync(join(folderOf('all'), 'DaosServerConfig', 'daos_server.yml'), 'utf8')).toContain('allow_insecure');
  });

  it('takes logs of one kind and time, and sends them away with the arguments that were given', async () => {
    const wanted = ['-e', 'control', '-D', '2026-01-02', '-F', '2026-01-02', '--transfer-args=--bucket "a b"'];
    expect(await collect('one', ...wanted)).toEqual({ code: 0, err: '' });
    expect(readdirSync(folderOf('one'))).toEqual(['ControlLogs']);
    expect(readFileSync(join(folderOf('one'), 'ControlLogs', 'daos_server.log'), 'utf8')).toBe('h INFO 2026/01/02 10:00:00 second\n');
    expect(readFileSync(join(dir, 'sent'), 'utf8')).toBe(`${join(dir, 'one')} --bucket a b\n`);
  });

  it('says what it could not do, and goes on', async () => {
    const { code, err } = await collect('part', '-e', 'server', '-c', join(dir, 'nosuch'), '-z');
    expect(code).toBe(1);
    expect(err).toMatch(/extra: .*nosuch/);
    expect(existsSync(join(dir, 'part.tar.gz'))).toBe(true);
  });
});
