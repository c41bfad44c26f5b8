import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { shellExports } from '@daos/gurt/internal';

import { MINIO_PAGE, composeService } from '../../src/compose.js';
import { ARTIFACTS, Machines, machinesMissing, printedCommands } from '../../src/index.js';
import { itWith } from '../../src/mounts.js';

const SECRET = 'the-same-secret';
const TIMEOUT_MS = 600_000;
const missing = machinesMissing();

(missing === undefined ? describe : describe.skip)(`the package daos-local on a network${missing ? ` (${missing})` : ''}`, () => {
  let shared: string;
  let machines: Machines;

  const ok = async (machine: string, command: string, user = 'root') => {
    const result = await machines.run(machine, `set -e; ${command}`, { user, timeoutMs: 170_000 });
    if (result.code !== 0) throw new Error(`${machine}: ${command}\n${result.stdout}${result.stderr}`);
    return result.stdout;
  };
  const succeeds = (machine: string, command: string) =>
    ok(machine, `timeout 120 sh -c 'until ${command}; do sleep 2; done' > /dev/null 2>&1 || { cat /home/*/log /run/*.log; false; }`);

  beforeAll(async () => {
    chmodSync((shared = mkdtempSync(join(tmpdir(), 'daos-hosts-'))), 0o777);
    for (const deb of ARTIFACTS.debs().filter((path) => !/-(libs|devel)_/.test(path))) cpSync(deb, join(shared, basename(deb)));
    machines = await Machines.start(['daos', 'minio', 'laptop'], shared);
    const fuse = 'mknod -m 666 /run/fuse c 10 229; mount --bind /run/fuse /dev/fuse';
    await Promise.all(
      ['daos', 'laptop'].map((name) =>
        ok(name, `dpkg --install *.deb; useradd -m ${name === 'daos' ? 'owner' : '-u 4711 alice'}; useradd -m other; ${fuse}`),
      ),
    );
  }, TIMEOUT_MS);
  afterAll(async () => {
    await machines.remove();
    rmSync(shared, { recursive: true, force: true });
  });

  itWith(
    'mc',
    'minio',
    'rclone',
    'curl',
  )(
    'replaces MinIO as its page says',
    async () => {
      for (const name of ['mc', 'minio', 'rclone']) execFileSync('sh', ['-c', 'cp "$(command -v "$0")" .', name], { cwd: shared });
      const remotes = Object.entries({ OLD: 'minio', NEW: 'daos' }).flatMap(([name, host]) =>
        Object.entries({
          TYPE: 's3',
          PROVIDER: 'Other',
          ENDPOINT: `http://${host}:9000`,
          ACCESS_KEY_ID: 'app',
          SECRET_ACCESS_KEY: SECRET,
        }).map(([key, value]) => [`RCLONE_CONFIG_${name}_${key}`, value] as const),
      );
      const variables = shellExports({
        ...Object.fromEntries(remotes),
        S3_SECRET: SECRET,
        AWS_EC2_METADATA_DISABLED: 'true',
        MC_UPDATE: 'off',
      });
      const client = (line: string) => ok('laptop', `PATH=$PWD:$PATH; ${variables}${line}`);
      const server = (line: string) => ok('daos', `cd ~owner; ${line}`, 'owner');
      const { environment, healthcheck } = await composeService(SECRET);
      await ok(
        'minio',
        `MINIO_UPDATE=off MINIO_BROWSER=off MINIO_ROOT_USER=app MINIO_ROOT_PASSWORD=${SECRET} setsid -f ./minio server /tmp/data > /tmp/log 2>&1`,
      );
      await server(`echo reports-secret > reports.secret; ${shellExports(environment)}setsid -f daos_local start > log 2>&1`);
      await succeeds('daos', `cd ~owner; ${healthcheck.test.slice(1).join(' ')}`);
      await succeeds('laptop', 'curl -f http://minio:9000/minio/health/cluster');

      const [findHidden = '', alias = '', ...lines] = await printedCommands(MINIO_PAGE);
      await client(
        `${alias}; mkdir -p /tmp/in/tmp; echo text > '/tmp/in/tmp/a ü+.txt'; : > /tmp/in/empty; head -c 70MB /dev/urandom > /tmp/in/large`,
      );
      await client('for bucket in uploads assets; do mc mb old/$bucket; mc cp --recursive --attr color=blue /tmp/in/ old/$bucket; done');
      await client('for key in img img-2 img/thumb; do echo x | mc pipe old/assets/$key; done');
      expect(await ok('minio', findHidden.replace('/data', '/tmp/data'))).toBe('/tmp/data/assets/img/thumb/\n');
      // As an earlier pass leaves an object that was deleted since.
      await client(`${lines[0]}; echo x | mc pipe new/uploads/deleted`);
      const outputs: Record<string, string> = {};
      for (const line of lines) outputs[line.split(' ', 3).join(' ')] = await (line.startsWith('daos') ? server : client)(`${line} 2>&1`);
      expect(Object.values(outputs).join('')).not.toContain('ERROR');
      expect(outputs).toMatchObject({
        'mc diff old/uploads': '',
        'daos s3 list-expiring': expect.stringMatching(/later .*"tmp\/a ü\+.txt"/),
      });
      await client('mc mirror --preserve new/uploads /tmp/out; diff -r /tmp/in /tmp/out');
      expect(await client('mc stat new/uploads/large; mc ilm rule ls new/uploads; mc anonymous get new/assets')).toMatch(
        /Color *: blue[^]*tmp\/[^]*download/,
      );
      const get = (path: string) => client(`curl -si -H 'Origin: https://app.example.com' 'http://daos:9000/${path}?v=3'`);
      expect(await get('assets/empty')).toMatch(/^HTTP\/1.1 200[^]*allow-origin: https:\/\/app.example.com/i);
      expect(await get('uploads/empty')).toMatch(/^HTTP\/1.1 403/);
      await client('rclone copyto --s3-acl public-read /tmp/in/empty new:uploads/invoice');
      expect(await get('uploads/invoice')).toMatch(/^HTTP\/1.1 403/);
      await expect(client('mc anonymous set public new/assets')).rejects.toThrow('anonymous uploads are not supported');
      expect(await client('mc version enable new/assets')).toContain('versioning is enabled');
      expect(await client('MC_HOST_r=http://reports:reports-secret@daos:9000 mc ls r')).toMatch(/^[^\n]*uploads\/\n$/);
      await server('daos_local stop');
    },
    TIMEOUT_MS,
  );

  itWith('fusermount3', 'systemd-analyze')(
    'runs as a service that only its owner and root administer, and is mounted on another host',
    async () => {
      const [unit = '', install = '', enable = '', invite = '', connect = ''] = await printedCommands('docs/operations/single-host.md');
      const ready = () => succeeds('daos', 'daos_local status --dir /srv/daos');
      await ok('daos', 'chown owner /srv');
      // It begins on loopback.
      await ok('daos', 'setsid -f daos_local start --dir /srv/daos --size 1GB > ~owner/log 2>&1', 'owner');
      await ready();
      await ok('daos', `. /srv/daos/env; echo first | daos filesystem put - daos://tank/home/first; daos_local stop; ${unit}`, 'owner');
      await expect(ok('daos', 'daos_local start --dir /srv/daos')).rejects.toThrow('start it as that user');
      await ok('daos', `systemd-analyze verify daos_local.service; ${install}; ${enable}`);
      await ready();
      const dmg = 'dmg -o /srv/daos/daos_control.yml';
      for (const line of [`${dmg} pool list`, `${dmg} --insecure pool list`, 'daos_local stop --dir /srv/daos'])
        await expect(ok('daos', line, 'other')).rejects.toThrow('ERROR');
      expect(await ok('daos', `${dmg} pool list`)).toContain('tank');

      await ok('daos', `${invite}; chmod 644 laptop.json`, 'owner');
      await expect(ok('laptop', `cp laptop.json ~other; cd ~other; ${connect}`, 'other')).rejects.toThrow('--user other');
      await ok('laptop', `cp laptop.json ~alice; cd ~alice; setsid -f ${connect} > log 2>&1`, 'alice');
      await succeeds('laptop', 'cd ~alice; daos_local status');
      await ok('laptop', `cd ~alice; $(grep -o 'daos filesystem mkdir.*' log)`, 'alice');
      expect(await ok('laptop', 'cd ~alice/files; cat first; echo second > alice/second', 'alice')).toBe('first\n');
      await ok('daos', 'systemctl restart daos_local');
      await ready();
      await ok('laptop', 'cd ~alice; echo third >> files/alice/second; daos_local stop', 'alice');
      expect(await ok('daos', 'cat /srv/files/alice/second', 'owner')).toBe('second\nthird\n');

      await ok('daos', 'systemctl stop daos_local; rm -r /srv/daos/certs; systemctl start daos_local');
      await ready();
      await expect(ok('laptop', `cd ~alice; ${connect}`, 'alice')).rejects.toThrow('that the invitation is current');
    },
    TIMEOUT_MS,
  );
});
