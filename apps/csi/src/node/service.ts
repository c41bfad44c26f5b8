import { mkdir, rmdir } from 'node:fs/promises';
import { isAbsolute } from 'node:path';

import { NodeServiceCapability_RPC_Type as Rpc, type NodeService, type VolumeCapability } from '@daos/proto/csi/csi';

import { checkCapability, isReaderOnly } from '../capabilities.js';
import { Exclusive } from '../exclusive.js';
import { volumeIdOf } from '../ids.js';
import type { Methods } from '../server.js';
import { CsiError, required } from '../status.js';
import type { MounterClient } from './mounter_client.js';
import { bind, detach, mountAt } from './mounts.js';
import { volumeStatistics } from './statistics.js';

const CAPABILITIES = [Rpc.STAGE_UNSTAGE_VOLUME, Rpc.GET_VOLUME_STATS, Rpc.VOLUME_CONDITION];

/**
 * A volume is staged by one dfuse per node, and published to each pod by a bind mount. The mounter runs dfuse, and the kernel has the
 * rest of the state, so this process can end at any time.
 */
export function nodeMethods(nodeId: string, mounter: MounterClient): Methods<NodeService> {
  const exclusive = new Exclusive();
  return {
    nodeGetCapabilities: () => ({ capabilities: CAPABILITIES.map((type) => ({ rpc: { type } })) }),
    nodeGetInfo: () => ({ nodeId }),

    async nodeStageVolume({ volumeId, stagingTargetPath, volumeCapability }) {
      await mounter.mount(pathOf(stagingTargetPath, 'staging'), dfuseArguments(volumeId, volumeCapability));
      return {};
    },

    async nodeUnstageVolume({ volumeId, stagingTargetPath }) {
      required(volumeId, 'the volume ID');
      await mounter.unmount(pathOf(stagingTargetPath, 'staging'));
      return {};
    },

    async nodePublishVolume({ volumeId, stagingTargetPath, targetPath, volumeCapability, readonly }) {
      const [target, staging] = [pathOf(targetPath, 'target'), pathOf(stagingTargetPath, 'staging')];
      const words = dfuseArguments(volumeId, volumeCapability);
      await exclusive.run(target, async () => {
        // the kubelet does not stage a volume again after its dfuse has crashed
        await mounter.mount(staging, words);
        await publish(staging, target, readonly);
      });
      return {};
    },

    async nodeUnpublishVolume({ volumeId, targetPath }) {
      required(volumeId, 'the volume ID');
      const target = pathOf(targetPath, 'target');
      await exclusive.run(target, async () => {
        await detach(target);
        await rmdir(target).catch((error: NodeJS.ErrnoException) => (error.code === 'ENOENT' ? undefined : Promise.reject(error)));
      });
      return {};
    },

    async nodeGetVolumeStats({ volumeId, volumePath }) {
      required(volumeId, 'the volume ID');
      const entry = await mountAt(required(volumePath, 'the volume path'));
      if (!entry?.type.endsWith('.daos')) throw new CsiError('NOT_FOUND', `volume ${volumeId} is not mounted at ${volumePath}`);
      return volumeStatistics(entry.directory);
    },
  };
}

function dfuseArguments(volumeId: string, given: VolumeCapability | undefined): string[] {
  const capability = required(given, 'the volume capability');
  checkCapability(capability);
  const { pool, container } = volumeIdOf(volumeId);
  const options = (capability.mount?.mountFlags ?? []).flatMap((flag) => ['-o', flag]);
  // dfuse has access to all volumes, so a link that a pod creates must not be followed
  const fixed = ['--multi-user', '--disable-links', ...(isReaderOnly(capability) ? ['--read-only'] : [])];
  return [`--pool=${pool}`, `--container=${container}`, ...fixed, ...options];
}

async function publish(staging: string, target: string, wantsReadOnly: boolean): Promise<void> {
  const [staged, present] = [await mountAt(staging), await mountAt(target)];
  if (!staged) throw new CsiError('FAILED_PRECONDITION', `the mount at ${staging} is not visible to the plugin: check mountPropagation`);
  const isReadOnly = wantsReadOnly || staged.options.includes('ro');
  if (present && (present.source !== staged.source || present.options.includes('ro') !== isReadOnly)) {
    throw new CsiError('ALREADY_EXISTS', `${target} is a mount of ${present.source} with the options ${present.options.join()}`);
  }
  if (present?.device === staged.device) return;
  await detach(target);
  await mkdir(target, { recursive: true, mode: 0o750 });
  await bind(staged, target, isReadOnly);
}

function pathOf(path: string, what: string): string {
  if (isAbsolute(required(path, `the ${what} path`))) return path;
  throw new CsiError('INVALID_ARGUMENT', `the ${what} path ${JSON.stringify(path)} is not absolute`);
}
