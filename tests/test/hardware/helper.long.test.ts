import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chownSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { ObjectType } from '@daos/common';
import { findFreePorts } from '@daos/gurt';
import { HAS_LOOP_DEVICES, LoopDevice, until } from '@daos/gurt/testing';

import { WORKSPACE, asUser, runCommand } from '../../src/commands.js';

const NOBODY = 65_534;
const VALUE = Buffer.alloc(300_001, 'stored');

(HAS_LOOP_DEVICES ? describe : describe.skip)('metadata on a block device, for a server without privileges', () => {
  let dir: string;
  let port: number;
  const loops: LoopDevice[] = [];
  const running = new Map<string, ChildProcess>();
  const output = new Map<string, string>();
  const at = (name: string) => join(dir, name);
  const isMounted = () => readFileSync('/proc/self/mounts', 'utf8').includes(` ${at('mount')} `);
  const contentOf = (name: string) => String(execFileSync('sh', ['-c', 'head -c 16M "$0" | sha256sum', at(name)]));

  async function start(app: string, bin: string, args: string[], readyLine: RegExp, uid?: number): Promise<void> {
    const [command = '', ...rest] = [
      ...(uid ? asUser(uid) : []),
      process.execPath,
      join(WORKSPACE, 'apps', app, 'bin', `${bin}.mjs`),
      ...args,
    ];
    const child = spawn(command, rest, { env: { ...process.env, NODE_OPTIONS: '', DAOS_HELPER_SOCKET: at('helper/sock') } });
    running.set(bin, child);
    output.set(bin, '');
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => output.set(bin, `${output.get(bin)}${text}`));
    await until(() => readyLine.test(output.get(bin) ?? '') || child.exitCode !== null, 100);
    expect(output.get(bin)).toMatch(readyLine);
  }
  const startHelper = () => start('server', 'daos_server_helper', ['-o', at('server.yml'), '--user', 'nobody'], /serving user/);
  const startServer = (line: RegExp) => start('server', 'daos_server', ['start', '-o', at('server.yml')], line, NOBODY);

  async function stop(bin: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = running.get(bin);
    running.delete(bin);
    if (child?.exitCode === null && child.kill(signal)) await once(child, 'close');
  }

  async function dmg(command: string): Promise<string> {
    const { code, stdout, stderr } = await runCommand('dmg', 'dmg', ['-o', at('control.yml'), ...command.split(' ')]);
    if (code !== 0) throw new Error(`${stderr}${stdout}`);
    return stdout;
  }

  /** Returns the value that the pool has; the first call stores it. */
  async function storedValue(isFirst = false): Promise<Buffer> {
    await start('agent', 'daos_agent', ['-o', at('agent.yml')], /listening/i);
    const daos = await daosInit({ agentDir: at('agent') });
    const pool = await daos.poolConnect('tank');
    if (isFirst) await pool.contCreate({ label: 'values' });
    const container = await pool.contOpen('values', { mode: 'rw' });
    const store = container.kvOpen(container.generateOid({ hi: 0n, lo: 1n }, ObjectType.KV_HASHED));
    if (isFirst) await store.put('key', VALUE);
    const value = await store.get('key');
    await daos.close();
    await stop('daos_agent');
    return Buffer.from(value ?? []);
  }

  /** A blank device with a node of its own, because the owner of /dev/loopN would outlast the test. */
  function plug(name: string): void {
    const loop = new LoopDevice(at(`${loops.length}.image`), 2 ** 31);
    loops.push(loop);
    execFileSync('cp', ['-a', '--remove-destination', loop.path, at(name)]);
  }

  /** What a reboot does: the mount is gone, and the devices are root's again. */
  async function reboot(): Promise<void> {
    await stop('daos_server');
    await stop('daos_server_helper');
    execFileSync('umount', [at('mount')]);
    chownSync(at('data'), 0, 0);
  }

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'daos-helper-'));
    execFileSync('chmod', ['755', dir]);
    port = await findFreePorts(5);
    for (const name of ['meta', 'data']) plug(name);
    for (const name of ['run', 'agent']) mkdirSync(at(name));
    chownSync(at('run'), NOBODY, NOBODY);
    const storage = [
      { class: 'ram', scm_mount: at('mount') },
      { class: 'kdev', bdev_list: [at('meta')], bdev_roles: ['wal', 'meta'] },
      { class: 'kdev', bdev_list: [at('data')], bdev_roles: ['data'] },
    ];
    const common = { port, transport_config: { allow_insecure: true } };
    const files = {
      server: {
        mgmt_svc_replicas: ['127.0.0.1'],
        provider: 'ofi+tcp',
        socket_dir: at('run'),
        helper_log_file: at('run/helper.log'),
        control_metadata: { path: at('unused') },
        engines: [{ targets: 1, fabric_iface: 'lo', fabric_iface_port: port + 1, storage }],
      },
      control: { hostlist: ['127.0.0.1'] },
      agent: { access_points: ['127.0.0.1'], runtime_dir: at('agent') },
    };
    for (const [name, fields] of Object.entries(files))
      writeFileSync(at(`${name}.yml`), JSON.stringify({ ...common, ...fields }), { mode: 0o644 });
  });

  afterAll(async () => {
    for (const bin of [...running.keys()].reverse()) await stop(bin);
    if (isMounted()) execFileSync('umount', ['-l', at('mount')]);
    for (const loop of loops) loop.detach();
    rmSync(dir, { recursive: true });
  });

  it('never formats or hands over a foreign file system, even one of the C DAOS', async () => {
    for (const name of ['meta', 'data']) execFileSync('mkfs.ext4', ['-q', '-L', 'daos', at(name)]);
    const before = ['meta', 'data'].map(contentOf);
    await startHelper();
    await startServer(/holds a file system \(ext4\)/);
    await expect(dmg('storage format --force')).rejects.toThrow(`wipefs --all ${at('meta')}`);
    expect(['meta', 'data'].map(contentOf)).toEqual(before);
    execFileSync('wipefs', ['--all', at('meta')]);
    const blank = contentOf('meta');
    await expect(dmg('storage format --force')).rejects.toThrow(`wipefs --all ${at('data')}`);
    expect(['meta', 'data'].map(contentOf)).toEqual([blank, before[1]]);
    expect([statSync(at('data')).uid, isMounted()]).toEqual([0, false]);
    execFileSync('wipefs', ['--all', at('data')]);
  });

  it('does not hide files under its mount', async () => {
    mkdirSync(at('mount'));
    writeFileSync(at('mount/notes'), '');
    await expect(dmg('storage format')).rejects.toThrow('would hide the files there');
    rmSync(at('mount/notes'));
  });

  it('formats and mounts for a server without privileges, which stores data', async () => {
    await dmg('storage format');
    await until(() => /engines of this server have joined/.test(output.get('daos_server') ?? ''), 100);
    await dmg('pool create tank --meta-size 256MB --data-size 1GB');
    expect((await storedValue(true)).equals(VALUE)).toBe(true);
    expect(['meta', 'data', 'mount'].map((name) => statSync(at(name)).uid)).toEqual([0, NOBODY, NOBODY]);
    expect(readFileSync('/proc/self/mounts', 'utf8')).toContain(`${at('mount')} ext4 rw,nosuid,nodev`);
    expect(readFileSync(at('run/helper.log'), 'utf8')).toContain(`of user ${NOBODY}: {"op":"format","mount":"${at('mount')}"}: done`);
    expect(existsSync(at('unused'))).toBe(false);
  });

  it('keeps everything across a reboot', async () => {
    await reboot();
    await startHelper();
    await startServer(/engines of this server have joined/);
    expect((await storedValue()).equals(VALUE)).toBe(true);
  });

  it('does not take storage for new that it could not mount, and starts on it when it can', async () => {
    await reboot();
    await startServer(/needs daos_server_helper/);
    expect(output.get('daos_server')).not.toContain('format required');
    await expect(dmg('storage format')).rejects.toThrow('systemctl start daos_server_helper');
    await startHelper();
    await expect(dmg('storage format')).rejects.toThrow(/already.formatted|running (.* )?system/);
    await until(() => /engines of this server have joined/.test(output.get('daos_server') ?? ''), 100);
    expect((await storedValue()).equals(VALUE)).toBe(true);
  });

  it('refuses to format a blank metadata device beside data, unless it is forced', async () => {
    await reboot();
    plug('meta');
    await startHelper();
    await startServer(/format required/);
    await expect(dmg('storage format')).rejects.toThrow("holds an engine's data tier");
    await dmg('storage format --force');
    await until(() => /engines of this server have joined/.test(output.get('daos_server') ?? ''), 100);
    expect(await dmg('pool list')).toMatch(/no pools/i);
  });
});
