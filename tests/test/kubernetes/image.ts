// `npm run test:image`: builds the image, and runs its default command and the chart's pods in it. It takes minutes, so it is in neither tier.
import { chownSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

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
