import { formatBytes, formatCount, plural } from '@daos/console-app/web/format';
import { Badge, Bar } from '@daos/console-app/web/widgets';
import { useEffect, useMemo, useSyncExternalStore, type ReactNode } from 'react';

import { Failure, Glyph, messageOf } from '../controls';
import type { Batch } from '../s3/uploader';
import { useSession } from '../session';
import { topNamesOf } from './upload_controls';

const FAILURES_SHOWN_MAX = 20;

/** The progress of all uploads. Signing out cancels them, and the browser asks before it leaves the page. */
export function Uploads(): ReactNode {
  const { uploader } = useSession();
  useSyncExternalStore(uploader.subscribe, uploader.currentRevision);
  useEffect(() => {
    const warn = (event: Event): void => void (uploader.batches.some(({ isActive }) => isActive) && event.preventDefault());
    addEventListener('beforeunload', warn);
    return () => {
      removeEventListener('beforeunload', warn);
      for (const batch of uploader.batches) uploader.dismiss(batch);
    };
  }, [uploader]);
  if (uploader.batches.length === 0) return null;
  return (
    <section className="card uploads" aria-label="Uploads">
      <h3>Uploads</h3>
      <ul>
        {uploader.batches.toReversed().map((batch) => (
          <BatchItem key={batch.id} batch={batch} onRetry={() => uploader.retry(batch)} onDismiss={() => uploader.dismiss(batch)} />
        ))}
      </ul>
    </section>
  );
}

interface BatchProps {
  readonly batch: Batch;
  readonly onRetry: () => void;
  readonly onDismiss: () => void;
}

function BatchItem({ batch, onRetry, onDismiss }: BatchProps): ReactNode {
  const { items, state, isActive, bytes, sentBytes, storedCount, skippedCount, failures } = batch;
  const failedCount = failures.length;
  const [first = '', ...others] = useMemo(() => topNamesOf(items), [items]);
  const title = others.length === 0 ? first : `${first} and ${formatCount(others.length)} more`;
  const files =
    storedCount === items.length ? plural(storedCount, 'file') : `${formatCount(storedCount)} of ${plural(items.length, 'file')}`;
  const amount = isActive ? `${formatBytes(sentBytes)} of ${formatBytes(bytes)}` : storedCount === items.length && formatBytes(bytes);
  return (
    <li>
      <bdi>{title}</bdi>
      {isActive ? (
        <button type="button" aria-label={`Cancel the upload of ${title}`} onClick={onDismiss}>
          Cancel
        </button>
      ) : (
        <button type="button" className="plain" aria-label={`Dismiss ${title}`} onClick={onDismiss}>
          <Glyph name="close" />
        </button>
      )}
      {isActive && (
        <Bar
          role="progressbar"
          tone="busy"
          label={`Upload of ${title}`}
          share={bytes > 0 ? Math.min(sentBytes / bytes, 1) : storedCount / items.length}
        />
      )}
      <p className="muted note">
        <span role="status">
          {state === 'canceled' && <Badge tone="idle" label="Canceled" />}
          {state === 'done' &&
            (failedCount > 0 ? <Badge tone="bad" label={`${formatCount(failedCount)} failed`} /> : <Badge tone="good" label="Uploaded" />)}
        </span>
        {state === 'waiting'
          ? 'Waiting'
          : [items.length > 1 && files, amount, skippedCount > 0 && `${formatCount(skippedCount)} skipped`].filter(Boolean).join(' · ')}
      </p>
      {state === 'done' && failedCount > 0 && (
        <div className="toolbar">
          <button type="button" aria-label={`Retry ${title}`} onClick={onRetry}>
            Retry
          </button>
          {batch.multiparts.size > 0 && <span className="muted note">Stored parts are kept until you dismiss this.</span>}
        </div>
      )}
      {failures.slice(0, FAILURES_SHOWN_MAX).map(({ item: { path }, error }) => (
        <Failure key={path} error={`${path}: ${messageOf(error)}`} />
      ))}
    </li>
  );
}
