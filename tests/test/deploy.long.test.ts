import { chmod, cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { ARTIFACTS, Machines, machinesMissing, printedBlocks, printedCommands, type CommandResult } from '../src/index.js';

const SERVERS = ['storage1', 'storage2', 'storage3'];
const CLIENT = 'client1';
const MINUTE_MS = 60_000;
/** A directory with packages that were made before; without one those of this checkout. */
const { DAOS_PACKAGES: chosen } = process.env;
const missing = machinesMissing();

/** Why a command of the page is not run here. */
const ELSEWHERE: readonly (readonly [RegExp, string])[] = [[/^tar -C \//, 'another way to install the same']];

/** Each machine has a root folder, users and an address of its own; packages are installed there as an administrator does it. */
(missing === undefined ? describe : describe.skip)(`the deployment guide on four machines${missing ? ` (${missing})` : ''}`, () => {
  let folder: string;
  let machines: Machines;
  let commands: string[];

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'daos-deploy-'));
    commands = await printedCommands('docs/operations/deployment.md');
    if (chosen === undefined) for (const deb of ARTIFACTS.debs()) await cp(deb, join(folder, basename(deb)));
    else await cp(chosen, folder, { recursive: true });
    // all users of the machines see it
    await chmod(folder, 0o755);
    machines = await Machines.start([...SERVERS, CLIENT], folder);
  }, 10 * MINUTE_MS);
  afterAll(async () => {
    await machines.remove();
    await rm(folder, { recursive: true, force: true });
  });

  const ok = async (machine: string, command: string, user = 'root'): Promise<string> => {
    const result = await machines.run(machine, command, { user, timeoutMs: 170_000 });
    if (result.code !== 0) throw new Error(`${machine}: ${command}\n${result.stdout}${result.stderr}`);
    return result.stdout;
  };
  /** The next command of the page that begins so. */
  const printed = (start: string): string => {
    const at = commands.findIndex((command) => command.startsWith(start));
    expect({ start, at }).not.toMatchObject({ at: -1 });
    return commands.splice(at, 1)[0] ?? '';
  };
  const until = async (machine: string, command: string, pattern: RegExp): Promise<void> => {
    const deadline = performance.now() + 2.5 * MINUTE_MS;
    let result: CommandResult;
    do {
      result = await machines.run(machine, command);
      if (performance.now() > deadline) throw new Error(`${machine}: ${command} never shows ${pattern}: ${result.stdout}${result.stderr}`);
    } while (!pattern.test(result.stdout));
  };

  it('installs the packages, whose users, units, manuals and completions are there', async () => {
    const install = printed('apt install');
    const others = ['daos-node', 'daos-client', 'daos-admin'].map((name) => install.replace(/.* /, '').replace('daos-server', name));
    await Promise.all([
      ...SERVERS.map((server) => ok(server, install)),
      // one whose own Node.js does not start any more
      ok(CLIENT, `rm -f /usr/bin/node /usr/bin/nodejs && apt install ${others.join(' ')}`),
    ]);
    expect(await ok('storage1', 'getent passwd daos_server')).toMatch(/\/var\/lib\/daos_server/);
    expect(await ok(CLIENT, 'getent passwd daos_agent')).toMatch(/^daos_agent:/);
    await ok('storage1', 'systemd-analyze verify /usr/lib/systemd/system/daos_server*.service');
    await ok(CLIENT, 'systemd-analyze verify /usr/lib/systemd/system/daos_agent.service');
    expect(await ok(CLIENT, 'zcat /usr/share/man/man8/dmg.8.gz')).toMatch(/^\.SH NAME\ndmg/m);
    expect(await ok(CLIENT, "bash -c '. /usr/share/bash-completion/completions/daos && complete -p daos'")).toMatch(/daos/);
  });

  it('makes certificates, starts three servers and forms a system of them', async () => {
    await ok('storage1', printed('daos_server cert generate'));
    const keep = (files: string, owner: string): string =>
      `install -d /etc/daos/certs && (cd certs && cp -r --preserve=mode ${files} /etc/daos/certs) && chown -R ${owner}: /etc/daos/certs`;
    await ok('storage1', 'cp -r /root/daos-certs /tmp/shared/certs && chmod -R u+r /tmp/shared/certs');
    const configure = printed('install -D -m 644');
    const begin = printed('systemctl enable --now daos_server');
    const small =
      "sed -i 's/targets: 8/targets: 1/; s/scm_size: 32/scm_size: 1/; s/bdev_size: 512/bdev_size: 2/' /etc/daos/daos_server.yml";
    // Neither disk could hold both tiers. One tier is a mount point below a directory of root, the other a link to one.
    const disk = (name: string, size: string): string =>
      `mkdir /mnt/${name} && mkfs.ext4 -q /${name}.img ${size} && mount -o loop /${name}.img /mnt/${name} && chown daos_server: /mnt/${name}`;
    const twoDisks = [
      disk('fast', '1400M'),
      disk('large', '2600M'),
      'ln -s large /mnt/data',
      "sed -i 's,/var/lib/daos_server/scm,/mnt/fast,; s,/var/lib/daos_server/nvme,/mnt/data,' /etc/daos/daos_server.yml",
    ];
    await Promise.all(
      SERVERS.map((server) => {
        const steps = [keep('daosCA.crt server.crt server.key clients', 'daos_server'), configure, small];
        return ok(server, [...steps, ...(server === 'storage1' ? twoDisks : []), begin].join(' && '));
      }),
    );
    const files = await printedBlocks('docs/operations/deployment.md', 'yaml');
    for (const [name, key] of Object.entries({ 'daos_control.yml': 'hostlist:', 'daos_agent.yml': 'access_points:' })) {
      await writeFile(join(folder, name), files.find((text) => text.startsWith(key)) ?? '');
    }
    await ok(CLIENT, `${keep('daosCA.crt admin.crt admin.key agent.crt agent.key', 'root')} && cp daos_*.yml /etc/daos`);
    await ok(CLIENT, 'chown daos_agent: /etc/daos/certs/agent.key');
    await until('storage1', 'cat /var/log/daos/daos_server.log /run/daos_server.log', /format/i);
    await ok(CLIENT, printed('dmg storage format'));
    await until(CLIENT, 'dmg system query', /\[0-2\]\s+Joined/);
    for (const start of ['dmg system query', 'dmg system leader-query', 'dmg pool create']) await ok(CLIENT, printed(start));
  });

  it('gives a user access, who stores a file', async () => {
    await ok(CLIENT, 'useradd --create-home alice');
    await ok(CLIENT, printed('systemctl enable --now daos_agent'));
    const create = printed('daos container create');
    await until(CLIENT, 'ls /run/daos_agent', /sock/);
    const refused = await machines.run(CLIENT, create, { user: 'alice' });
    expect(refused.stderr).toMatch(/DER_NO_PERM.*dmg pool update-acl/s);
    await ok(CLIENT, printed('dmg pool update-acl'));
    await ok(CLIENT, create, 'alice');
    await ok(CLIENT, 'useradd bob');
    await ok(CLIENT, printed('dmg pool update-acl'));
    await ok(CLIENT, printed('daos container update-acl'), 'alice');
    await ok(CLIENT, 'daos filesystem put /etc/hosts daos://tank/home/hosts', 'alice');
    expect(await ok(CLIENT, 'daos filesystem cat daos://tank/home/hosts', 'bob')).toMatch(/storage3/);
  });

  it('has run or named every command of the page', () => {
    expect(commands.filter((command) => !ELSEWHERE.some(([pattern]) => pattern.test(command)))).toEqual([]);
  });

  it('removes the packages; the data stay until the folder is deleted', async () => {
    await ok('storage2', 'systemctl stop daos_server && apt-get remove -y daos-server');
    expect(await ok('storage2', 'ls /usr/lib /usr/bin')).not.toMatch(/daos/);
    await ok('storage2', 'ls /etc/daos/daos_server.yml /var/lib/daos_server/scm');
    await ok(CLIENT, 'systemctl stop daos_agent && dpkg --purge daos-client daos-admin daos-node');
    expect((await readdir(folder)).some((name) => name.endsWith('.deb'))).toBe(true);
  });
});
