import { formatBytes, plural } from '@daos/console-app/web/format';
import type { ReactNode } from 'react';

import { Dialog, Failure, Progress } from '../controls';
import { OWN_LINK_SECONDS, save } from '../files/file_actions';
import { archiveNameOf, archiveOf, summaryOf } from '../s3/archive';
import type { Place } from '../s3/listing';
import { useSession } from '../session';
import { useLoad } from '../use_load';

interface ArchiveProps {
  readonly place: Place;
  readonly keys: readonly string[];
  readonly onClose: () => void;
}

export function ArchiveDialog({ place, keys, onClose }: ArchiveProps): ReactNode {
  const { client } = useSession();
  const { value: summary, error, isLoading } = useLoad(async (signal) => summaryOf(client, archiveOf(place, keys), signal), keys);
  const start = (): void => {
    save(client.link(archiveOf(place, keys), OWN_LINK_SECONDS));
    onClose();
  };
  return (
    <Dialog title={`Download ${archiveNameOf(place, keys)}`} onClose={onClose}>
      <Progress text={isLoading ? 'Counting files…' : undefined} />
      {summary && (
        <p>
          {plural(summary.files, 'file')}, {formatBytes(summary.bytes)}. The browser shows the progress of the download, and can cancel it.
        </p>
      )}
      {summary?.firstUnreadable !== undefined && (
        <Failure error={`It leaves out ${plural(summary.unreadable, 'file')} that you may not read, such as ${summary.firstUnreadable}.`} />
      )}
      <Failure error={error} />
      <div className="actions end">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        {summary && (
          <button type="button" className="primary busy" onClick={start} autoFocus>
            Download
          </button>
        )}
      </div>
    </Dialog>
  );
}
