import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { pollUntil } from '@daos/gurt';
import { until } from '@daos/gurt/testing';
import { parse, parseAllDocuments } from 'yaml';

import { WORKSPACE, runCommand } from '../../src/index.js';
import { ApiServer } from '../../src/kubernetes/api_server.js';
import type { Image } from '../../src/kubernetes/container.js';
import { Kubelet, type Pod, type PodOptions } from '../../src/kubernetes/kubelet.js';
import { findObject, type KubeObject } from '../../src/kubernetes/objects.js';
import { Sandbox, succeeds } from '../../src/kubernetes/sandbox.js';
import { isInstalled } from '../../src/mounts.js';

const CHART = join(WORKSPACE, 'packaging/helm/daos');
const LOAD_PROGRAM = fileURLToPath(new URL('load_program.js', import.meta.url));
const BURST_PROGRAM = fileURLToPath(new URL('burst_program.js', import.meta.url));
const PROGRAMS = ['unshare', 'nsenter', 'ip', 'curl', 'runc', 'etcd', 'kube-apiserver', 'kubectl', 'helm'];
/** Shorter than the timeout of a test, so that a failure shows the pod's log. */
const PROBE_TIMEOUT_MS = 150_000;
const VALUES = {
  server: {
    metadataGiB: 1,
    dataGiB: 8,
    engineEnv: ['CRT_EVENT_DELAY=1'],
    resources: { requests: { cpu: 1, memory: '1Gi' }, limits: { cpu: '1500m', memory: '1Gi' } },
  },
  pools: [{ label: 'tank', size: '80%', properties: 'rd_fac:1', acl: ['A::OWNER@:rw', 'A::root@:rw'] }],
};

/** `describe`, or `describe.skip` where the scenario cannot run. */
export const describeOnNode = process.getuid?.() === 0 && PROGRAMS.every(isInstalled) ? describe : describe.skip;

/**
 * Installs the chart into a real API server, and runs its pods in containers of `image`. Each test builds on the one before. `isComplete`
 * adds those that take too long for CI.
 */
export function chartScenario(image: (sandbox: Sandbox) => Promise<Image>, { isComplete = false } = {}): void {
  let sandbox: Sandbox;
  let api: ApiServer;
  let kubelet: Kubelet;
  let installJob: KubeObject;
  let load: ChildProcess;
  let loadOutput = '';
  let admin: Pod;
  let s3: (path: string, ...flags: string[]) => Promise<string>;
  const servers: Pod[] = [];

  const helm = (verb: string, ...flags: string[]) =>
    sandbox.run('helm', verb, 'daos', CHART, `--set-json=${JSON.stringify(VALUES)}`, ...flags);
  const object = (kind: string, component: string) => findObject(kubelet.objects, kind, `daos-${component}`);
  const start = async (owner: KubeObject, options?: PodOptions) => (await kubelet.create(owner, options)).start();
  const server = (index: number) => servers[index]!;
  const dmg = (...args: string[]) => admin.main.exec('dmg', ...args);
  const acknowledged = () => loadOutput.split('\n').length - 1;

  async function startServer(index: number, options: PodOptions = {}): Promise<Pod> {
    servers[index] = await start(object('StatefulSet', 'server'), { name: `daos-server-${index}`, ...options });
    return server(index);
  }

  async function untilProbe(pod: Pod, expected: RegExp): Promise<void> {
    let last = '';
    const hasSettled = async () => expected.test((last = await pod.probe('readinessProbe'))) || !pod.main.isRunning;
    await pollUntil(hasSettled, { everyMs: 250, timeoutMs: PROBE_TIMEOUT_MS });
    if (!expected.test(last)) throw new Error(`${pod.identity.name} reports "${last}"; its log ends:\n${pod.log.slice(-4000)}`);
  }

  /** Starts the successor of a stopped pod. Its DNS record stays stale until it listens. */
  async function replace(index: number, options: PodOptions = {}): Promise<void> {
    const pod = await startServer(index, options);
    await untilProbe(pod, /^[25]/);
    kubelet.publish(pod);
  }

  /** What a rolling update waits for, and then for more writes. */
  async function recovered(index: number): Promise<void> {
    await untilProbe(server(index), /^200/);
    const count = acknowledged();
    await until(() => acknowledged() >= count + 10 || load.exitCode !== null);
    expect(load.exitCode).toBeNull();
  }

  async function members(): Promise<Record<string, string>> {
    const { response } = JSON.parse(await dmg('--json', 'system', 'query')) as { response: { members: Record<string, string>[] } };
    return Object.fromEntries(response.members.map((one) => [one['fault_domain'], `${one['state']} ${one['addr']}`])) as Record<
      string,
      string
    >;
  }
  const allJoined = () => Object.fromEntries(servers.map(({ identity }) => [`/${identity.name}`, `joined ${identity.address}:10001`]));

  beforeAll(async () => {
    sandbox = await Sandbox.start();
    const certificates = join(sandbox.directory, 'certs');
    const generated = runCommand('server', 'daos_server', ['cert', 'generate', '--dir', certificates]);
    [api, kubelet] = await Promise.all([ApiServer.start(sandbox), image(sandbox).then((made) => new Kubelet(sandbox, made))]);
    await generated;
    await sandbox.run('kubectl', 'create', 'secret', 'generic', 'daos-certs', `--from-file=${certificates}`);
  });

  afterAll(async () => {
    await kubelet?.stopAll();
    await sandbox?.remove();
  });

  it('is installed and upgraded by a real API server', async () => {
    await helm('install');
    installJob = findObject(await api.objects(), 'Job', 'daos-init');
    const options = 'console.tlsSecret=t,console.tokenSecret=t,s3.tlsSecret=t,server.antiAffinity=preferred,image.pullSecrets={p}';
    const placement = 'init.nodeSelector.a=b,server.podLabels.a=b,s3.priorityClassName=p,csi.node.tolerations[0].operator=Exists';
    const network = 'networkPolicy.enabled=true,networkPolicy.clients[0].namespaceSelector.matchLabels.a=b';
    await helm('upgrade', `--set=${options},${placement},${network},example.enabled=true`);
    const upgraded = await api.objects();
    expect(findObject(upgraded, 'DaemonSet', 'daos-csi-mounter').spec).toMatchObject({
      updateStrategy: { type: 'OnDelete' },
      template: { spec: { tolerations: [{ operator: 'Exists' }] } },
    });
    expect(await sandbox.run('kubectl', 'get', 'storageclass,networkpolicy,pvc')).toMatch(/csi\.daos\.io.*daos-all.*daos-example/s);
    await helm('upgrade');
    kubelet.objects = await api.objects();
    expect(object('Job', 'init').metadata.name).not.toBe(installJob.metadata.name);
    expect(object('PodDisruptionBudget', 'server').spec).toMatchObject({ maxUnavailable: 1 });
    const { version } = JSON.parse(readFileSync(join(WORKSPACE, 'package.json'), 'utf8')) as { version: string };
    expect(object('StatefulSet', 'server').spec?.template?.spec.containers).toMatchObject([{ image: `daos:${version}` }]);
  });

  it('refuses values that are unknown, inconsistent, or fixed by the stored data', async () => {
    await expect(helm('template', '--set=server.replica=5')).rejects.toThrow(/replica.*not allowed/);
    await expect(helm('template', '--set=server.replicas=2')).rejects.toThrow(/managementReplicas \(3\) exceeds/);
    for (const [setting, message] of [
      ['server.volume.size=9G', '(9 together) exceed server.volume.size (9G)'],
      ['s3.pool=pond', 's3.pool (pond) is not in pools (tank)'],
      ['csi.storageClass.parameters.pool=pond', 'parameters.pool (pond) is not in pools'],
      ['csi.storageClass.parameters.properties=rd_fac:3', 'rd_fac:3 in csi.storageClass.parameters.properties needs more'],
      ['csi.storageClass.parameters.oclass=S1', 'oclass'],
      ['csi.storageClass.isDefault=true', 'their own volumes'],
      ['csi.enabled=false,example.enabled=true', 'example.enabled needs a StorageClass'],
      ['pools[1].label=tank,pools[1].size=1G', 'label tank twice'],
    ]) {
      await expect(helm('template', `--set=${setting}`)).rejects.toThrow(message);
    }
    for (const setting of ['targets=4', 'encryptData=true', 'faultDomainLabel=zone']) {
      await expect(helm('upgrade', `--set=server.${setting}`)).rejects.toThrow(/updates to statefulset spec.*forbidden/);
    }
  });

  it('renders the objects of other APIs when they are wanted or known', async () => {
    const flags = ['--set=monitoring.enabled=true,fullnameOverride=store', '--api-versions=snapshot.storage.k8s.io/v1'];
    const rendered = parseAllDocuments(await helm('template', ...flags)).map((document) => document.toJS() as KubeObject);
    const rules = readFileSync(join(WORKSPACE, 'packaging/admin/usr/share/daos/monitoring/daos_alerts.yml'), 'utf8');
    expect(findObject(rendered, 'PrometheusRule', 'store').spec).toEqual(parse(rules));
    expect(findObject(rendered, 'ServiceMonitor', 'store-server').spec).toMatchObject({ endpoints: [{ port: 'metrics' }] });
    expect(findObject(rendered, 'VolumeSnapshotClass', 'store')).toMatchObject({ driver: 'csi.daos.io' });
    const { containers = [] } = findObject(rendered, 'Deployment', 'store-csi-controller').spec?.template?.spec ?? {};
    expect(containers.map(({ name }) => name)).toEqual(['controller', 'provisioner', 'resizer', 'snapshotter']);
  });

  it('forms a system when the Job starts first, the servers in reverse order, and DNS last', async () => {
    const job = start(installJob);
    await start(object('DaemonSet', 'agent'));
    admin = await start(object('Deployment', 'console'));
    for (const index of [2, 1, 0]) await startServer(index);
    for (const pod of servers) await untilProbe(pod, /^503 engine 0: AwaitFormat/);
    expect(await server(0).probe('livenessProbe')).toBe('200 ok');
    for (const pod of servers) kubelet.publish(pod);
    expect(await (await job).main.exited).toBe(0);
    for (const pod of servers) await untilProbe(pod, /^200/);
    expect(await members()).toEqual(allJoined());
    expect(admin.log).toContain('http://127.0.0.1:9190');
  });

  it('serves S3 with a key that was created in the gateway pod', async () => {
    const gateway = await start(object('Deployment', 's3'));
    await untilProbe(gateway, /^200/);
    const key = await gateway.main.exec('daos', 's3', 'create-key', 'tank');
    const user = [...key.matchAll(/=(\S+)/g)].map(([, value]) => value).join(':');
    const signing = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', user, '--header', 'x-amz-content-sha256: UNSIGNED-PAYLOAD'];
    s3 = (path, ...flags) =>
      sandbox.run('curl', '-sS', '--fail-with-body', ...signing, ...flags, `http://${gateway.identity.address}:9000/${path}`);
    await s3('bucket', '--request', 'PUT');
    await s3('bucket/chart', '--upload-file', join(CHART, 'Chart.yaml'));
  });

  it("sizes the engine by the container's limits", async () => {
    const pid = /process (\d+) started on rank/.exec(server(0).log)?.[1];
    const environment = (await server(0).main.exec('cat', `/proc/${pid}/environ`)).split('\0');
    expect(environment).toEqual(
      expect.arrayContaining(['DAOS_THREAD_MEMORY=298', 'NODE_OPTIONS=--max-old-space-size=149 --v8-pool-size=2']),
    );
  });

  it('keeps a client writing while each server is replaced with a new address', async () => {
    load = sandbox.spawn([process.execPath, LOAD_PROGRAM, kubelet.volumePath('/var/run/daos_agent')], ['pipe', 'pipe', 'inherit']);
    load.stdout?.on('data', (chunk: Buffer) => (loadOutput += chunk.toString()));
    await recovered(0);

    const { address } = server(2).identity;
    expect(await server(2).stop('SIGTERM')).toBe(0);
    await untilProbe(server(0), /^503/);
    await replace(2);
    await recovered(2);

    // Its node fails, and its successor gets the address that peers and clients knew as that of another rank.
    await server(1).disconnect();
    await server(1).stop('SIGKILL');
    await replace(1, { address });
    await recovered(1);

    expect(await server(0).stop('SIGTERM')).toBe(0);
    await replace(0);
    await recovered(0);
    expect(await members()).toEqual(allJoined());
  });

  if (isComplete) {
    it('starts no second system on empty volumes, whether the last copy is reachable or not', async () => {
      expect(await Promise.all(servers.map((pod) => pod.stop('SIGTERM')))).toEqual([0, 0, 0]);
      const addresses = servers.map(({ identity }) => identity.address);
      await Promise.all([0, 1].map((index) => replace(index, { volume: `empty-${index}` })));
      const job = await kubelet.create(installJob);
      const ended = job.start().catch(() => undefined);
      await until(() => /Waiting for daos-server-2/.test(job.log), 250);
      // Each server will have the former address of another one.
      await replace(2, { address: addresses[0]! });
      await until(() => /empty storage of .* is not formatted/.test(job.log), 250);
      await job.stop('SIGTERM');
      await ended;
      expect([0, 1].flatMap((index) => readdirSync(kubelet.volumePath(`empty-${index}`)))).toEqual([]);

      await Promise.all([0, 1].map((index) => server(index).stop('SIGTERM')));
      await Promise.all([0, 1].map((index) => replace(index, { address: addresses[index + 1]! })));
      await recovered(0);
    });

    it('gives a server that lost its volume its rank back at a new address, by the commands of the runbook', async () => {
      await server(0).stop('SIGKILL');
      await replace(0, { volume: 'empty-0' });
      await expect(start(object('Job', 'init'))).rejects.toThrow(/no server has the storage of rank 0 .*nothing was formatted/);
      const repeat = (...args: string[]) => until(() => succeeds(dmg(...args)), 1000);
      await repeat('pool', 'exclude', '--ranks=0', 'tank');
      await dmg('storage', 'format', '--replace', '-l', server(0).identity.dnsName);
      await until(() => server(0).log.includes('engine 0 is ready: rank 0'), 250);
      await repeat('pool', 'reintegrate', '--ranks=0', 'tank');
      await recovered(0);
    });

    it('stays within its memory limit under a burst of large writes', async () => {
      await sandbox.run(process.execPath, BURST_PROGRAM, kubelet.volumePath('/var/run/daos_agent'));
      for (const { log, main } of servers) expect([main.isRunning, log.includes('exited with status')]).toEqual([true, false]);
    });
  }

  it("changes nothing with an upgrade's Job, and has lost no write", async () => {
    const job = await start(object('Job', 'init'));
    expect(await job.main.exited).toBe(0);
    expect(job.log).toMatch(/All servers have joined.*Pool tank already exists/s);
    expect(job.log).not.toContain('Formatted');
    load.stdin?.end();
    await once(load, 'close');
    expect(loadOutput).toMatch(/verified\n$/);
    expect(await s3('bucket/chart')).toBe(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'));
    expect(await members()).toEqual(allJoined());
  });
}
