import { formatBytes } from '@daos/console-app/web/format';
import { Badge } from '@daos/console-app/web/widgets';
import type { ReactNode } from 'react';

import { PagedList, formatExactDate } from '../controls';
import type { Snapshot } from '../s3/buckets';
import type { Version } from '../s3/listing';
import { detailsOf, unlessDenied, versionsOf, type Details, type Source } from '../s3/objects';
import { useSession } from '../session';
import { usePages } from '../use_load';

/** Each takes a request. */
const SNAPSHOTS_PER_PAGE = 24;

/** An earlier state of a file. */
export interface Copy {
  readonly source: Source;
  /** Follows "the". */
  readonly label: string;
  /** Of the delete marker that alone keeps it from being the current file. */
  readonly markerId?: string | undefined;
}

interface HistoryProps {
  readonly file: Source;
  /** Undefined: the current file. */
  readonly shown: Copy | undefined;
  readonly onShow: (copy: Copy | undefined) => void;
  readonly onRestore: ((copy: Copy) => void) | undefined;
}

export function copyIn(file: Source, { epoch, createdMs }: Snapshot): Copy {
  return { source: { ...file, snapshot: epoch }, label: `copy in the snapshot of ${formatExactDate(createdMs)}` };
}

export function Versions(props: HistoryProps): ReactNode {
  const { client } = useSession();
  const { items, ...pages } = usePages<Version, string>((after, signal) => versionsOf(client, props.file, after, signal));
  return (
    <PagedList
      title="Versions"
      isEmpty={items.length === 0}
      emptyText="The file has no versions."
      moreText="Show older versions"
      {...pages}
    >
      {items.map(({ versionId, isLatest, isDeleted, size = 0, modifiedMs = 0 }, i) => {
        const time = formatExactDate(modifiedMs);
        if (!isDeleted) {
          const markerId = i === 1 && items[0]?.isDeleted ? items[0].versionId : undefined;
          const copy = isLatest ? undefined : { source: { ...props.file, versionId }, label: `version of ${time}`, markerId };
          return <Item key={versionId} {...props} copy={copy} time={time} note={formatBytes(size)} />;
        }
        return (
          <li key={versionId}>
            <span className="muted">{time}</span>
            <Badge tone="idle" label="Deleted" />
          </li>
        );
      })}
    </PagedList>
  );
}

export function SnapshotCopies({ snapshots, ...props }: HistoryProps & { readonly snapshots: readonly Snapshot[] }): ReactNode {
  const { client } = useSession();
  const { items, ...pages } = usePages<{ snapshot: Snapshot; details: Details }, number>(async (start = 0, signal) => {
    const end = start + SNAPSHOTS_PER_PAGE;
    const find = async (snapshot: Snapshot): Promise<{ snapshot: Snapshot; details: Details }[]> => {
      const details = await detailsOf(client, copyIn(props.file, snapshot).source, signal).catch(unlessDenied);
      return details ? [{ snapshot, details }] : [];
    };
    return { items: (await Promise.all(snapshots.slice(start, end).map(find))).flat(), next: end < snapshots.length ? end : undefined };
  });
  const emptyText = pages.more ? 'The latest snapshots have no copy that you can read.' : 'No snapshot has a copy that you can read.';
  return (
    <PagedList title="Snapshots" isEmpty={items.length === 0} emptyText={emptyText} moreText="Search older snapshots" {...pages}>
      {items.map(({ snapshot, details }, i) => {
        const note = [formatBytes(details.size), snapshot.name, items[i - 1]?.details.etag === details.etag && 'same as above'];
        return (
          <Item
            key={snapshot.epoch}
            {...props}
            copy={copyIn(props.file, snapshot)}
            time={formatExactDate(snapshot.createdMs)}
            note={note.filter(Boolean).join(' · ')}
          />
        );
      })}
    </PagedList>
  );
}

function Item({
  copy,
  time,
  note,
  shown,
  onShow,
  onRestore,
}: HistoryProps & { readonly copy: Copy | undefined; readonly time: string; readonly note: string }): ReactNode {
  const isShown = JSON.stringify(copy?.source) === JSON.stringify(shown?.source);
  return (
    <li aria-current={isShown}>
      <button type="button" className="name" title="Preview" onClick={() => onShow(copy)}>
        {time} <span className="muted note">{note}</span>
      </button>
      {!copy && <Badge tone="good" label="Current" />}
      {copy && onRestore && (
        <button type="button" aria-label={`Restore the ${copy.label}`} onClick={() => onRestore(copy)}>
          Restore
        </button>
      )}
    </li>
  );
}
