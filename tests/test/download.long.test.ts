import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { until } from '@daos/gurt/testing';
import { signRequest } from '@daos/s3/testing';

import { ARTIFACTS, InstalledRelease, WORKSPACE, outsideNx, printedBlocks, printedCommands } from '../src/index.js';
import { itWith } from '../src/mounts.js';

const run = promisify(execFile);
const NOBODY = 65534;

interface Running {
  readonly child: ChildProcess;
  /** What it printed until it was ready. */
  readonly output: string;
}

async function startSystem([program = '', ...args]: readonly string[], cwd: string, env: NodeJS.ProcessEnv): Promise<Running> {
  const child = spawn(program, args, { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  await until(() => output.includes('Ctrl-C stops it') || child.exitCode !== null, 100);
  if (child.exitCode !== null) throw new Error(output);
  return { child, output };
}

function familyOf(pid: number): number[] {
  const lists = readdirSync(`/proc/${pid}/task`).map((thread) => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8'));
  return [pid, ...(lists.join(' ').match(/\d+/g) ?? []).flatMap((child) => familyOf(Number(child)))];
}

async function killAll({ child }: Running): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const closed = once(child, 'close');
  for (const pid of familyOf(child.pid!)) process.kill(pid, 'SIGKILL');
  await closed;
}

describe('the npm package daos-local, for an ordinary user in an empty directory', () => {
  const it = process.getuid?.() === 0 ? itWith('fusermount3', 'nsenter', 'setpriv', 'unshare') : itWith('root');
  const home = mkdtempSync(join(tmpdir(), 'daos download '));
  const cwd = join(home, 'My Files');
  const env = {
    ...outsideNx(),
    HOME: home,
    npm_config_cache: join(home, 'npm'),
    npm_config_userconfig: join(home, 'npmrc'),
    npm_config_update_notifier: 'false',
  };
  let host: ChildProcess | undefined;
  let running: Running | undefined;
  /** The user can read everything, because Node.js may be installed in a private directory. */
  const asUser = (...command: string[]): string[] => [
    ...['nsenter', `--target=${host!.pid}`, '--mount', 'env', `--chdir=${cwd}`],
    ...['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'],
    ...['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search', ...command],
  ];
  const shell = async (line: string): Promise<string> => (await run('env', asUser('sh', '-ec', line), { env })).stdout;

  afterAll(async () => {
    if (running) await killAll(running);
    host?.kill();
    rmSync(home, { recursive: true, force: true });
  });

  it('mounts and serves S3, and returns a directory unchanged after SIGKILL of every process', async () => {
    for (const directory of [cwd, join(home, 'dev')]) mkdirSync(directory);
    cpSync(ARTIFACTS.localPackage, join(home, 'daos-local.tgz'));
    cpSync(join(WORKSPACE, 'docs'), join(home, 'docs'), { recursive: true });
    await run('chown', ['-R', `${NOBODY}:${NOBODY}`, home]);
    chmodSync(home, 0o755);
    // A mount namespace of its own, in which /dev/fuse has the mode that distributions give it.
    const prepare = 'mount -t tmpfs tmpfs dev && mknod -m 666 dev/fuse c 10 229 && mount --bind dev/fuse /dev/fuse && echo && exec cat';
    host = spawn('unshare', ['--mount', 'sh', '-c', prepare], { cwd: home });
    await once(host.stdout!, 'data');

    const options = ['--dir', 'the system', '--mount', 'the mount', '--s3', '0'];
    const command = asUser('npx', '--yes', '--package', '../daos-local.tgz', 'daos_local', 'start', ...options);
    running = await startSystem(command, cwd, env);
    await shell("mountpoint 'the mount' && cp -a ../docs 'the mount'");
    await killAll(running);
    running = await startSystem(command, cwd, env);
    expect(await shell("diff -r ../docs 'the mount/docs' && ls 'the mount/docs'")).toContain('concepts\n');

    const printed = running.output.split('from this directory:\n')[1]!.split('\n').slice(0, 3);
    expect(await shell(printed.join('\n'))).toMatch(/Pool [\s\S]*Container UUID/);
    const [, url, token] = /^Web console: (\S+)#token=(\S+)$/m.exec(running.output)!;
    expect(await (await fetch(url!)).text()).toContain('<title>DAOS console</title>');
    const health = await fetch(`${url}api/health`, { headers: { authorization: `Bearer ${token}` } });
    expect(await health.json()).toMatchObject({ status: 'healthy' });
    const page = /^Files in a browser: (\S+)/m.exec(running.output)![1]!;
    const [, script = ''] = /<script .*src="(.*?)"/.exec(await (await fetch(page)).text()) ?? [];
    expect(await (await fetch(new URL(script, page))).text()).toContain('daos-snapshot');
    const [endpoint = '', id = '', secret = ''] = readFileSync(join(cwd, 'the system/s3.env'), 'utf8').match(/(?<==).*/g)!;
    const path = '/home/docs/README.md';
    const { headers } = signRequest({ method: 'GET', path, headers: { host: new URL(endpoint).host } }, { id, secret });
    expect(await (await fetch(endpoint + path, { headers })).text()).toBe(readFileSync(join(WORKSPACE, 'docs/README.md'), 'utf8'));
  }, 600_000);

  it('runs the quickstart as it is printed', async () => {
    const page = 'docs/getting-started/quickstart.md';
    await killAll(running!);
    running = await startSystem(asUser('npx', '--yes', '--package', '../daos-local.tgz', 'daos_local', 'start'), cwd, env);
    const lines = await printedCommands(page);
    const forOneEngine = lines.slice(
      1,
      lines.findIndex((line) => line.startsWith('daos_local start')),
    );
    expect(await shell(forOneEngine.join('\n').replaceAll('/tmp/', './'))).toContain('today');
    const outputs = [];
    for (const program of await printedBlocks(page, 'js')) {
      writeFileSync(join(cwd, 'example.mjs'), program);
      outputs.push(await shell('node example.mjs'));
    }
    expect(outputs).toEqual(['hello\n', 'north gate\n', 'moving\n7900 + 2100 = 10000\n']);
  }, 600_000);
});

describe('the archive with Node.js', () => {
  let release: InstalledRelease;
  let running: Running | undefined;

  afterAll(async () => {
    if (running) await killAll(running);
    await release.remove();
  });

  it('runs a system with nothing on the path, and starts again by the remedy for a damaged configuration', async () => {
    release = await InstalledRelease.make(ARTIFACTS.archiveWithNode);
    const { directory } = release;
    symlinkSync(release.programsDir, join(directory, 'My Programs'));
    const env = { PATH: '/nonexistent' };
    const program = (name: string): string => join(directory, 'My Programs', name);
    const daos = async (...args: string[]) => (await run(program('daos'), ['filesystem', ...args], { cwd: directory, env })).stdout;
    const start = (...options: string[]) => startSystem([program('daos_local'), 'start', ...options], directory, env);
    running = await start('--engines=2', '--targets=1');
    await daos('put', join(WORKSPACE, 'LICENSE'), 'daos://tank/home/licence');
    await killAll(running);

    const config = join(directory, '.daos/daos_server.yml');
    const whole = readFileSync(config, 'utf8');
    for (const damaged of ['', '\0'.repeat(whole.length), whole.slice(0, whole.indexOf('fabric_iface_port'))]) {
      writeFileSync(config, damaged);
      await expect(start()).rejects.toThrow(/^ERROR: \S+daos_server.yml .*Remove \S+daos_server\*\.yml, and start again with/);
    }
    rmSync(config);
    await expect(start()).rejects.toThrow(/does not list all 2 engines/);
    expect(existsSync(config)).toBe(false);
    running = await start('--engines=2', '--targets=1');
    expect(await daos('cat', 'daos://tank/home/licence')).toBe(readFileSync(join(WORKSPACE, 'LICENSE'), 'utf8'));
  }, 600_000);

  it("has Node.js 24, with a code cache for the bridge, the licences of its libraries, and OpenSSL's files below its own prefix", () => {
    const prefix = join(release.programsDir, '../lib/daos/node');
    expect(execFileSync(join(prefix, 'bin/node'), ['--version'], { encoding: 'utf8' })).toMatch(/^v24\./);
    const bridge = readFileSync(join(prefix, '../bridge/index.cjs'));
    expect(readdirSync(join(prefix, 'bin'))).toEqual([`bridge-${hash('sha1', bridge)}.cache`, 'node']);
    expect(execFileSync('find', [prefix, '-type', 'f', '-perm', '/022'], { encoding: 'utf8' })).toBe('');
    if (process.arch !== 'x64') return;
    expect(readFileSync(join(prefix, 'lib/libcrypto.so.3')).includes('OPENSSLDIR: "/usr/lib/daos/node/ssl"\0')).toBe(true);
    expect(readFileSync(join(prefix, 'THIRD_PARTY_NOTICES'), 'utf8')).toMatch(/GNU GENERAL PUBLIC LICENSE.*^openssl .*Apache License/ms);
  });
});
