import { formatBytes } from '@daos/console-app/web/format';
import { useState, type ReactNode } from 'react';

import { Dialog, Failure, formatExactDate } from '../controls';
import { DeleteDialog } from '../dialogs/delete';
import type { Snapshot } from '../s3/buckets';
import { nameOf } from '../s3/listing';
import { detailsOf, type Source } from '../s3/objects';
import { useSession } from '../session';
import { useLoad } from '../use_load';
import { EraseDialog, RestoreDialog, ShareDialog, download } from './file_actions';
import { SnapshotCopies, Versions, copyIn, type Copy } from './history';
import { Preview } from './preview';

interface FileDialogProps {
  readonly source: Source;
  readonly snapshots: readonly Snapshot[];
  readonly onChange: () => void;
  readonly onClose: () => void;
}

/** A file, or one of its earlier copies, with its history. */
export function FileDialog({ source: opened, snapshots, onChange, onClose }: FileDialogProps): ReactNode {
  const { client, account } = useSession();
  const { bucket, key } = opened;
  const [file] = useState<Source>({ bucket, key });
  const [shown, setShown] = useState<Copy | undefined>(
    () => snapshots.filter(({ epoch }) => epoch === opened.snapshot).map((each) => copyIn(file, each))[0],
  );
  const [action, setAction] = useState<'share' | 'delete' | 'erase'>();
  const [restored, setRestored] = useState<Copy>();
  const [revision, setRevision] = useState(0);
  const source = shown?.source ?? file;
  const { value: details, error, isLoading } = useLoad((signal) => detailsOf(client, source, signal), [source, revision]);
  const onRestore = account.key.isReadOnly ? undefined : setRestored;
  const onRestored = (isComplete: boolean): void => {
    if (isComplete) setShown(undefined);
    setRevision(revision + 1);
    onChange();
  };
  const onErased = (isComplete: boolean): void => {
    if (isComplete) setAction(undefined);
    onRestored(isComplete);
  };
  const onDeleted = (isComplete: boolean): void => {
    onChange();
    if (isComplete) onClose();
  };
  const history = { file, shown, onShow: setShown, onRestore };
  return (
    <Dialog title={nameOf(key)} isPanel onClose={onClose}>
      <div className="toolbar">
        <span className="muted" role="status">
          {details && `${formatBytes(details.size)} · modified ${formatExactDate(details.modifiedMs)}`}
        </span>
        {details && (
          <div className="actions">
            {!shown && onRestore && (
              <button type="button" className="bad toned" onClick={() => setAction('delete')}>
                Delete
              </button>
            )}
            {shown?.source.versionId !== undefined && onRestore && (
              <button type="button" className="bad toned" onClick={() => setAction('erase')}>
                Delete version
              </button>
            )}
            <button type="button" onClick={() => setAction('share')}>
              Share
            </button>
            <button type="button" className="primary busy" onClick={() => download(client, source)}>
              Download
            </button>
          </div>
        )}
      </div>
      {shown && (
        <p className="card notice busy">
          This is the {shown.label}.{' '}
          <button type="button" className="link" onClick={() => setShown(undefined)}>
            Show the current file
          </button>
        </p>
      )}
      <div className="preview" role="group" aria-label="Preview">
        {details && <Preview key={JSON.stringify(source)} source={source} details={details} />}
        {!details && !error && (
          <p className="muted">{isLoading ? 'Loading…' : 'This file is deleted. The copies that remain of it are listed below.'}</p>
        )}
        <Failure error={error} />
      </div>
      <Versions key={revision} {...history} />
      <SnapshotCopies key={`of ${snapshots.length}`} snapshots={snapshots} {...history} />
      {action === 'share' && <ShareDialog source={source} onClose={() => setAction(undefined)} />}
      {action === 'delete' && <DeleteDialog bucket={bucket} keys={[key]} onChange={onDeleted} onClose={() => setAction(undefined)} />}
      {action === 'erase' && shown && <EraseDialog {...shown} onChange={onErased} onClose={() => setAction(undefined)} />}
      {restored && <RestoreDialog {...restored} onChange={onRestored} onClose={() => setRestored(undefined)} />}
    </Dialog>
  );
}
