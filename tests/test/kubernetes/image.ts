// `npm run test:image`: builds the image, and runs its default command and the chart's pods in it. It takes minutes, so it is in neither tier.
import { chownSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { composeService } from '../../src/compose.js';
import { Container, type Image } from '../../src/kubernetes/container.js';
import { BUILD_TIMEOUT_MS, ImageBuilder } from '../../src/kubernetes/image_builder.js';
import { Sandbox } from '../../src/kubernetes/sandbox.js';
import { chartScenario } from './chart_scenario.js';

const builder = new ImageBuilder();
let image: Image;
let config: { User: string; Cmd: string[]; Env?: string[]; Volumes: object };

beforeAll(async () => {
  await builder.buildDaos();
  ({ config } = (JSON.parse(await builder.buildah('inspect', '--type=image', 'daos')) as { OCIv1: { config: typeof config } }).OCIv1);
  const root = await builder.buildah('mount', await builder.buildah('from', '--pull-never', 'daos'));
  image = { root, env: config.Env ?? [], mounts: [] };
}, BUILD_TIMEOUT_MS);

afterAll(() => builder.remove());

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

  async function start(volume: string, variables: Readonly<Record<string, string>> = {}, ready = 'DAOS is ready'): Promise<Container> {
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
    const container = new Container(sandbox, spec, {
      image: { ...image, env: [...image.env, ...Object.entries(variables).map((pair) => pair.join('='))] },
      hostName,
      networkNamespace: 'single',
      sharesPids: false,
      uid,
      gid,
      mounts,
    });
    containers.push(container);
    await until(() => container.log.includes(ready) || !container.isRunning, 250);
    expect(container.log).toContain(ready);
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
    await start(volume, { DAOS_LOCAL_S3: '9000' }, 'created without DAOS_LOCAL_* variables');
  });

  it('runs daos_local with the variables of the Compose file', async () => {
    const volume = join(sandbox.directory, 'compose');
    mkdirSync(volume);
    chownSync(volume, 10001, 10001);
    const { environment, healthcheck } = await composeService('the-secret');
    let container = await start(volume, environment, 'DAOS system ready');
    const curl = "curl -fsS --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 -u app:the-secret -H x-amz-content-sha256:UNSIGNED-PAYLOAD";
    await sandbox.script(`ip netns exec single ${curl} -X PUT -d content http://127.0.0.1:9000/uploads/k`);
    await container.stop('SIGKILL');

    container = await start(volume, environment, 'DAOS system ready');
    expect(await container.exec(...healthcheck.test.slice(1))).toContain('running');
    expect(await container.exec('daos', 'filesystem', 'cat', 'daos://tank/uploads/k')).toBe('content');
    await container.exec('daos_local', 'resize', '8GB');
    expect(await container.exec('dmg', 'pool', 'list')).toContain('tank');
    expect(await container.stop('SIGTERM')).toBe(0);
  });
});

describe('the Helm chart on the image', () => {
  chartScenario(() => Promise.resolve(image), { isComplete: true });
});
