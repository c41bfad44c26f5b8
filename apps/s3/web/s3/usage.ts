import { formatBytes, plural } from '@daos/console-app/web/format';

import type { Client } from './client';
import { histories, isDirectory } from './listing';
import type { Work } from './work';

export interface Amount {
  count: number;
  bytes: number;
}

/** The sizes of files, without redundancy, snapshots and unfinished uploads. */
export interface Usage {
  readonly current: Amount;
  /** Also the versions of deleted files. */
  readonly old: Amount;
}

/** Sums what the key can list below a prefix. */
export async function usageOf(client: Client, bucket: string, prefix: string, work: Work): Promise<Usage> {
  const { current, old }: Usage = { current: { count: 0, bytes: 0 }, old: { count: 0, bytes: 0 } };
  for await (const batch of histories(client, { bucket, prefix, isFile: false }, work.signal)) {
    for (const { key, size, isLatest } of batch.flatMap(({ versions }) => versions)) {
      if (size === undefined || isDirectory(key)) continue;
      const amount = isLatest ? current : old;
      amount.count++;
      amount.bytes += size;
    }
    work.report(`${plural(current.count, 'file')} counted, ${formatBytes(current.bytes + old.bytes)} so far`);
  }
  return { current, old };
}
