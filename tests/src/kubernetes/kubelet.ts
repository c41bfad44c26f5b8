import { chmodSync, chownSync, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { Container, type Image, type Placement } from './container.js';
import { findObject, type ContainerSpec, type KubeObject, type PodSpec, type Projection, type VolumeSpec } from './objects.js';
import { NODE_ADDRESS, succeeds, type Sandbox } from './sandbox.js';

export interface PodOptions {
  /** Default: the name of the object that holds the template. */
  readonly name?: string;
  /** Default: one that no pod has had. */
  readonly address?: string;
  /** Names the volume behind a claim. Default: the pod's name. */
  readonly volume?: string;
}

/**
 * Runs pod templates as a kubelet does, but only when a test asks, so that the test decides order, addresses and DNS records. DNS is an
 * `/etc/hosts` that all pods share.
 */
export class Kubelet {
  /** The ConfigMaps and Secrets that volumes refer to. */
  objects: readonly KubeObject[] = [];
  readonly pods: Pod[] = [];
  private readonly records = new Map([['localhost', '127.0.0.1']]);
  private readonly hostsFile: string;

  constructor(
    private readonly sandbox: Sandbox,
    private readonly image: Image,
  ) {
    this.hostsFile = join(sandbox.directory, 'hosts');
    this.writeRecords();
  }

  /** Gives the pod its network and volumes. `Pod.start` runs its containers. */
  async create(owner: Pick<KubeObject, 'metadata' | 'spec'>, options: PodOptions = {}): Promise<Pod> {
    const { template, serviceName, volumeClaimTemplates = [] } = owner.spec ?? {};
    if (!template) throw new Error(`${owner.metadata.name} has no pod template`);
    const { spec } = template;
    const number = this.pods.length + 2;
    const { name = owner.metadata.name, address = NODE_ADDRESS.replace(/\d+$/, String(number)), volume = name } = options;
    const { runAsUser: uid, runAsGroup: gid, fsGroup } = spec.securityContext;
    const volumes = new Map([
      ...spec.volumes.map((one) => [one.name, this.makeVolume(one, fsGroup)] as const),
      ...volumeClaimTemplates.map(({ metadata }) => [metadata.name, groupDirectory(this.volumePath(volume), fsGroup)] as const),
    ]);
    const link = `pod${number}`;
    const place = ({ volumeMounts }: ContainerSpec): Placement => ({
      image: this.image,
      hostName: name,
      networkNamespace: link,
      sharesPids: spec.hostPID === true || spec.shareProcessNamespace === true,
      uid,
      gid,
      mounts: [
        { source: this.hostsFile, destination: '/etc/hosts', readOnly: true },
        ...volumeMounts.map((mount) => ({ source: volumes.get(mount.name) ?? '', destination: mount.mountPath, readOnly: mount.readOnly })),
      ],
    });
    const pod = new Pod(
      this.sandbox,
      spec,
      { name, address, link, dnsName: `${name}.${serviceName}.${owner.metadata.namespace}.svc` },
      place,
    );
    this.pods.push(pod);
    await this.sandbox.script(
      `ip netns add ${link}`,
      // The MAC address follows from the IP address, so that no neighbor cache has to learn that it has moved.
      `ip link add ${link} type veth peer name eth0 netns ${link} address 02:00:00:00:00:${Number(address.split('.')[3]).toString(16)}`,
      `ip link set ${link} master pods up`,
      `ip -n ${link} address add ${address}/24 dev eth0`,
      `ip -n ${link} link set eth0 up`,
      `ip -n ${link} link set lo up`,
    );
    return pod;
  }

  /** Points the DNS name of a StatefulSet's pod at its address. Until then the name is unknown, or leads to the pod's predecessor. */
  publish({ identity }: Pod): void {
    this.records.set(identity.dnsName, identity.address);
    this.writeRecords();
  }

  /** Where a persistent volume or a hostPath is on this host. */
  volumePath(name: string): string {
    return join(this.sandbox.directory, 'volumes', name);
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.pods.map((pod) => pod.stop('SIGKILL')));
  }

  private writeRecords(): void {
    writeFileSync(this.hostsFile, [...this.records].map(([name, address]) => `${address} ${name}\n`).join(''));
  }

  private makeVolume({ hostPath, projected }: VolumeSpec, fsGroup: number): string {
    if (hostPath) {
      mkdirSync(this.volumePath(hostPath.path), { recursive: true });
      return this.volumePath(hostPath.path);
    }
    const directory = groupDirectory(mkdtempSync(join(this.sandbox.directory, 'volume-')), fsGroup);
    for (const [path, content] of projected?.sources.flatMap((source) => this.filesOf(source)) ?? []) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), content, { mode: projected?.defaultMode });
    }
    return directory;
  }

  private filesOf({ configMap, secret }: Projection): [path: string, content: string | Buffer][] {
    if (!secret) return Object.entries(findObject(this.objects, 'ConfigMap', configMap?.name ?? '').data ?? {});
    const { data = {} } = findObject(this.objects, 'Secret', secret.name);
    const items = secret.items ?? Object.keys(data).map((key) => ({ key, path: key }));
    return items.map(({ key, path }) => [path, Buffer.from(data[key] ?? '', 'base64')]);
  }
}

export class Pod {
  readonly containers: Container[] = [];
  private isConnected = true;

  constructor(
    private readonly sandbox: Sandbox,
    private readonly spec: PodSpec,
    readonly identity: { readonly name: string; readonly address: string; readonly dnsName: string; readonly link: string },
    private readonly place: (container: ContainerSpec) => Placement,
  ) {}

  /** The container that was started last. */
  get main(): Container {
    const container = this.containers.at(-1);
    if (!container) throw new Error(`${this.identity.name} has not started`);
    return container;
  }

  get log(): string {
    return this.containers.map(({ log }) => log).join('');
  }

  /** Runs the init containers, then starts the others. Throws the log when an init container fails. */
  async start(): Promise<this> {
    for (const spec of this.spec.initContainers ?? []) {
      const container = await this.launch(spec);
      if (spec.restartPolicy !== 'Always' && (await container.exited) !== 0) throw new Error(`${spec.name} failed: ${container.log}`);
    }
    for (const spec of this.spec.containers) await this.launch(spec);
    return this;
  }

  /** The status and the body of an HTTP probe of the main container, such as `200 ok`. */
  async probe(kind: 'livenessProbe' | 'readinessProbe'): Promise<string> {
    const { path, port } = this.main.spec[kind]?.httpGet ?? {};
    const number = this.main.spec.ports?.find(({ name }) => name === port)?.containerPort;
    const reply = await this.sandbox
      .script(`exec 3<>/dev/tcp/${this.identity.address}/${number}`, `printf 'GET ${path} HTTP/1.0\\r\\n\\r\\n' >&3`, 'cat <&3')
      .catch(() => 'HTTP/1.0 000 \r\n\r\nno connection');
    return `${reply.split(' ')[1]} ${reply.split('\r\n\r\n')[1]?.trim()}`;
  }

  /** Takes the pod's address off the network: its peers get no reset, as when a node fails. */
  async disconnect(): Promise<void> {
    if (!this.isConnected) return;
    this.isConnected = false;
    await this.sandbox.run('ip', 'link', 'delete', this.identity.link);
  }

  /** Stops the containers, the last one first, and returns the exit status of that one. */
  async stop(signal: NodeJS.Signals): Promise<number | null | undefined> {
    const codes = [];
    for (const container of this.containers.toReversed()) codes.push(await container.stop(signal));
    await this.disconnect();
    return codes[0];
  }

  private async launch(spec: ContainerSpec): Promise<Container> {
    const container = new Container(this.sandbox, spec, this.place(spec));
    this.containers.push(container);
    const command = spec.startupProbe?.exec?.command;
    if (!command) return container;
    await until(() => {
      if (!container.isRunning) throw new Error(`${spec.name} has exited: ${container.log}`);
      return succeeds(container.exec(...command));
    }, 250);
    return container;
  }
}

/** A directory of root that `fsGroup` can write, and whose group new files inherit. */
function groupDirectory(path: string, fsGroup: number): string {
  mkdirSync(path, { recursive: true });
  chownSync(path, 0, fsGroup);
  chmodSync(path, 0o2775);
  return path;
}
