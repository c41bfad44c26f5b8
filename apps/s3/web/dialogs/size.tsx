import { formatBytes, plural } from '@daos/console-app/web/format';
import type { ReactNode } from 'react';

import { Dialog, Failure, Progress } from '../controls';
import { usageOf } from '../s3/usage';
import { useSession } from '../session';
import { useLoad } from '../use_load';

interface SizeProps {
  readonly bucket: string;
  readonly prefix: string;
  readonly onClose: () => void;
}

export function SizeDialog({ bucket, prefix, onClose }: SizeProps): ReactNode {
  const { client } = useSession();
  const { value: usage, error, isLoading, progress } = useLoad((_, work) => usageOf(client, bucket, prefix, work), [bucket, prefix]);
  return (
    <Dialog title={`Size of ${bucket}/${prefix}`} onClose={onClose}>
      <Progress text={isLoading ? (progress ?? 'Counting files…') : undefined} onCancel={onClose} />
      {usage && (
        <>
          <dl className="amounts">
            <dt>Current files</dt>
            <dd>{`${formatBytes(usage.current.bytes)} in ${plural(usage.current.count, 'file')}`}</dd>
            <dt>Earlier versions and deleted files</dt>
            <dd>{`${formatBytes(usage.old.bytes)} in ${plural(usage.old.count, 'version')}`}</dd>
          </dl>
          <p className="muted">This counts what you can list. Snapshots, unfinished uploads and redundancy take further space.</p>
        </>
      )}
      <Failure error={error} />
    </Dialog>
  );
}
