import { promisify } from 'node:util';

import { DaosError } from '@daos/common';
import { errorMessage } from '@daos/gurt';

const BLKID_FOUND_NOTHING = 2;
const BLKID_FOUND_SEVERAL = 8;

export interface DeviceContent {
  /** Such as `a file system (ext4)`. */
  readonly description: string;
  readonly type?: string;
  readonly label?: string | undefined;
}

export async function signatureOf(path: string): Promise<string | undefined> {
  return (await contentOf(path))?.description;
}

/** What util-linux recognizes on a device. */
export async function contentOf(path: string): Promise<DeviceContent | undefined> {
  const { execFile } = await import('node:child_process');
  const env = { PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  try {
    const { stdout } = await promisify(execFile)('blkid', ['-p', '-o', 'export', path], { env });
    const [table, type, usage, label] = ['PTTYPE', 'TYPE', 'USAGE', 'LABEL'].map(
      (name) => new RegExp(`^${name}=(.*)`, 'm').exec(stdout)?.[1],
    );
    if (type !== undefined) return { description: `${usage === 'filesystem' ? 'a file system' : 'a volume'} (${type})`, type, label };
    return table ? { description: `a partition table (${table})` } : undefined;
  } catch (cause) {
    const { code, stderr } = cause as { code?: unknown; stderr?: string };
    if (code === BLKID_FOUND_NOTHING && !stderr) return undefined;
    if (code === BLKID_FOUND_SEVERAL) return { description: 'signatures of several file systems' };
    throw new DaosError('IO', `cannot check what ${path} holds with blkid, of util-linux: ${errorMessage(cause)}`, { cause });
  }
}
