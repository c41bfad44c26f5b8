import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, readFile, readdir, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { basename, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import { promisify } from 'node:util';

import { buildText, currentBuild } from '@daos/common';
import { LocalGateway } from '@daos/local-app';
import { signRequest } from '@daos/s3/testing';

import { ARTIFACTS, InstalledRelease, TempSystem, WORKSPACE } from '../src/index.js';
import { itWith } from '../src/mounts.js';

const run = promisify(execFile);
const INSTALLED_BYTES_MAX = 40_000_000;

describe('a release, installed in a fresh root folder', () => {
  let release: InstalledRelease;
  let root: string;

  beforeAll(async () => {
    release = await InstalledRelease.make();
    ({ root } = release);
  });
  afterAll(() => release.remove());

  const installed: InstalledRelease['run'] = (...args) => release.run(...args);

  it('takes at most 40 MB', async () => {
    const { stdout } = await run('du', ['-sb', root]);
    expect(Number.parseInt(stdout, 10)).toBeLessThan(INSTALLED_BYTES_MAX);
  });

  it('has programs that start and tell what they do', async () => {
    const programs = await readdir(join(root, 'usr/bin'));
    const names = [
      'cart_ctl',
      'daos',
      'daos_agent',
      'daos_csi',
      'daos_engine',
      'daos_local',
      'daos_metrics',
      'daos_s3',
      'daos_server',
      'daos_server_helper',
      'ddb',
      'dfuse',
      'dmg',
      'mount.daos',
      'self_test',
    ];
    expect(programs.sort()).toEqual(names);
    const { package_version: version, commit } = currentBuild();
    expect(version).toBe(ARTIFACTS.version);
    for (const name of names) {
      expect(await installed(name, ['--help'])).toMatch(/^Usage: /i);
      expect(await installed(name, ['--version'])).toMatch(new RegExp(` version 2.9.100.* \\(package ${version}, commit ${commit}\\)\n$`));
    }
    expect(JSON.parse(await installed('dmg', ['version', '--json'])).response).toMatchObject({
      version: '2.9.100',
      package_version: version,
      commit,
    });
    await expect(installed('dmg', ['version'], { DAOS_NODE: '/nowhere/node' })).rejects.toThrow(/there is no Node.js \(\/nowhere\/node\)/);
  });

  it('prefers the Node.js that came along to that of the machine', async () => {
    const own = join(root, 'usr/lib/daos/node/bin');
    await mkdir(own, { recursive: true });
    await writeFile(join(own, 'node'), '#!/bin/sh\necho "its own runs $1"\n', { mode: 0o755 });
    expect(await installed('dmg', ['version'], { DAOS_NODE: '' })).toMatch(/^its own runs .*\/lib\/daos\/dmg\//);
    await rm(own, { recursive: true });
  });

  it('has the licence notices of the code in each bundle, that of the console included', async () => {
    const notices = await readFile(join(root, 'usr/lib/daos/dmg/THIRD_PARTY_NOTICES'), 'utf8');
    for (const name of ['yaml', 'zod', 'react-dom', 'uplot', 'node-addon-api']) {
      const licence = (await readdir(join(WORKSPACE, 'node_modules', name))).find((file) => file.startsWith('LICENSE'))!;
      expect(notices).toContain((await readFile(join(WORKSPACE, 'node_modules', name, licence), 'utf8')).trim());
    }
    expect(await readFile(join(root, 'usr/lib/daos/node_modules/THIRD_PARTY_NOTICES'), 'utf8')).toContain('OpenLDAP Public License');
  });

  it('has the C libraries where the loader of a host without dpkg looks', async () => {
    expect(await readdir(join(root, 'usr/lib64'))).toEqual(expect.arrayContaining(['libdaos.so.2', 'libdfs.so']));
  });

  itWith('dpkg-deb', 'objdump')('comes as Debian packages with copyright, changelog, stripped binaries and their glibc', async () => {
    const debs = ARTIFACTS.debs().filter((deb) => !/daos-(devel|node)_/.test(basename(deb)));
    expect(debs).toHaveLength(6);
    for (const deb of debs) {
      const [name = ''] = basename(deb).split('_');
      const unpacked = join(release.directory, name);
      await run('dpkg-deb', ['-x', deb, unpacked]);
      expect(await readdir(join(unpacked, 'usr/share/doc', name))).toEqual(['changelog.gz', 'copyright']);
      const binaries = ['-type', 'f', '(', '-name', '*.node', '-o', '-name', '*.so*', ')'];
      const { stdout: headers } = await run('find', [
        unpacked,
        ...binaries,
        '-exec',
        'objdump',
        '-pf',
        '{}',
        '+',
        '-exec',
        'objdump',
        '-t',
        '{}',
        '+',
      ]);
      expect(headers).not.toMatch(/^SYMBOL TABLE:\n(?!no symbols)/m);
      const needed = Math.max(...[...headers.matchAll(/ GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor)));
      const { stdout: depends } = await run('dpkg-deb', ['-f', deb, 'Depends']);
      const uuid = /NEEDED +libuuid\.so\.1/.test(headers) ? ', libuuid1' : '';
      expect(depends).toMatch(new RegExp(`^libc6 \\(>= 2\\.${needed}\\), libstdc\\+\\+6 \\(>= \\d+\\)${uuid}(, daos-.*)?$`, 'm'));
    }
  });

  it('runs a system with production defaults and with certificates that it has generated', async () => {
    delete process.env['D_BUSY_POLL'];
    delete process.env['DAOS_SCHED_UNIT_RUNTIME_MAX'];
    process.env['NODE_OPTIONS'] = '';
    const certificates = join(release.directory, 'certificates');
    await installed('daos_server', ['cert', 'generate', '--dir', certificates]);
    const temp = await TempSystem.start({ certificates, programsDir: release.programsDir, productionDefaults: true });
    try {
      const [engine] = temp.system.enginePids();
      expect(await readFile(`/proc/${engine}/environ`, 'latin1')).not.toMatch(/D_BUSY_POLL|DAOS_SCHED_UNIT_RUNTIME_MAX|CRT_EVENT_DELAY/);
      const { agentDir, controlConfig } = temp.system;
      expect(await installed('dmg', ['-o', controlConfig, 'system', 'query'])).toMatch(/Joined/);
      const env = { DAOS_AGENT_DRPC_DIR: agentDir };
      await installed('daos', ['filesystem', 'put', join(WORKSPACE, 'LICENSE'), 'daos://tank/home/licence'], env);
      expect(await installed('daos', ['filesystem', 'cat', 'daos://tank/home/licence'], env)).toMatch(/BSD/);
      await checkConsole(controlConfig, certificates);
      await checkGateway(temp);
    } finally {
      await temp.remove();
    }
  });

  it('has the alert rules and the dashboard', async () => {
    expect(await readdir(join(root, 'usr/share/daos/monitoring'))).toEqual(['daos_alerts.yml', 'daos_dashboard.json']);
  });

  async function checkGateway({ system }: TempSystem): Promise<void> {
    const gateway = await LocalGateway.start(system, 0);
    const { headers } = signRequest({ method: 'GET', path: '/home/licence', headers: { host: new URL(gateway.url).host } }, gateway.key);
    expect(await (await fetch(`${gateway.url}/home/licence`, { headers })).text()).toMatch(/BSD/);
    expect(await gateway.stop()).toBe(true);
  }

  /** The installed `dmg console` serves its page and reports over TLS, under the name in its certificate. */
  async function checkConsole(controlConfig: string, certificates: string): Promise<void> {
    const [tokenFile, token] = [join(release.directory, 'token'), 'a-token-of-21-letters'];
    await writeFile(tokenFile, token);
    const own = (type: string): string => join(release.directory, `console.${type}`);
    const present = (role: string) => Promise.all(['crt', 'key'].map((type) => copyFile(join(certificates, `${role}.${type}`), own(type))));
    await present('server');
    const tls = ['--tls-cert', own('crt'), '--tls-key', own('key')];
    const args = ['-o', controlConfig, 'console', '--listen', '127.0.0.1:0', '--token-file', tokenFile, ...tls];
    const child = spawn(join(release.programsDir, 'dmg'), args, {
      env: { DAOS_NODE: process.execPath },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const exited = once(child, 'exit');
    try {
      const line = String((await once(child.stdout, 'data'))[0]);
      expect(line).not.toContain(token);
      const options = {
        ca: await readFile(join(certificates, 'daosCA.crt')),
        headers: { host: 'server', authorization: `Bearer ${token}` },
      };
      const read = async (path: string): Promise<string> =>
        text((await once(get(`${/https:\S+/.exec(line)?.[0]}${path}`, options), 'response'))[0] as IncomingMessage);
      expect(await read('')).toContain('<title>DAOS console</title>');
      expect(JSON.parse(await read('api/health'))).toMatchObject({ status: 'healthy', pools: [{ name: 'tank' }] });
      const activity = JSON.parse(await read('api/activity')) as object;
      expect(activity).toMatchObject({
        failures: [],
        versions: `DAOS 2.9.100 · ${buildText()}`,
        events: expect.arrayContaining([expect.objectContaining({ name: 'engine_format_required' })]),
      });
      await present('admin');
      const socket = connect({ host: '127.0.0.1', port: Number(/127\.0\.0\.1:(\d+)/.exec(line)?.[1]), rejectUnauthorized: false });
      await once(socket, 'secureConnect');
      expect(socket.getPeerCertificate().subject.CN).toBe('admin');
      socket.destroy();
    } finally {
      child.kill('SIGTERM');
    }
    expect(await exited).toEqual([0, null]);
  }
});
