import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { pollUntil } from '@daos/gurt';
import { LocalMount } from '@daos/local-app';

import { WORKSPACE, runCommand } from '../../src/commands.js';
import { TempSystem } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';

const run = promisify(execFile);
const obstacle = mountObstacle();

(obstacle === undefined ? describe : describe.skip)(`mounting${obstacle ? `: not here, ${obstacle}` : ''}`, () => {
  let temp: TempSystem;
  let directory: string;

  const mounts = (): string[] =>
    readFileSync('/proc/self/mounts', 'utf8')
      .split('\n')
      .filter((line) => line.includes(` ${directory} `));
  const helper = (source: string, options: string) =>
    runCommand('dfuse', 'mount.daos', [source, directory, '-o', options], { env: { DAOS_AGENT_DRPC_DIR: temp.system.agentDir } });

  beforeAll(async () => {
    temp = await TempSystem.shared({ targets: 1 });
    await mkdir((directory = join(temp.work, 'mounted')));
  });
  afterEach(async () => {
    for (const _ of mounts()) await (process.getuid?.() === 0 ? run('umount', ['-cl', directory]) : run('fusermount3', ['-uz', directory]));
  });
  afterAll(() => temp.remove());

  it('applies options, reports those without effect once, and refuses a remount', async () => {
    const mounted = await helper('daos://tank/home', 'rw,noexec,sync,dirsync,suid,_netdev,nofail,disable_caching');
    expect(mounted).toMatchObject({ code: 0, stderr: 'dfuse: mount option suid has no effect: the mount is always nosuid\n' });
    expect(mounts()[0]?.split(/[ ,]/)).toEqual(expect.arrayContaining(['rw', 'noexec', 'sync', 'dirsync', 'nosuid', 'nodev']));
    await writeFile(join(directory, 'script'), '#!/bin/sh\n', { mode: 0o755 });
    await expect(run(join(directory, 'script'))).rejects.toMatchObject({ code: 'EACCES' });
    expect(await helper('daos://tank/home', 'ro,remount')).toMatchObject({ code: 1, stderr: expect.stringContaining('remount') });
    expect(mounts()).toHaveLength(1);
  });

  it('takes a pool as the source, and the name of the system as an option', async () => {
    expect((await helper('daos://tank', 'sys_name=other')).code).toBe(1);
    expect((await helper('daos://tank', 'sys_name=daos_server')).code).toBe(0);
    expect(await readdir(directory)).toEqual(['home']);
  });

  it('waits for an agent that is still starting, and logs to a file in the background', async () => {
    const [agentDir, state] = [join(temp.work, 'late'), join(temp.work, 'state')];
    const env = { DAOS_AGENT_DRPC_DIR: agentDir, XDG_STATE_HOME: state, D_LOG_FILE: '' };
    const mounting = runCommand('dfuse', 'mount.daos', ['daos://tank/home', directory], { env });
    const log = () => readFile(join(state, 'daos/dfuse.log'), 'utf8').catch(() => '');
    await pollUntil(async () => (await log()) !== '', { everyMs: 200, timeoutMs: 60_000 });
    await symlink(temp.system.agentDir, agentDir);
    expect(await mounting).toMatchObject({ code: 0, stderr: '' });
    expect(await log()).toContain(`mounting daos://tank/home at ${directory}`);
  });

  it('for a local system is required by --async', async () => {
    const start = [join(WORKSPACE, 'apps/local/bin/daos_local.mjs'), '--dir', join(temp.work, 'unused'), '--async'];
    await expect(run(process.execPath, start)).rejects.toMatchObject({ code: 1, stderr: expect.stringContaining('add --mount DIRECTORY') });
  });

  it('for a local system replaces its own stale mount, also through a symbolic link', async () => {
    const killed = await mountAt(temp, directory, ['tank', 'home']);
    await writeFile(join(directory, 'file'), 'data');
    killed.kill('SIGKILL');
    await ended(killed);
    await symlink(directory, join(temp.work, 'link'));
    const mount = await LocalMount.start(temp.system, join(temp.work, 'link'));
    expect([await readFile(join(directory, 'file'), 'utf8'), mounts().length]).toEqual(['data', 1]);
    expect(await mount.stop()).toBe(true);
  });

  it('for a local system leaves the stale mount of something else alone', async () => {
    const killed = await mountAt(temp, directory, ['tank']);
    killed.kill('SIGKILL');
    await ended(killed);
    await expect(LocalMount.start(temp.system, directory)).rejects.toThrow('is a stale mount of daos://tank; remove it with');
    expect(mounts()).toHaveLength(1);
  });

  it('for a local system leaves a live mount alone, and the start fails without reporting ready', async () => {
    const live = await mountAt(temp, directory, ['tank', 'home']);
    const start = [join(WORKSPACE, 'apps/local/bin/daos_local.mjs'), '--dir', join(temp.work, 'second'), '--targets', '1'];
    await expect(run(process.execPath, [...start, '--mount', directory])).rejects.toMatchObject({
      code: 1,
      stdout: expect.not.stringContaining('ready'),
      stderr: expect.stringContaining(`ERROR: ${directory} is in use`),
    });
    await writeFile(join(directory, 'still-mounted'), '');
    expect(mounts()).toHaveLength(1);
    live.kill('SIGINT');
    expect(await ended(live)).toBe(0);
  });
});
