import { formatBytes } from '@daos/console-app/web/format';
import { useState, type ReactNode } from 'react';

import { Dialog, FormDialog, PagedList, formatExactDate } from '../controls';
import type { Fields } from '../s3/signature';
import { abortAll, abortUnfinished, listUnfinished, storedBytesOf, type Unfinished } from '../s3/unfinished';
import type { Work } from '../s3/work';
import { useSession } from '../session';
import { useLoad, usePages } from '../use_load';
import { reporting } from './change';

interface Scope {
  readonly bucket: string;
  readonly prefix: string;
}

export function UnfinishedDialog({ onClose, ...scope }: Scope & { readonly onClose: () => void }): ReactNode {
  const { client } = useSession();
  const [revision, setRevision] = useState(0);
  const [aborted, setAborted] = useState<Unfinished | 'all'>();
  const abort = (which: Unfinished | 'all', work: Work): Promise<void> =>
    reporting(which === 'all' ? abortAll(client, scope, work) : abortUnfinished(client, which, work.signal), () =>
      setRevision(revision + 1),
    );
  return (
    <Dialog title="Unfinished uploads" isPanel onClose={onClose}>
      <p className="muted">Their parts take space until they are completed or aborted. Some may still be running, here or elsewhere.</p>
      <Uploads key={revision} scope={scope} onAbort={setAborted} />
      {aborted && (
        <FormDialog
          title={aborted === 'all' ? `Abort all uploads to ${scope.bucket}/${scope.prefix}?` : `Abort the upload of ${aborted.key}?`}
          verb="Abort"
          isDangerous
          onSubmit={(_, work) => abort(aborted, work)}
          onClose={() => setAborted(undefined)}
        >
          <p>The stored parts are lost, and an upload that is still running fails. Existing files stay.</p>
        </FormDialog>
      )}
    </Dialog>
  );
}

function Uploads({ scope, onAbort }: { readonly scope: Scope; readonly onAbort: (which: Unfinished | 'all') => void }): ReactNode {
  const { client, account } = useSession();
  const { items, ...pages } = usePages<Unfinished, Fields>((after, signal) => listUnfinished(client, scope, after, signal));
  const mayAbort = !account.key.isReadOnly;
  return (
    <>
      <PagedList
        title={`In ${scope.bucket}/${scope.prefix}`}
        isEmpty={items.length === 0}
        emptyText="No upload is unfinished."
        moreText="Show more"
        {...pages}
      >
        {items.map((upload) => (
          <li key={upload.uploadId}>
            <Description upload={upload} />
            {mayAbort && (
              <button type="button" aria-label={`Abort the upload of ${upload.key}`} onClick={() => onAbort(upload)}>
                Abort
              </button>
            )}
          </li>
        ))}
      </PagedList>
      {mayAbort && items.length > 1 && (
        <div className="actions end">
          <button type="button" className="bad toned" onClick={() => onAbort('all')}>
            Abort all
          </button>
        </div>
      )}
    </>
  );
}

function Description({ upload }: { readonly upload: Unfinished }): ReactNode {
  const { client } = useSession();
  const { value: bytes } = useLoad((signal) => storedBytesOf(client, upload, signal), upload);
  return (
    <span className="name">
      <bdi>{upload.key}</bdi>
      <span className="muted note">
        started {formatExactDate(upload.startedMs)}
        {bytes !== undefined && ` · ${formatBytes(bytes)} stored`}
      </span>
    </span>
  );
}
