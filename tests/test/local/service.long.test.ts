import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { until } from '@daos/gurt/testing';
import { LocalSystem } from '@daos/local-app';
import { signRequest, type Credentials } from '@daos/s3/testing';

import { WORKSPACE, runCommand } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

let cwd: string;
let child: ChildProcess | undefined;
let output = '';

beforeEach(() => chmodSync((cwd = mkdtempSync(join(tmpdir(), 'daos-service-'))), 0o755));
afterEach(async () => {
  if (child?.kill()) await once(child, 'exit');
  rmSync(cwd, { recursive: true, force: true });
});

const local = (args: string, env = {}) => runCommand('local', 'daos_local', args.split(' '), { cwd, env });
const shell = async (line: string) =>
  (await promisify(execFile)('sh', ['-ec', `[ ! -f .daos/env ] || . .daos/env; ${line}`], { cwd })).stdout;
const status = async () =>
  JSON.parse((await local('status --json')).stdout) as { addresses: Record<string, string>; processes: { name: string; pid: number }[] };
const kill = async (name: string) => process.kill((await status()).processes.find((each) => each.name === name)!.pid, 'SIGKILL');

async function start(args: string, env = {}) {
  const words = [join(WORKSPACE, 'apps/local/bin/daos_local.mjs'), ...`start ${args}`.trim().split(' ')];
  const started = (child = spawn(process.execPath, words, { cwd, env: { ...process.env, NODE_OPTIONS: '', ...env } }));
  output = '';
  for (const stream of [started.stdout, started.stderr]) stream.on('data', (chunk) => (output += chunk));
  await until(() => output.includes('Ctrl-C stops it') || started.exitCode !== null, 50);
  expect(output).toContain('DAOS system ready');
}

async function stop() {
  const [[code], result] = await Promise.all([once(child!, 'exit'), local('stop')]);
  expect([code, result.code]).toEqual([0, 0]);
}

async function request(key: Credentials, method: string, path: string, body?: string) {
  const [, url = ''] = /S3 is served at ([^\s;]+)/.exec(output)!;
  const { headers } = signRequest({ method, path, headers: { host: new URL(url).host } }, key);
  return (await fetch(url + path, { method, headers, body: body === undefined ? null : Buffer.from(body) })).status;
}

describe('daos_local', () => {
  it.each([
    ['start --bucket one', {}, /--bucket .* add --s3/],
    ['start --s3 70000', {}, /PORT or HOST:PORT/],
    ['start --s3 0', { DAOS_LOCAL_BUCKET: 'one,Two' }, /DAOS_LOCAL_BUCKET.*lowercase/],
    ['start --s3 0 --cors-origin example.com', {}, /not an origin/],
    ['start --s3 0 --tls-key k', {}, /both --tls-cert and --tls-key/],
    ['start --s3 0 --access-key app', { DAOS_LOCAL_SECRET_KEY: '' }, /needs a secret/],
    ['start --s3 0 --access-key app', { DAOS_LOCAL_SECRET_KEY: 'short' }, /8 to 128/],
    ['start', { DAOS_LOCAL_INSECURE: 'maybe' }, /expected true or false/],
    ['start --listen lo --insecure', {}, /needs certificates/],
    ['start --listen 0.0.0.0', {}, /127.0.0.1 \(lo\)/],
    ['unit --s3 0 --access-key app', { DAOS_LOCAL_SECRET_KEY: 'long enough' }, /--secret-key-file/],
    ['status', { DAOS_LOCAL_DIRECTORY: 'x' }, /DAOS_LOCAL_DIRECTORY has no effect[^]*no system in/],
    ['start --size 100', {}, /100 bytes.* unit/],
    ['start --multi-user', {}, /add --mount/],
    ['start --metrics 9001', {}, /add --s3/],
    ['start', { DAOS_LOCAL_INSECURE: 'off\r', DAOS_LOCAL_S3: '70000\r' }, /'70000' from env/],
    ['unit --connect file --s3 0', {}, /--s3 .* not an option of "connect"/],
    ['invite file --host store:1', {}, /without a port/],
    ['connect /dev/null', {}, /not an invitation/],
  ])('refuses %s with %j before it creates anything', async (args, env, message) => {
    expect(await local(args, env)).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
    expect(existsSync(join(cwd, '.daos'))).toBe(false);
  });

  it('repeats an interrupted format, but never formats storage that has gone missing', async () => {
    const [storage, away] = [join(cwd, '.daos/storage'), join(cwd, 'away')];
    const refused = async (args: string, message: RegExp) =>
      expect(await local(args)).toMatchObject({ code: 1, stderr: expect.stringMatching(message) });
    mkdirSync(join(storage, 'engine1/data/foreign'), { recursive: true });
    await refused('start --engines 2 --targets 1', /formatting the storage failed/);
    rmSync(join(storage, 'engine1/data/foreign'), { recursive: true });
    await start('--size 200MB');
    await stop();
    expect(readFileSync(join(cwd, '.daos/storage_state'), 'utf8')).toBe('in use\n');

    renameSync(storage, away);
    const asEarlierRelease = () => rmSync(join(cwd, '.daos/storage_state'));
    for (const prepare of [() => mkdirSync(storage), () => symlinkSync(join(cwd, 'nowhere'), storage), asEarlierRelease]) {
      prepare();
      await refused('start --degraded', /is missing from .*engine0, .*engine1; nothing was formatted/);
      await shell(`rm -df ${storage}`);
    }
    renameSync(away, storage);
    renameSync(join(storage, 'engine1'), away);
    await refused('start', /is missing from \S*engine1; .* --degraded/);
    renameSync(away, join(storage, 'engine1'));
    await start('');
    expect(output).not.toContain('formatting');
  });

  it('runs degraded without its mount, so that a lost engine can be refilled', async () => {
    const succeeds = (line: string) =>
      until(
        () =>
          shell(line).then(
            () => true,
            () => false,
          ),
        1000,
      );
    const dmg = 'dmg -o .daos/daos_control.yml';
    await start('--size 200MB --engines 3 --targets 1');
    await stop();
    const [, rank] = /^rank: (\d+)/m.exec(readFileSync(join(cwd, '.daos/storage/engine2/scm/superblock'), 'utf8'))!;
    rmSync(join(cwd, '.daos/storage/engine2'), { recursive: true });
    await start('--degraded');
    await shell(`${dmg} pool exclude --ranks=${rank} tank`);
    expect(await local('status')).toMatchObject({ code: 1, stdout: expect.stringContaining('unavailable containers: home') });
    await stop();

    await start('--degraded --size 200MB --mount files');
    expect(output).toContain('WARNING: running without dfuse');
    await shell(`${dmg} storage format --replace -l 127.0.0.1`);
    await succeeds(`${dmg} pool reintegrate --ranks=${rank} tank`);
    await succeeds('daos container set-prop tank home status:healthy');
    expect(await local('status')).toMatchObject({ code: 1, stdout: expect.stringMatching(/in the data tier\n[^]*dfuse: +down/) });
  }, 240_000);

  it('does not serve from a data directory that lacks data, and takes the right one back', async () => {
    await start('--size 200MB --targets 1');
    await shell('echo text > note; daos filesystem put note daos://tank/home/note');
    await stop();
    await shell('cd .daos/storage/engine0; mv data right; mkdir data; cp right/device data');
    expect(await local('start')).toMatchObject({ code: 1, stderr: expect.stringContaining('Put back the disk with the current data') });
    await shell('cd .daos/storage/engine0; rm -r data; mv right data');
    await start('');
    expect(await shell('daos filesystem cat daos://tank/home/note')).toBe('text\n');
  });

  it('prints a unit with its variables as options, and quotes them', async () => {
    const { stdout } = await local('unit --s3 :9000', {
      DAOS_LOCAL_DIR: 'a "b" 5%$x',
      DAOS_LOCAL_ALLOW_ANONYMOUS: 'yes',
      DAOS_LOCAL_INSECURE: 'false',
    });
    expect(stdout).toContain(` start "--dir=${cwd}/a \\"b\\" 5%%$$x" --s3=0.0.0.0:9000 --allow-anonymous\n`);
  });

  it('gives certificates to a directory without them, keeps the address of its console, and renews what has aged', async () => {
    const earlier = new LocalSystem({ dir: join(cwd, '.daos') });
    await earlier.start();
    const refusal = await local('stop');
    await earlier.stop();
    expect(refusal.stderr).toContain('another program started it');
    await start('');
    await expect(shell('dmg --insecure pool destroy tank --recursive')).rejects.toThrow('ERROR');
    expect(await shell('stat -c %a .daos/certs/admin.key .daos/run/local.sock .daos/env; cd /; dmg pool list')).toMatch(
      /^400\n600\n600\n[^]*tank/,
    );
    expect((await local('invite file')).stderr).toContain('--listen');
    const { addresses } = await status();
    await stop();
    expect([(await local('status')).code, (await local('stop')).code]).toEqual([3, 0]);

    await shell(
      "NODE_OPTIONS='--import=data:text/javascript,const{now}=Date;Date.now=()=>now()-1e11' daos_server cert renew --dir .daos/certs",
    );
    expect(Date.parse(new X509Certificate(readFileSync(join(cwd, '.daos/certs/server.crt'))).validTo)).toBeLessThan(Date.now());
    await start('');
    expect((await status()).addresses).toEqual(addresses);
    await stop();
    await start('--insecure');
    expect(await shell('dmg --insecure pool list')).toContain('tank');
  });

  it('reports its disk and its gateway to the console', async () => {
    await start('--s3 0');
    const { addresses, processes } = await status();
    expect(await (await fetch(addresses['files']!)).text()).toContain('<title>DAOS files</title>');
    const [url, token] = addresses['console']!.split('#token=');
    const report = async (): Promise<string> => (await fetch(`${url}api/host`, { headers: { authorization: `Bearer ${token}` } })).text();
    expect(JSON.parse(await report())).toMatchObject({
      disks: [{ path: join(cwd, '.daos/storage'), state: 'ok', usage: { totalBytes: expect.any(Number) } }],
      gateway: { url: addresses['s3'], webUrl: addresses['files'], isServing: true },
      problems: [],
    });
    process.kill(processes.find(({ name }) => name === 'daos_s3')!.pid, 'SIGSTOP');
    await until(async () => /"isServing":false.*gateway does not serve/.test(await report()), 200);
    await until(() => output.includes('restarted daos_s3'), 50);
  });

  it('serves chosen credentials, revokes the previous choice, and speaks TLS', async () => {
    const choices = [
      { id: 'app', secret: "it's a $secret" },
      { id: 'app', secret: 'second secret' },
      { id: 'next.app', secret: 'third secret' },
    ];
    await start('--s3 0');
    const [id = '', secret = ''] = (await shell('printf "%s %s" "$AWS_ACCESS_KEY_ID" "$AWS_SECRET_ACCESS_KEY"')).split(' ');
    expect(await request({ id, secret }, 'GET', '/home')).toBe(200);
    await shell('echo another-secret | daos s3 import-key tank created');
    await stop();
    for (const key of choices) {
      await start('--s3 0 --bucket one,two', { DAOS_LOCAL_ACCESS_KEY: key.id, DAOS_LOCAL_SECRET_KEY: key.secret });
      expect(await Promise.all(choices.map((each) => request(each, 'GET', '/two')))).toEqual(
        choices.map((each) => (each === key ? 200 : 403)),
      );
      expect(await request({ id, secret }, 'GET', '/home')).toBe(403);
      expect(output).toContain('full access: created;');
      expect(await shell('eval "$(daos_local env)"; printf %s "$AWS_SECRET_ACCESS_KEY"')).toBe(key.secret);
      await stop();
    }
    await shell('openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=DNS:localhost -keyout key -out cert');
    await start('--s3 0 --tls-cert cert --tls-key key');
    expect(
      await shell(
        'curl -fsS --noproxy "*" --cacert cert "$AWS_ENDPOINT_URL/minio/health/ready"; echo "$AWS_ACCESS_KEY_ID $AWS_ENDPOINT_URL"',
      ),
    ).toMatch(/^next.app https:\/\/localhost:/);
  });

  itWith('fusermount3')('restarts a gateway, a mount and an agent, also after failed attempts, and ends with its server', async () => {
    const key = { id: 'app', secret: 'the secret' };
    mkdirSync(join(cwd, 'files'));
    for (const name of ['secret', 'files/stray']) writeFileSync(join(cwd, name), `${key.secret}\n`);
    await start('--s3 0 --mount files --access-key app --secret-key-file secret');
    expect(output).toMatch(/the mount hides local files .*"stray"/);
    for (const name of ['daos_s3', 'dfuse', 'daos_agent']) {
      const config = join(cwd, '.daos/daos_agent.yml');
      renameSync(config, `${config}.away`);
      await kill(name);
      if (name === 'daos_agent') {
        await until(() => output.includes('trying again'), 50);
      }
      renameSync(`${config}.away`, config);
      await until(() => output.includes(`restarted ${name}`), 50);
      await until(async () => (await request(key, 'PUT', `/home/${name}`, name)) === 200, 100);
      expect(await readFile(join(cwd, 'files', name), 'utf8')).toBe(name);
    }
    await shell('fusermount3 -u files');
    await until(() => output.includes('dfuse was stopped'), 50);
    expect(await local('status')).toMatchObject({ code: 1, stdout: expect.stringMatching(/dfuse: +down/) });
    expect(await Promise.all([once(child!, 'close'), kill('daos_server')])).toEqual([[1, null], true]);
    expect(output).toContain('ERROR: daos_server exited with SIGKILL');
  });

  it('stores as much as --size says, and with single_file_system grows beyond the configured storage', async () => {
    const put = (name: string, size: string) => shell(`head -c ${size} /dev/urandom | daos filesystem put - daos://tank/home/${name}`);
    await start('--size 300MB');
    await put('first', '300MB');
    await expect(put('second', '100MB')).rejects.toThrow('no space left');
    await stop();
    await shell("sed -i 's/bdev_size: .*/bdev_size: 1/' .daos/daos_server.yml");
    await start('--size 100MB');
    expect(output).toContain('larger than --size');
    expect(await local('resize 2GB')).toMatchObject({ code: 0 });
    await put('second', '1GB');
    await shell('dmg pool resize --size 4GB tank; dmg pool create --size=50% other');
    expect((await local('resize 1GB')).stderr).toContain('cannot shrink');
    expect((await local('resize 900TB')).stderr).toMatch(/the disk has .* free/);
  }, 300_000);
});
