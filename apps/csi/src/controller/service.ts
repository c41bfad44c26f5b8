import { isDeepStrictEqual } from 'node:util';

import { LruMap } from '@daos/gurt';
import {
  ControllerServiceCapability_RPC_Type as Rpc,
  type ControllerService,
  type CreateVolumeRequest,
  type VolumeContentSource,
} from '@daos/proto/csi/csi';

import { capabilityFault, checkCapability } from '../capabilities.js';
import { Exclusive } from '../exclusive.js';
import { parseSnapshotId, parseVolumeId, snapshotIdOf, volumeIdOf, type SnapshotId, type VolumeId } from '../ids.js';
import type { Methods } from '../server.js';
import { required } from '../status.js';
import type { Copies } from './copy/copies.js';
import { createVolume, type VolumeRequest } from './create_volume.js';
import { checkNoParameters, parseVolumeParameters } from './parameters.js';
import { createSnapshot, deleteSnapshot } from './snapshots.js';
import type { System } from './system.js';
import { openVolume } from './volume_record.js';
import { deleteVolume, expandVolume } from './volumes.js';

const CAPABILITIES = [Rpc.CREATE_DELETE_VOLUME, Rpc.CREATE_DELETE_SNAPSHOT, Rpc.CLONE_VOLUME, Rpc.EXPAND_VOLUME];

const UNREPORTED_MAX = 1024;

/** It needs no state: all that it knows of a volume is in the volume's pool. */
export function controllerMethods(system: System, copies: Copies): Methods<ControllerService> {
  const exclusive = new Exclusive();
  /** By name: failures of CreateVolume after its caller's deadline. Kubernetes repeats the call until it gets a final status. */
  const unreported = new LruMap<string, { readonly wanted: VolumeRequest; readonly error: unknown }>(UNREPORTED_MAX);
  return {
    controllerGetCapabilities: () => ({ capabilities: CAPABILITIES.map((type) => ({ rpc: { type } })) }),

    async createVolume(request, call) {
      const wanted = volumeRequestOf(request);
      const earlier = unreported.get(request.name);
      unreported.delete(request.name);
      if (earlier && isDeepStrictEqual(earlier.wanted, wanted)) throw earlier.error;
      const volume = await exclusive.run(`the volume named ${request.name}`, () =>
        createVolume(system, copies, wanted).catch((error: unknown) => {
          if (call?.cancelled) unreported.set(request.name, { wanted, error });
          throw error;
        }),
      );
      return { volume: { ...volume, contentSource: request.volumeContentSource } };
    },

    async deleteVolume({ volumeId }) {
      const id = parseVolumeId(volumeId);
      if (id) await exclusive.run(`volume ${volumeId}`, () => deleteVolume(system, id));
      return {};
    },

    async validateVolumeCapabilities({ volumeId, volumeCapabilities }) {
      const faults = required(volumeCapabilities, 'a volume capability').flatMap((capability) => capabilityFault(capability) ?? []);
      const id = volumeIdOf(volumeId);
      await using pool = await system.connect(id.pool);
      await using container = await openVolume(pool, id.container, 'ro');
      if ((await container.query()).layoutType !== 'POSIX') faults.push(`${volumeId} is not a POSIX container`);
      return { confirmed: faults.length === 0 ? { volumeCapabilities } : undefined, message: faults.join('; ') };
    },

    async controllerExpandVolume({ volumeId, capacityRange }) {
      const [capacity, id] = [required(capacityRange, 'the capacity range'), volumeIdOf(volumeId)];
      const capacityBytes = await exclusive.run(`volume ${volumeId}`, () => expandVolume(system, id, capacity));
      return { capacityBytes, nodeExpansionRequired: false };
    },

    async createSnapshot({ name, sourceVolumeId, parameters }) {
      required(name, 'the name');
      checkNoParameters(parameters, 'VolumeSnapshotClass');
      return { snapshot: await exclusive.run(`volume ${sourceVolumeId}`, () => createSnapshot(system, sourceVolumeId, name)) };
    },

    async deleteSnapshot({ snapshotId }) {
      const id = parseSnapshotId(snapshotId);
      if (id) await exclusive.run(`volume ${id.pool}/${id.container}`, () => deleteSnapshot(system, id));
      return {};
    },
  };
}

function volumeRequestOf(request: CreateVolumeRequest): VolumeRequest {
  const name = required(request.name, 'the name');
  required(request.volumeCapabilities, 'a volume capability').forEach(checkCapability);
  checkNoParameters(request.mutableParameters, 'VolumeAttributesClass');
  const { pool, props, format } = parseVolumeParameters(request.parameters);
  const [text, source] = sourceOf(request.volumeContentSource) ?? [];
  const record = { name, props, format: { ...format }, ...(text !== undefined && { source: text }) };
  return { pool, record, source, capacity: request.capacityRange ?? { requiredBytes: 0n, limitBytes: 0n } };
}

function sourceOf(given: VolumeContentSource | undefined): [text: string, id: VolumeId | SnapshotId] | undefined {
  if (given?.snapshot) return [given.snapshot.snapshotId, snapshotIdOf(given.snapshot.snapshotId)];
  return given?.volume && [given.volume.volumeId, volumeIdOf(given.volume.volumeId)];
}
