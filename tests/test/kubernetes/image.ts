// `npm run test:image`: builds the image, and runs its default command and the chart's pods in it. It takes minutes, so it is in neither tier.
import { execFile } from 'node:child_process';
import { chownSync, cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { until } from '@daos/gurt/testing';

import { WORKSPACE } from '../../src/index.js';
import { Container, type Image } from '../../src/kubernetes/container.js';
import { Sandbox } from '../../src/kubernetes/sandbox.js';
import { chartScenario } from './chart_scenario.js';

const BUILD_TIMEOUT_MS = 900_000;
const run = promisify(execFile);

const directory = mkdtempSync(join(tmpdir(), 'daos-image-'));
let image: Image;
let config: { User: string; Cmd: string[]; Env?: string[]; Volumes: object };

/** In a mount namespace, with storage and temporary files of its own. */
async function buildah(...args: string[]): Promise<string> {
  const storage = ['--storage-driver=vfs', `--root=${directory}/storage`, `--runroot=${directory}/run`];
  const env = { ...process.env, TMPDIR: directory };
  return (await run('unshare', ['--mount', '--net', 'buildah', ...storage, ...args], { env })).stdout.trim();
}

/** Debian 12, from `DAOS_BASE_TAR` or else from the mirror of `mmdebstrap`. */
async function baseArchive(): Promise<string> {
  const given = process.env['DAOS_BASE_TAR'];
  if (given !== undefined) return given;
  const archive = join(directory, 'base.tar');
  await run('unshare', ['--mount', 'mmdebstrap', '--quiet', '--variant=apt', 'bookworm', archive, 'http://deb.debian.org/debian']);
  return archive;
}

beforeAll(async () => {
  const context = join(directory, 'context');
  cpSync(join(WORKSPACE, 'packaging/image'), join(context, 'packaging/image'), { recursive: true });
  await run(process.execPath, [join(WORKSPACE, 'scripts/release.mjs'), '--built', '--quick', '--to', join(context, 'release')]);
  const base = await buildah('from', 'scratch');
  await buildah('add', base, await baseArchive(), '/');
  await buildah('config', '--env=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', base);
  await buildah('commit', '--rm', base, 'localhost/base');
  const file = join(context, 'packaging/image/Containerfile');
  await buildah('build', '--pull-never', '--network=host', '--build-arg=BASE=localhost/base', `--file=${file}`, '--tag=daos', context);
  ({ config } = (JSON.parse(await buildah('inspect', '--type=image', 'daos')) as { OCIv1: { config: typeof config } }).OCIv1);
  image = { root: await buildah('mount', await buildah('from', '--pull-never', 'daos')), env: config.Env ?? [], mounts: [] };
}, BUILD_TIMEOUT_MS);

afterAll(() => rmSync(directory, { recursive: true, force: true }));

describe("the image's default command", () => {
  let sandbox: Sandbox;
  const containers: Container[] = [];

  beforeAll(async () => {
    sandbox = await Sandbox.start();
    await sandbox.script('ip netns add single', 'ip -n single link set lo up');
  });

  afterAll(async () => {
    for (const container of containers) await container.stop('SIGKILL');
    await sandbox.remove();
  });

  async function start(volume: string): Promise<Container> {
    const [uid = 0, gid = 0] = config.User.split(':').map(Number);
    const spec = {
      name: 'daos',
      command: config.Cmd,
      resources: { limits: { cpu: '1', memory: '1Gi' } },
      securityContext: { readOnlyRootFilesystem: false, capabilities: {} },
      volumeMounts: [],
    };
    const mounts = Object.keys(config.Volumes).map((destination) => ({ source: volume, destination }));
    const hostName = `host${containers.length}`;
    const container = new Container(sandbox, spec, { image, hostName, networkNamespace: 'single', sharesPids: false, uid, gid, mounts });
    containers.push(container);
    await until(() => container.log.includes('DAOS is ready') || !container.isRunning, 250);
    expect(container.log).toContain('DAOS is ready');
    return container;
  }

  it('runs a system as a user other than root, and keeps its data on the volume across a kill and a stop', async () => {
    const volume = join(sandbox.directory, 'volume');
    mkdirSync(volume);
    chownSync(volume, 10001, 10001);
    let container = await start(volume);
    expect(await container.exec('id', '--user', '--name')).toBe('daos\n');
    await container.exec('daos', 'container', 'create', 'tank', 'home', '--type=POSIX');
    await container.exec('daos', 'filesystem', 'copy', '--src', '/etc/daos', '--dst', 'daos://tank/home/etc');
    await container.stop('SIGKILL');

    container = await start(volume);
    await container.exec('daos', 'filesystem', 'copy', '--src', 'daos://tank/home/etc', '--dst', '/tmp/etc');
    expect(await container.exec('diff', '--recursive', '/etc/daos', '/tmp/etc')).toBe('');
    expect(await container.stop('SIGTERM')).toBe(0);
    expect(container.log).toContain('engine 0 stopped');
  });
});

describe('the Helm chart on the image', () => {
  chartScenario(() => Promise.resolve(image), { isComplete: true });
});
