import { execFile } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';

import { VolumeUsage_Unit as Unit, type NodeGetVolumeStatsResponse } from '@daos/proto/csi/csi';

const TIMEOUT_MS = 20_000;

/** The space and the condition of a mounted volume. A child process asks, because the call cannot be interrupted. */
export async function volumeStatistics(path: string): Promise<NodeGetVolumeStatsResponse> {
  const env = { ...process.env, LC_ALL: 'C' };
  const asking = promisify(execFile)('stat', ['--file-system', '--format=%S %b %f %a %c %d', path], { env, timeout: TIMEOUT_MS });
  const reply = asking.then(
    ({ stdout }) => healthy(stdout),
    ({ stderr, message }: Error & { stderr?: string }) => abnormal(stderr?.trim() || message),
  );
  return Promise.race([
    reply,
    setTimeout(TIMEOUT_MS, abnormal(`no reply within ${TIMEOUT_MS / 1000} s; see "dmg system query"`), { ref: false }),
  ]);
}

function healthy(fields: string): NodeGetVolumeStatsResponse {
  const [blockBytes = 0n, blocks = 0n, free = 0n, available = 0n, files = 0n, freeFiles = 0n] = fields.trim().split(' ').map(BigInt);
  return {
    usage: [
      { unit: Unit.BYTES, total: blocks * blockBytes, used: (blocks - free) * blockBytes, available: available * blockBytes },
      { unit: Unit.INODES, total: files, used: files - freeFiles, available: freeFiles },
    ],
    volumeCondition: { abnormal: false, message: 'the volume is mounted' },
  };
}

/** The kubelet discards a reply without usage, and the condition with it. */
function abnormal(reason: string): NodeGetVolumeStatsResponse {
  const hasEnded = reason.includes('Transport endpoint is not connected');
  const message = hasEnded ? 'dfuse has ended, or its handle was evicted: delete the pod to mount the volume again' : reason;
  return { usage: [{ unit: Unit.BYTES, total: 0n, used: 0n, available: 0n }], volumeCondition: { abnormal: true, message } };
}
