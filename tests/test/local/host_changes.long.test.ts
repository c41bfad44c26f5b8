import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { WORKSPACE, machinesMissing } from '../../src/index.js';

const TIMEOUT_MS = 600_000;
const START = 'DAOS_LOCAL_SECRET_KEY=app-secret daos_local start --size 300MB --targets 1 --s3 9000 --access-key app';
/** Frozen: a handover that was interrupted before its first change. */
const OWNER_RECORD =
  '{"version":1,"owner":{"user":"eve","group":"eve","uid":4105,"gid":4105},"handovers":[{"from":{"user":"ann","group":"ann","uid":4102,"gid":4102},"to":{"user":"eve","group":"eve","uid":4105,"gid":4105},"hasNames":false}]}';
const missing = machinesMissing();

interface Job {
  readonly child: ChildProcess;
  output: string;
}

let cwd: string;
/** The first one holds the network and mount namespaces of all commands. */
let jobs: Job[];

const options = () => ({ cwd, env: { PATH: `${WORKSPACE}/node_modules/.bin:${process.env['PATH']}`, HOME: '/', D_BUSY_POLL: '0' } });
const inside = (line: string) => ['-t', `${jobs[0]!.child.pid}`, '-n', '-m', '-w', 'sh', '-ec', line];
const as = (uid: number, gid = uid) => `setpriv --reuid ${uid} --regid ${gid} --clear-groups env`;
/** The output, and the exit status of a failure. */
const run = (line: string) =>
  new Promise<string>((resolve) =>
    execFile('nsenter', inside(line), options(), (error, out, err) => resolve(out + err + (error ? `[exit ${error.code}]` : ''))),
  );
const ok = async (line: string) => expect(await run(line)).not.toContain('[exit');
const curl = (path: string, more = '') => run(`curl -s -m 60 -w ' %{http_code}' ${more} 'http://127.0.0.1:9000/${path}'`);
const s3 = (path: string, more = '', user = 'app') =>
  curl(path, `--aws-sigv4 aws:amz:us-east-1:s3 -u ${user}:${user}-secret -H x-amz-content-sha256:UNSIGNED-PAYLOAD ${more}`);
const put = (path: string, more = '', user = 'app') => s3(path, `-X PUT -d text ${more}`, user);
const start = (line: string, text = 'Ctrl-C stops it') => prints(launch('nsenter', inside(`exec env ${line}`)), text);

function launch(command: string, args: string[]): Job {
  const job = { child: spawn(command, args, options()), output: '' };
  for (const stream of [job.child.stdout, job.child.stderr]) stream.on('data', (chunk) => (job.output += chunk));
  jobs.push(job);
  return job;
}

async function prints(job: Job, text: string): Promise<Job> {
  await until(() => job.output.includes(text) || job.child.exitCode !== null, 100);
  expect(job.output).toContain(text);
  return job;
}

async function stop({ child }: Job): Promise<void> {
  if (child.kill()) await once(child, 'exit');
}

(missing === undefined ? describe : describe.skip)(`daos_local on a host that changes${missing ? ` (${missing})` : ''}`, () => {
  beforeEach(async () => {
    chmodSync((cwd = mkdtempSync(join(tmpdir(), 'daos-changes-'))), 0o755);
    jobs = [];
    await prints(launch('unshare', ['-n', '-m', 'sh', '-ec', 'ip link set lo up; echo up; exec cat']), 'up');
    await ok('for name in passwd group hosts; do cp /etc/$name .; mount --bind $name /etc/$name; done; mkdir .daos');
  });
  afterEach(async () => {
    for (const job of jobs.reverse()) await stop(job);
    rmSync(cwd, { recursive: true, force: true });
  });

  it(
    'follows its owner to another ID and another name, and gives nobody else more access',
    async () => {
      const line = `${START} --allow-anonymous --bucket web`;
      const startAs = async (uid: number) => {
        await ok(`chown -R ${uid}:${uid} .daos`);
        return start(`${as(uid)} ${line}`);
      };
      const annHas = (id: number) =>
        ok(`printf 'root:x:0:0::/:\\nann:x:${id}:${id}::/:\\n' > passwd; printf 'root:x:0:\\nann:x:${id}:\\n' > group`);
      const statement = (Effect: string, AWS: string, Action: string, prefix: string) => ({
        Effect,
        Principal: { AWS },
        Action,
        Resource: `arn:aws:s3:::web/${prefix}/*`,
      });
      const Statement = [statement('Allow', '*', 's3:GetObject', 'open'), statement('Deny', 'ann', 's3:PutObject', 'frozen')];
      writeFileSync(join(cwd, 'policy'), JSON.stringify({ Statement }));
      const access = async () =>
        [
          ...(await Promise.all([
            put('web/open/new'),
            put('bobs/a', '', 'bob'),
            curl('web/open/a'),
            curl('web/shown'),
            s3('web/hidden', '', 'reader'),
          ])),
          ...(await Promise.all([put('web/frozen/a'), put('web/a', '', 'reader'), curl('web/hidden'), s3('web/hidden', '', 'bob')])),
        ]
          .map((reply) => reply.slice(-3))
          .join();
      const expected = '200,200,200,200,200,403,403,403,403';

      await annHas(4101);
      let system = await startAs(4101);
      // Root administers the system of another account.
      await ok(`echo bob-secret | daos s3 import-key tank bob --user bob --uid 4200; dmg pool update-acl tank -e A::bob@:rc
        echo reader-secret | daos s3 import-key tank reader --user ann --read-only`);
      await Promise.all([put('web/open/a'), put('web/hidden'), put('web/shown', '-H x-amz-acl:public-read'), s3('bobs', '-X PUT', 'bob')]);
      await s3('web?policy=', '-X PUT -d @policy');
      expect(await access()).toBe(expected);
      const object = async () => (await s3('web/hidden', '-I')).match(/^(etag|last-modified).*/gim);
      const before = await object();
      // As in a system of an earlier release.
      await ok('dmg system del-attr daos_local.owner');
      await stop(system);
      expect(await run(line)).toMatch(/belongs to the user with ID 4101.*chown/);

      await annHas(4102);
      system = await startAs(4102);
      expect(await access()).toBe(expected);
      const script = `import { ControlClient, loadControlConfig, systemSetAttr } from '${WORKSPACE}/packages/control/dist/src/index.js';
        const client = new ControlClient(await loadControlConfig('.daos/daos_control.yml'));
        await systemSetAttr(client, { 'daos_local.owner': '${OWNER_RECORD}' }); client.close();`;
      writeFileSync(join(cwd, 'record.mjs'), script);
      await ok('node record.mjs');
      await stop(system);
      await expect(startAs(4200)).rejects.toThrow('access key bob of user bob');

      system = await startAs(4103);
      expect(system.output).not.toContain('WARNING');
      expect(await access()).toBe(expected);
      expect(await object()).toEqual(before);
      for (const other of [as(4102), as(4104, 4103)]) expect(await run(`${other} daos container list tank`)).toContain('NO_PERM');
      expect(await run('dmg system get-attr')).toContain('"handovers":[]');
      expect(await run(`${as(4102)} dmg pool list`)).toContain('as the owner of');
    },
    TIMEOUT_MS,
  );

  it(
    'serves without a link, and is found by its name at a new address',
    async () => {
      const other = await start('unshare -n sh -c "ip link set lo up; echo up; exec cat"', 'up');
      const remote = `nsenter -t ${other.child.pid} -n`;
      const moveTo = (address: string) =>
        ok(`ip addr flush eth0; ip addr add ${address}/24 dev eth0; ip link set eth0 up; echo ${address} store > hosts`);
      await ok(`ip link add eth0 type veth peer name eth1 netns ${other.child.pid}
        ${remote} ip addr add 192.0.2.9/24 dev eth1; ${remote} ip link set eth1 up`);
      const system = await start(`${START} --listen eth0`);
      expect(await put('home/first')).toBe(' 200');
      expect(await run('daos_local status')).toMatch(/network: +down: eth0[^]*exit 1/);
      await ok('daos_local invite ticket --host store');
      expect(await run('daos_local unit --connect ticket --mount files')).toContain(` connect ${cwd}/ticket --dir=`);
      const client = await start(`${remote} daos_local connect ticket --dir client --mount files`, 'waiting for the system');
      await moveTo('192.0.2.1');
      await prints(client, 'Ctrl-C stops it');
      await ok('grep text files/first; daos_local status; daos_local status --dir client');

      await ok('ip addr flush eth0');
      expect(await put('home/second')).toBe(' 200');
      expect(await run('daos_local status --dir client')).toMatch(/dfuse: .*not serving[^]*exit 1/);
      await moveTo('192.0.2.2');
      await until(async () => (await run('cat files/second')) === 'text', 1000);
      expect(system.output + client.output).not.toMatch(/hung|restarted/);
    },
    TIMEOUT_MS,
  );

  it(
    'replaces what hangs without losing buffered writes, and names a full disk',
    async () => {
      await ok('mount -t tmpfs -o size=5g,mode=755 disk .daos');
      const system = await start(`DAOS_LOCAL_METRICS='9001\r' ${START} --access-log requests --mount files --async --multi-user`);
      await put('home/first');
      await ok(`${as(4101)} cat files/first; curl -fs http://127.0.0.1:9001/metrics`);
      const status = await run('daos_local status');
      expect(status).toMatch(/^disk: .*storage: ok, .* free\n.*tolerated: 0/m);
      await ok('grep first requests');
      const pids = ['daos_s3', 'dfuse'].map((name) => new RegExp(`${name}: +pid (\\d+)`).exec(status)![1]);
      await ok(`printf buffered > files/second; kill -STOP ${pids.join(' ')}`);
      const stopped = await run('daos_local status');
      // On a slow host, the supervisor comes first.
      for (const name of ['daos_s3', 'dfuse']) expect(stopped + system.output).toMatch(RegExp(`${name}(: .*not serving| is hung)`));
      for (const name of ['daos_s3', 'dfuse']) await prints(system, `restarted ${name}`);
      expect(await s3('home/second')).toBe('buffered 200');
      await ok('daos_local status');

      await ok('head -c 40M /dev/urandom > large; mount -o remount,size=$(($(df -k --output=used .daos | tail -1) + 1024))k .daos');
      const full = 'the file system is full';
      expect(await s3('home/large', '-T large')).toContain(full);
      expect(await run('daos filesystem put large daos://tank/home/large')).toContain(full);
      await until(
        async () => (await s3('home/large', '-T large')) !== '' && (await run('daos health check')).includes('the disk is full'),
        1000,
      );
      expect(await run('daos_local status')).toMatch(/storage: full[^]*next: +df -h[^]*exit 1/);
      expect(await run('timeout 20 dd if=large of=files/third bs=1M conv=fsync || cat .daos/log/dfuse.out')).toContain(full);
      await ok('mount -o remount,size=5g .daos');
    },
    TIMEOUT_MS,
  );
});
