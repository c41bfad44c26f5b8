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
import { SIDECARS, SidecarStandIn } from '../../src/kubernetes/sidecars.js';
import { isInstalled } from '../../src/mounts.js';

interface PodList {
  readonly items: readonly {
    readonly metadata: { readonly name: string };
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
const ZONE = 'topology.kubernetes.io/zone';
const TENANT = '--namespace=tenant';
const HAS_SIDECARS = Object.values(SIDECARS).every(isInstalled);
const sidecarImage = (program: string) => (HAS_SIDECARS ? program : 'idle');
const VALUES = {
  image: { repository: 'localhost/daos', tag: 'test' },
  server: {
    encryptData: true,
    faultDomainLabel: ZONE,
    metadataGiB: 1,
    dataGiB: 2,
    resources: { requests: { cpu: '100m', memory: '1Gi' }, limits: { memory: '1Gi' } },
  },
  pools: [{ label: 'tank', size: '80%', properties: 'rd_fac:1', acl: ['A::OWNER@:rw', 'A::1000@:rw'] }],
  csi: {
    sidecars: Object.fromEntries(Object.entries(SIDECARS).map(([name, program]) => [name, `localhost/${sidecarImage(program)}:test`])),
  },
  example: { enabled: true, namespace: 'tenant', size: '32Mi' },
};
/** An application of another user. It gets the client library from the checkout. */
const MOUNTS = [AGENT_DIRECTORY, WORKSPACE];
const APPLICATION = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'application' },
  spec: {
    nodeName: 'node-0',
    securityContext: { runAsUser: 1000, runAsGroup: 1000, fsGroup: 1000 },
    containers: [
      {
        name: 'application',
        image: 'localhost/daos:test',
        command: ['sleep', 'infinity'],
        volumeMounts: [...MOUNTS, '/etc/daos/certs'].map((mountPath, index) => ({ name: `volume-${index}`, mountPath, readOnly: true })),
      },
    ],
    volumes: [
      ...MOUNTS.map((path) => ({ hostPath: { path } })),
      {
        secret: {
          secretName: 'daos-certs',
          items: ['daosCA.crt', 'client.crt', 'client.key'].map((key) => ({ key, path: key })),
          defaultMode: 0o440,
        },
      },
    ].map((source, index) => ({ name: `volume-${index}`, ...source })),
  },
};

/** Appends numbers to a file until the file "stop" exists, and prints each when it is stored. Any error ends it. */
const APPEND = 'for ((n = 1; ; n++)); do test -e /data/stop && exit; echo $n >> $0; sync $0; echo $n; sleep 0.3; done';

const builder = new ImageBuilder();
let cluster: Cluster;
let standIn: SidecarStandIn | undefined;
let tenants: string[];
/** Programs that print a line for each acknowledged write. */
const writers: { readonly child: ChildProcess; output: string }[] = [];
let s3: (path: string, ...flags: string[]) => Promise<string>;

const kubectl = (...args: string[]) => cluster.kubectl(...args);
const helm = (verb: string, ...flags: string[]) =>
  cluster.sandbox.run('helm', verb, 'daos', CHART, `--set-json=${JSON.stringify(VALUES)}`, '--wait', '--wait-for-jobs', WAIT, ...flags);
const servers = async () => (JSON.parse(await kubectl('get', 'pods', `--selector=${SERVERS}`, '--output=json')) as PodList).items;
const serversAreReady = () => kubectl('wait', '--for=jsonpath={.status.readyReplicas}=3', 'statefulset/daos-server', WAIT);
const step = (name: string, body: () => Promise<void>) => it(name, body, STEP_TIMEOUT_MS);

const certificates = () => join(cluster.sandbox.directory, 'certs');
const inTenant = (index: number, script: string) => kubectl('exec', TENANT, tenants[index]!, '--', 'bash', '-ec', script);

function startWriter(...exec: string[]): void {
  const writer = { child: cluster.sandbox.spawn(['kubectl', 'exec', ...exec], ['pipe', 'pipe', 'inherit']), output: '' };
  writer.child.stdout?.on('data', (chunk: Buffer) => (writer.output += chunk.toString()));
  writers.push(writer);
}

async function writesContinue(): Promise<void> {
  const counts = writers.map(({ output }) => output.split('\n').length);
  await until(
    () => writers.every(({ child, output }, index) => output.split('\n').length >= counts[index]! + 10 || child.exitCode !== null),
    250,
  );
  for (const { child } of writers) expect(child.exitCode).toBeNull();
}

async function storeCertificates(verb: 'generate' | 'renew'): Promise<void> {
  await runCommand('server', 'daos_server', ['cert', verb, '--dir', certificates()]);
  const secret = await kubectl(
    'create',
    'secret',
    'generic',
    'daos-certs',
    `--from-file=${certificates()}`,
    '--dry-run=client',
    '--output=json',
  );
  await cluster.apply(JSON.parse(secret) as object);
}

beforeAll(async () => {
  await builder.buildPause();
  await builder.buildDaos();
  const sidecars = new Set(Object.values(SIDECARS).map(sidecarImage));
  for (const name of sidecars) await (HAS_SIDECARS ? builder.buildProgram(name) : builder.buildIdle());
  const archives = [];
  for (const name of ['pause', 'daos', ...sidecars]) archives.push(await builder.save(name));
  cluster = await Cluster.start(NODES, archives);
  if (!HAS_SIDECARS) standIn = new SidecarStandIn(cluster);
  await storeCertificates('generate');
  for (const { name } of cluster.nodes) await kubectl('label', 'node', name, `${ZONE}=zone-of-${name}`);
  await kubectl('create', 'namespace', 'tenant');
  await kubectl('label', 'namespace', 'tenant', 'pod-security.kubernetes.io/enforce=restricted');
}, BUILD_TIMEOUT_MS);

afterAll(async () => {
  builder.remove();
  await standIn?.stop();
  await cluster?.remove();
});

step('installs a system with one server on each node, and its pool', async () => {
  await helm('install');
  expect(new Set((await servers()).map(({ spec }) => spec.nodeName)).size).toBe(NODES);
  expect(await kubectl('exec', 'deployment/daos-console', '--', 'dmg', 'pool', 'query', 'tank')).toContain('Data redundancy: normal');
  const members = await kubectl('exec', 'deployment/daos-console', '--', 'dmg', 'system', 'query', '--verbose');
  for (const { metadata, spec } of await servers()) expect(members).toContain(`/zone-of-${spec.nodeName}/${metadata.name}`);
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

step(`shares a volume between restricted pods on two nodes, with ${HAS_SIDECARS ? 'the real' : 'stand-ins for the'} sidecars`, async () => {
  const { items } = JSON.parse(await kubectl('get', 'pods', TENANT, '--output=json')) as PodList;
  expect(new Set(items.map(({ spec }) => spec.nodeName)).size).toBe(2);
  tenants = items.map(({ metadata }) => metadata.name);
  await inTenant(0, 'echo hello > /data/greeting');
  expect(await inTenant(1, 'cat /data/greeting; stat --format=%u:%g /data/greeting')).toBe('hello\n1000:2000\n');
  expect(await inTenant(1, 'ls /data')).toContain(`${tenants[0]}.log`);
});

step('lets both pods fill the volume to its quota, and go on when it is expanded', async () => {
  const fill = (index: number) => inTenant(index, `dd if=/dev/urandom of=/data/fill-${index} bs=1M count=64 conv=fsync`);
  for (const index of [0, 1]) await expect(fill(index)).rejects.toThrow('Disk quota exceeded');
  expect(await inTenant(0, 'df --block-size=M --output=size,avail /data')).toMatch(/ 32M +0M/);
  await kubectl('patch', TENANT, 'pvc/daos-example', '--patch={"spec": {"resources": {"requests": {"storage": "256Mi"}}}}');
  await kubectl('wait', TENANT, '--for=jsonpath={.status.capacity.storage}=256Mi', 'pvc/daos-example', WAIT);
  // later upgrades must not shrink the claim
  VALUES.example.size = '256Mi';
  for (const index of [0, 1]) {
    await fill(index);
    expect(await inTenant(index, 'df --block-size=M --output=size /data')).toContain(' 256M');
  }
  expect(await inTenant(0, 'cksum /data/fill-*')).toBe(await inTenant(1, 'cksum /data/fill-*'));
});

step('keeps both pods writing while the node plugin is replaced', async () => {
  tenants.forEach((pod, index) => startWriter(TENANT, pod, '--', 'bash', '-ec', APPEND, `/data/numbers-${index}`));
  await writesContinue();
  await kubectl('rollout', 'restart', 'daemonset/daos-csi-node');
  await kubectl('rollout', 'status', 'daemonset/daos-csi-node', WAIT);
  await writesContinue();
});

step("keeps an application writing while its node's agent is replaced", async () => {
  await cluster.apply(APPLICATION);
  await kubectl('wait', '--for=condition=Ready', 'pod/application', WAIT);
  const command = ['/usr/lib/daos/node/bin/node', LOAD_PROGRAM, AGENT_DIRECTORY];
  startWriter('--stdin', 'application', '--', ...command);
  await writesContinue();
  await kubectl('rollout', 'restart', 'daemonset/daos-agent');
  await kubectl('rollout', 'status', 'daemonset/daos-agent', WAIT);
  await writesContinue();
});

step('takes renewed certificates from the Secret without a restart', async () => {
  const before = readFileSync(join(certificates(), 'server.crt'), 'utf8');
  await storeCertificates('renew');
  const renewed = readFileSync(join(certificates(), 'server.crt'), 'utf8');
  expect(renewed).not.toBe(before);
  // a kubelet updates the files within a minute, or at once when the pod changes
  await kubectl('annotate', 'pods', `--selector=${SERVERS}`, 'renewed=yes');
  for (const { status } of await servers()) {
    for (const port of [10001, 31416]) {
      const shown = () => cluster.sandbox.script(`openssl s_client -connect ${status.podIP}:${port} < /dev/null || true`);
      await until(async () => (await shown()).includes(renewed), 2000);
    }
  }
  expect((await servers()).map(({ status }) => status.containerStatuses?.[0]?.restartCount)).toEqual([0, 0, 0]);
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
  const ended = Promise.all(writers.map(({ child }) => once(child, 'close')));
  await inTenant(0, 'touch /data/stop');
  for (const { child } of writers) child.stdin?.end();
  expect((await ended).map(([code]) => code as number)).toEqual([0, 0, 0]);
  for (const index of [0, 1]) expect(await inTenant(1 - index, `cat /data/numbers-${index}`)).toBe(writers[index]?.output);
  expect(writers[2]?.output).toMatch(/verified\n$/);
  expect(await s3('bucket/chart')).toBe(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'));
});

step('destroys the container of a deleted claim', async () => {
  const containers = () => kubectl('exec', 'deployment/daos-s3', '--container=s3', '--', 'daos', 'container', 'list', 'tank');
  expect(await containers()).toContain('pvc-');
  await kubectl('delete', TENANT, 'deployment/daos-example', 'pvc/daos-example');
  await until(async () => !(await containers()).includes('pvc-'), 1000);
});
