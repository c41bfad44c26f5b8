// `npm run test:cluster`: runs the chart on Kubernetes with real kubelets. It takes minutes, so it is in neither tier.
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { until } from '@daos/gurt/testing';

import { WORKSPACE, runCommand } from '../../src/index.js';
import { Cluster } from '../../src/kubernetes/cluster.js';
import { BUILD_TIMEOUT_MS, ImageBuilder } from '../../src/kubernetes/image_builder.js';
import { succeeds } from '../../src/kubernetes/sandbox.js';

interface PodList {
  readonly items: readonly {
    readonly spec: { readonly nodeName?: string };
    readonly status: { readonly podIP?: string; readonly containerStatuses?: readonly { readonly restartCount: number }[] };
  }[];
}

const CHART = join(WORKSPACE, 'packaging/helm/daos');
const LOAD_PROGRAM = fileURLToPath(new URL('load_program.js', import.meta.url));
const AGENT_DIRECTORY = '/var/run/daos_agent';
const NODES = 3;
/** A step may wait for several exclusions, reintegrations and DNS records in a row. */
const STEP_TIMEOUT_MS = 600_000;
const WAIT = '--timeout=500s';
const SERVERS = 'app.kubernetes.io/component=server';
const VALUES = {
  image: { repository: 'localhost/daos', tag: 'test' },
  server: { metadataGiB: 1, dataGiB: 2, resources: { requests: { cpu: '100m', memory: '1Gi' }, limits: { memory: '1Gi' } } },
  pools: [{ label: 'tank', size: '80%', properties: 'rd_fac:1', acl: ['A::OWNER@:rw', 'A::1000@:rw'] }],
};
/** An application of another user. It gets the client library from the checkout. */
const MOUNTS = [AGENT_DIRECTORY, WORKSPACE];
const APPLICATION = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'application' },
  spec: {
    nodeName: 'node-0',
    securityContext: { runAsUser: 1000, runAsGroup: 1000 },
    containers: [
      {
        name: 'application',
        image: 'localhost/daos:test',
        command: ['sleep', 'infinity'],
        volumeMounts: MOUNTS.map((mountPath, index) => ({ name: `volume-${index}`, mountPath, readOnly: true })),
      },
    ],
    volumes: MOUNTS.map((path, index) => ({ name: `volume-${index}`, hostPath: { path } })),
  },
};

const builder = new ImageBuilder();
let cluster: Cluster;
let load: ChildProcess;
let loadOutput = '';
let s3: (path: string, ...flags: string[]) => Promise<string>;

const kubectl = (...args: string[]) => cluster.kubectl(...args);
const helm = (verb: string, ...flags: string[]) =>
  cluster.sandbox.run('helm', verb, 'daos', CHART, `--set-json=${JSON.stringify(VALUES)}`, '--wait', '--wait-for-jobs', WAIT, ...flags);
const servers = async () => (JSON.parse(await kubectl('get', 'pods', `--selector=${SERVERS}`, '--output=json')) as PodList).items;
const serversAreReady = () => kubectl('wait', '--for=jsonpath={.status.readyReplicas}=3', 'statefulset/daos-server', WAIT);
const step = (name: string, body: () => Promise<void>) => it(name, body, STEP_TIMEOUT_MS);

async function writesContinue(): Promise<void> {
  const count = loadOutput.split('\n').length;
  await until(() => loadOutput.split('\n').length >= count + 10 || load.exitCode !== null, 250);
  expect(load.exitCode).toBeNull();
}

beforeAll(async () => {
  await builder.buildPause();
  await builder.buildDaos();
  cluster = await Cluster.start(NODES, [await builder.save('pause'), await builder.save('daos')]);
  const certificates = join(cluster.sandbox.directory, 'certs');
  await runCommand('server', 'daos_server', ['cert', 'generate', '--dir', certificates]);
  await kubectl('create', 'secret', 'generic', 'daos-certs', `--from-file=${certificates}`);
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  builder.remove();
  await cluster?.remove();
});

step('installs a system with one server on each node, and its pool', async () => {
  await helm('install');
  expect(new Set((await servers()).map(({ spec }) => spec.nodeName)).size).toBe(NODES);
  expect(await kubectl('exec', 'deployment/daos-console', '--', 'dmg', 'pool', 'query', 'tank')).toContain('Data redundancy: normal');
});

step('serves S3 through its Service', async () => {
  const key = await kubectl('exec', 'deployment/daos-s3', '--container=s3', '--', 'daos', 's3', 'create-key', 'tank');
  const user = [...key.matchAll(/=(\S+)/g)].map(([, value]) => value).join(':');
  const address = await kubectl('get', 'service/daos-s3', '--output=jsonpath={.spec.clusterIP}');
  const signing = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', user, '--header', 'x-amz-content-sha256: UNSIGNED-PAYLOAD'];
  // Only nodes and pods reach the address of a Service.
  const curl = ['nsenter', '--net=/run/netns/node-0', 'curl', '-sS', '--fail-with-body'];
  await until(() => succeeds(cluster.sandbox.run(...curl, '--max-time', '5', `http://${address}:9000/_health`)), 500);
  s3 = (path, ...flags) => cluster.sandbox.run(...curl, ...signing, ...flags, `http://${address}:9000/${path}`);
  await s3('bucket', '--request', 'PUT');
  await s3('bucket/chart', '--upload-file', join(CHART, 'Chart.yaml'));
});

step('serves the console through a forwarded port, with the token of its log', async () => {
  const token = /#token=(\S+)/.exec(await kubectl('logs', 'deployment/daos-console'))?.[1];
  cluster.sandbox.background(
    ['kubectl', 'port-forward', 'deployment/daos-console', '9190'],
    join(cluster.sandbox.directory, 'forward.log'),
  );
  const get = (path: string, ...flags: string[]) => cluster.sandbox.run('curl', '-sS', '--fail', ...flags, `http://127.0.0.1:9190/${path}`);
  await until(() => succeeds(get('')), 500);
  await expect(get('api/health')).rejects.toThrow(/401/);
  const health: unknown = JSON.parse(await get('api/health', '--header', `Authorization: Bearer ${token}`));
  expect(health).toMatchObject({ pools: [{ name: 'tank' }], ranks: [{ rank: 0 }, { rank: 1 }, { rank: 2 }] });
});

step("keeps an application writing while its node's agent is replaced", async () => {
  await cluster.apply(APPLICATION);
  await kubectl('wait', '--for=condition=Ready', 'pod/application', WAIT);
  const command = ['/usr/lib/daos/node/bin/node', LOAD_PROGRAM, AGENT_DIRECTORY];
  load = cluster.sandbox.spawn(['kubectl', 'exec', '--stdin', 'application', '--', ...command], ['pipe', 'pipe', 'inherit']);
  load.stdout?.on('data', (chunk: Buffer) => (loadOutput += chunk.toString()));
  await writesContinue();
  await kubectl('rollout', 'restart', 'daemonset/daos-agent');
  await kubectl('rollout', 'status', 'daemonset/daos-agent', WAIT);
  await writesContinue();
});

step('replaces all servers in an upgrade, whose Job changes nothing', async () => {
  const before = await servers();
  await helm('upgrade', '--set=server.engineEnv={REVISION=2}');
  await kubectl('rollout', 'status', 'statefulset/daos-server', WAIT);
  const after = await servers();
  expect(after.map(({ status }, index) => status.podIP === before[index]?.status.podIP)).toEqual([false, false, false]);
  expect(after.map(({ status }) => status.containerStatuses?.[0]?.restartCount)).toEqual([0, 0, 0]);
  const log = await kubectl('logs', '--selector=app.kubernetes.io/component=init', '--all-containers', '--ignore-errors', '--tail=-1');
  expect(log).toContain('Pool tank already exists');
  expect(log).not.toContain('Formatted');
  await writesContinue();
});

step('refuses a second eviction while a server is away, and recovers when its node is back', async () => {
  await serversAreReady();
  const [first = '', second = ''] = (await servers()).map(({ spec }) => spec.nodeName);
  const drain = (node: string, timeout: string) => kubectl('drain', node, `--pod-selector=${SERVERS}`, '--delete-emptydir-data', timeout);
  await drain(first, WAIT);
  await expect(drain(second, '--timeout=20s')).rejects.toThrow(/disruption budget/);
  await writesContinue();
  await kubectl('uncordon', first, second);
  await serversAreReady();
  await writesContinue();
});

step('has lost no write', async () => {
  load.stdin?.end();
  await once(load, 'close');
  expect(loadOutput).toMatch(/verified\n$/);
  expect(await s3('bucket/chart')).toBe(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'));
});
