import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { ControllerService, VolumeCapability_AccessMode_Mode as Mode } from '@daos/proto/csi/csi';
import { Server, ServerCredentials, type MethodDefinition, type handleUnaryCall } from '@grpc/grpc-js';

import { csiCall } from '../csi.js';
import type { Cluster } from './cluster.js';
import type { ClusterNode } from './cluster_node.js';
import { quantity } from './objects.js';

/** The programs of the sidecar containers, by their names in the chart's values. */
export const SIDECARS = { provisioner: 'csi-provisioner', resizer: 'csi-resizer', registrar: 'csi-node-driver-registrar' };

const DRIVER = 'csi.daos.io';
const STORAGE_CLASS = 'daos';
const POLL_MS = 3000;

interface Item {
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string; readonly uid: string };
  readonly spec: {
    readonly nodeName: string;
    readonly storageClassName: string;
    readonly resources: { readonly requests: { readonly storage: string } };
    readonly capacity: { readonly storage: string };
    readonly csi: { readonly volumeHandle: string };
  };
  readonly status: { readonly phase: string };
}

/** Does the work of `SIDECARS` from outside their pods, on a machine that lacks them. Neither Debian nor conda-forge has them. */
export class SidecarStandIn {
  private readonly registrars = new Map<ClusterNode, Server>();
  private readonly running: Promise<void>;
  private isStopped = false;

  constructor(private readonly cluster: Cluster) {
    this.running = this.run();
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.running;
    for (const server of this.registrars.values()) server.forceShutdown();
  }

  private async run(): Promise<void> {
    while (!this.isStopped) {
      for (const node of this.cluster.nodes) this.register(node);
      // as the real ones do, it tries again until the controller and the pool exist
      await this.reconcile().catch(() => undefined);
      await setTimeout(POLL_MS);
    }
  }

  /** The kubelet asks each socket in its registration directory for a plugin's name and endpoint. */
  private register(node: ClusterNode): void {
    const endpoint = `kubelet/plugins/${DRIVER}/csi.sock`;
    if (this.registrars.has(node) || !existsSync(join(node.directory, 'lib', endpoint))) return;
    const fields = ['CSIPlugin', DRIVER, `/var/lib/${endpoint}`, '1.0.0'];
    const info = Buffer.concat(fields.flatMap((text, index) => [Buffer.of(((index + 1) << 3) | 2, text.length), Buffer.from(text)]));
    const server = new Server();
    for (const [name, reply] of Object.entries({ GetInfo: info, NotifyRegistrationStatus: Buffer.alloc(0) })) {
      const handler: handleUnaryCall<Buffer, Buffer> = (_call, done) => done(null, reply);
      server.addService({ [name]: rawMethod(`/pluginregistration.Registration/${name}`) }, { [name]: handler });
    }
    const socket = join(node.directory, 'lib/kubelet/plugins_registry/daos.sock');
    server.bindAsync(`unix:${socket}`, ServerCredentials.createInsecure(), () => undefined);
    this.registrars.set(node, server);
  }

  private async reconcile(): Promise<void> {
    const { cluster } = this;
    const items = (await this.list('pvc,pv')).filter(({ spec }) => spec.storageClassName === STORAGE_CLASS);
    for (const { kind, metadata, spec, status } of items) {
      if (kind === 'PersistentVolume') {
        if (status.phase !== 'Released') continue;
        await csiCall(await this.controller(), ControllerService.deleteVolume, { volumeId: spec.csi.volumeHandle });
        await cluster.kubectl('delete', 'pv', metadata.name);
        continue;
      }
      const { storage } = spec.resources.requests;
      const capacityRange = { requiredBytes: BigInt(quantity(storage)), limitBytes: 0n };
      const name = `pvc-${metadata.uid}`;
      const volume = items.find((item) => item.metadata.name === name);
      if (!volume) {
        const parameters = JSON.parse(await cluster.kubectl('get', 'sc', STORAGE_CLASS, '--output=jsonpath={.parameters}')) as object;
        const capability = { block: undefined, mount: { fsType: '', mountFlags: [] }, accessMode: { mode: Mode.MULTI_NODE_MULTI_WRITER } };
        const request = { name, capacityRange, parameters: { ...parameters }, volumeCapabilities: [capability] };
        const created = await csiCall(await this.controller(), ControllerService.createVolume, request);
        const claimRef = { namespace: metadata.namespace, name: metadata.name, uid: metadata.uid };
        const csi = { driver: DRIVER, volumeHandle: created.volume?.volumeId };
        const bound = { storageClassName: STORAGE_CLASS, accessModes: ['ReadWriteMany'], capacity: { storage }, claimRef, csi };
        await cluster.apply({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec: bound });
      } else if (volume.spec.capacity.storage !== storage) {
        const request = { volumeId: volume.spec.csi.volumeHandle, capacityRange };
        await csiCall(await this.controller(), ControllerService.controllerExpandVolume, request);
        const patch = (part: string): string => `--patch=${JSON.stringify({ [part]: { capacity: { storage } } })}`;
        await cluster.kubectl('patch', 'pvc', metadata.name, `--namespace=${metadata.namespace}`, '--subresource=status', patch('status'));
        await cluster.kubectl('patch', 'pv', name, patch('spec'));
      }
    }
  }

  /** The controller's socket, through a link: its own path is too long for an address. */
  private async controller(): Promise<string> {
    const { directory } = this.cluster.sandbox;
    const [pod] = await this.list('pods', '--selector=app.kubernetes.io/component=csi-controller');
    if (!pod) throw new Error('the controller has no pod');
    const link = join(directory, 'controller');
    rmSync(link, { force: true });
    symlinkSync(join(directory, pod.spec.nodeName, 'lib/kubelet/pods', pod.metadata.uid, 'volumes/kubernetes.io~empty-dir/socket'), link);
    return join(link, 'csi.sock');
  }

  private async list(...args: string[]): Promise<Item[]> {
    return (JSON.parse(await this.cluster.kubectl('get', ...args, '--all-namespaces', '--output=json')) as { items: Item[] }).items;
  }
}

function rawMethod(path: string): MethodDefinition<Buffer, Buffer> {
  const same = (bytes: Buffer): Buffer => bytes;
  const codecs = { requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same };
  return { path, requestStream: false, responseStream: false, ...codecs };
}
