import { mkdir, rmdir } from 'node:fs/promises';
import { isAbsolute } from 'node:path';

import { getLogger } from '@daos/gurt';
import { NodeServiceCapability_RPC_Type as Rpc, type NodeService } from '@daos/proto/csi/csi';
import { status } from '@grpc/grpc-js';

import { Exclusive } from '../exclusive.js';
import type { Methods } from '../server.js';
import { CsiError, required } from '../status.js';
import { contentOf, mountOptionsOf } from './mount_options.js';
import type { MounterClient } from './mounter_client.js';
import { bind, detach, mountAt } from './mounts.js';
import { volumeStatistics } from './statistics.js';

const log = getLogger('misc');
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
      await stage(mounter, pathOf(stagingTargetPath, 'staging'), mountOptionsOf(volumeId, volumeCapability).words);
      return {};
    },

    async nodeUnstageVolume({ volumeId, stagingTargetPath }) {
      required(volumeId, 'the volume ID');
      await mounter.unmount(pathOf(stagingTargetPath, 'staging'));
      return {};
    },

    async nodePublishVolume({ volumeId, stagingTargetPath, targetPath, volumeCapability, readonly }) {
      const [target, staging] = [pathOf(targetPath, 'target'), pathOf(stagingTargetPath, 'staging')];
      const { words, flags } = mountOptionsOf(volumeId, volumeCapability);
      await exclusive.run(target, async () => {
        // the kubelet does not stage a volume again after its dfuse has crashed
        await stage(mounter, staging, words);
        await publish(staging, target, readonly ? [...flags, 'ro'] : flags);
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

/** A running dfuse cannot change its options, so it is used as it is if it shows the same files. Its mounter reports its arguments. */
async function stage(mounter: MounterClient, staging: string, words: string[]): Promise<void> {
  await mounter.mount(staging, words).catch((error: unknown) => {
    const isRunning = error instanceof CsiError && error.code === status.ALREADY_EXISTS;
    if (!isRunning || contentOf(error.message) !== contentOf(words.join(' '))) throw error;
    log.warn(`${error.message}; they stay in force until the node's last pod has released the volume`);
  });
}

async function publish(staging: string, target: string, flags: readonly string[]): Promise<void> {
  const [staged, present] = [await mountAt(staging), await mountAt(target)];
  if (!staged) throw new CsiError('FAILED_PRECONDITION', `the mount at ${staging} is not visible to the plugin: check mountPropagation`);
  const isReadOnly = flags.includes('ro') || staged.options.includes('ro');
  if (present && (present.source !== staged.source || present.options.includes('ro') !== isReadOnly)) {
    throw new CsiError('ALREADY_EXISTS', `${target} is a mount of ${present.source} with the options ${present.options.join()}`);
  }
  if (present?.device === staged.device) return;
  await detach(target);
  await mkdir(target, { recursive: true, mode: 0o750 });
  await bind(staged, target, flags);
}

function pathOf(path: string, what: string): string {
  if (isAbsolute(required(path, `the ${what} path`))) return path;
  throw new CsiError('INVALID_ARGUMENT', `the ${what} path ${JSON.stringify(path)} is not absolute`);
}
