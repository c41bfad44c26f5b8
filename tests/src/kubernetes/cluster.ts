import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';

import { pollUntil } from '@daos/gurt';

import { ApiServer } from './api_server.js';
import { CgroupTree } from './cgroup_tree.js';
import { ClusterNode } from './cluster_node.js';
import { Sandbox } from './sandbox.js';

const START_TIMEOUT_MS = 300_000;

/** Kubernetes in a sandbox: the control plane, CoreDNS, and nodes that each have one local volume of the default storage class. */
export class Cluster {
  readonly nodes: readonly ClusterNode[];
  private readonly cgroups: CgroupTree[] = [];

  private constructor(
    readonly sandbox: Sandbox,
    nodeCount: number,
  ) {
    this.nodes = Array.from({ length: nodeCount }, (_, index) => new ClusterNode(sandbox, index));
  }

  /** `images` are archives, one of them that of `localhost/pause:test`. */
  static async start(nodeCount: number, images: readonly string[]): Promise<Cluster> {
    const cluster = new Cluster(await Sandbox.start(), nodeCount);
    try {
      await ApiServer.start(cluster.sandbox);
      cluster.startControllers();
      await cluster.startNodes(images);
      await cluster.addVolumes();
      return cluster;
    } catch (error) {
      await cluster.remove();
      throw error;
    }
  }

  kubectl(...args: string[]): Promise<string> {
    return this.sandbox.run('kubectl', ...args);
  }

  async apply(...items: object[]): Promise<void> {
    const file = join(this.sandbox.directory, 'objects.json');
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await this.kubectl('apply', `--filename=${file}`);
  }

  async remove(): Promise<void> {
    await this.sandbox.remove();
    for (const tree of this.cgroups) tree.remove();
  }

  private startControllers(): void {
    const path = (name: string): string => join(this.sandbox.directory, '.kube', name);
    for (const program of ['kube-controller-manager', 'kube-scheduler']) {
      const flags = [`--kubeconfig=${path('config')}`, '--leader-elect=false', '--secure-port=0'];
      const own =
        program === 'kube-scheduler'
          ? []
          : [`--flex-volume-plugin-dir=${path('volume-plugins')}`, `--root-ca-file=${path('apiserver.crt')}`];
      this.sandbox.background([program, ...flags, ...own], path(`${program}.log`));
    }
    // The lifetime of records is that of kubeadm's configuration.
    writeFileSync(path('Corefile'), `.:53 {\n kubernetes cluster.local {\n kubeconfig ${path('config')} test\n ttl 30\n }\n cache 30\n}\n`);
    this.sandbox.background(['coredns', '-conf', path('Corefile')], path('coredns.log'));
  }

  private async startNodes(images: readonly string[]): Promise<void> {
    for (const node of this.nodes) {
      const tree = CgroupTree.create(`${basename(this.sandbox.directory)}-${node.name}`);
      this.cgroups.push(tree);
      await node.start(tree, images, this.nodes);
    }
    const areReady = async () => (await this.kubectl('get', 'nodes')).match(/ Ready /g)?.length === this.nodes.length;
    if (await pollUntil(areReady, { everyMs: 2000, timeoutMs: START_TIMEOUT_MS })) return;
    const logs = await this.sandbox.script(`tail ${this.sandbox.directory}/node-0/log/*.log`);
    throw new Error(`the nodes are not ready:\n${logs}`);
  }

  private addVolumes(): Promise<void> {
    const storageClass = {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'StorageClass',
      metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
      provisioner: 'kubernetes.io/no-provisioner',
      volumeBindingMode: 'WaitForFirstConsumer',
    };
    for (const { directory } of this.nodes) mkdirSync(join(directory, 'lib/volume'));
    const volumes = this.nodes.map(({ name }) => ({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name },
      spec: {
        storageClassName: 'local',
        accessModes: ['ReadWriteOnce'],
        capacity: { storage: '50Gi' },
        local: { path: '/var/lib/volume' },
        nodeAffinity: {
          required: { nodeSelectorTerms: [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [name] }] }] },
        },
      },
    }));
    return this.apply(storageClass, ...volumes);
  }
}
