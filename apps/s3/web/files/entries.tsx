import { formatBytes, formatCount, plural } from '@daos/console-app/web/format';
import { Badge } from '@daos/console-app/web/widgets';
import { useState, type ReactNode } from 'react';

import { Failure, Glyph, formatDate } from '../controls';
import { hrefOf } from '../route';
import type { Snapshot } from '../s3/buckets';
import { directoryOf, listPage, nameOf, snapshotOf, type Entry, type Place } from '../s3/listing';
import { useSession } from '../session';
import { useLoad } from '../use_load';
import { DeleteDialog, download } from './actions';
import { FileDialog } from './file_dialog';

interface EntriesProps {
  readonly place: Place;
  readonly snapshots: readonly Snapshot[];
  readonly isWritable: boolean;
  readonly revision: number;
  readonly onChange: () => void;
}

/** One page of a listing at a time. */
export function Entries({ place, snapshots, isWritable, revision, onChange }: EntriesProps): ReactNode {
  const { client } = useSession();
  const { bucket, prefix } = place;
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [marked, setMarked] = useState<readonly string[]>([]);
  const [opened, setOpened] = useState<string>();
  const [deleted, setDeleted] = useState<readonly string[]>();
  const { value: page, error, isLoading } = useLoad((signal) => listPage(client, place, cursors.at(-1), signal), cursors, revision);
  const { entries = [], next } = page ?? {};
  const selectable = entries.filter(({ isDeleted }) => !isDeleted).map(({ key }) => key);
  const selected = selectable.filter((key) => marked.includes(key));
  const turnTo = (others: readonly string[]): void => {
    setCursors(others);
    setMarked([]);
  };
  const isPaged = cursors.length > 0 || next !== undefined;
  return (
    <div className="card list">
      <div className="toolbar summary">
        <span className="muted" role="status">
          {!page
            ? error
              ? ''
              : 'Loading…'
            : selected.length > 0
              ? `${formatCount(selected.length)} selected`
              : isPaged
                ? `Page ${formatCount(cursors.length + 1)}`
                : plural(entries.length, 'item')}
        </span>
        {selected.length > 0 && (
          <button type="button" className="bad toned" onClick={() => setDeleted(selected)}>
            Delete
          </button>
        )}
        {(isPaged || !page) && (
          <nav className="actions" aria-label="Pages">
            <button type="button" aria-disabled={cursors.length === 0} onClick={() => turnTo(cursors.slice(0, -1))}>
              Previous
            </button>
            <button type="button" aria-disabled={next === undefined} onClick={() => next !== undefined && turnTo([...cursors, next])}>
              Next
            </button>
          </nav>
        )}
      </div>
      <table aria-label="Files" aria-busy={isLoading}>
        <thead>
          <tr>
            {isWritable && (
              <th className="mark">
                <input
                  type="checkbox"
                  aria-label="Select all"
                  checked={selected.length > 0 && selected.length === selectable.length}
                  onChange={({ target }) => setMarked(target.checked ? selectable : [])}
                />
              </th>
            )}
            <th>Name</th>
            <th className="number size">Size</th>
            <th className="date">Modified</th>
            <td className="mark" />
          </tr>
        </thead>
        <tbody>
          {entries.map((entry) => (
            <tr key={entry.key}>
              {isWritable && (
                <td className="mark">
                  {!entry.isDeleted && (
                    <input
                      type="checkbox"
                      aria-label={`Select ${nameOf(entry.key)}`}
                      checked={marked.includes(entry.key)}
                      onChange={({ target }) =>
                        setMarked(target.checked ? [...marked, entry.key] : marked.filter((key) => key !== entry.key))
                      }
                    />
                  )}
                </td>
              )}
              <Cells place={place} entry={entry} onOpen={() => setOpened(entry.key)} />
            </tr>
          ))}
        </tbody>
      </table>
      <Failure error={error} />
      {page && entries.length === 0 && next === undefined && (
        <p className="empty muted">
          {prefix !== directoryOf(prefix)
            ? 'No name starts with this prefix.'
            : isWritable
              ? 'Nothing is here yet. Drop files or directories to upload them.'
              : 'Nothing is here.'}
        </p>
      )}
      {opened !== undefined && (
        <FileDialog
          source={{ bucket, key: opened, snapshot: snapshotOf(place) }}
          snapshots={snapshots}
          onChange={onChange}
          onClose={() => setOpened(undefined)}
        />
      )}
      {deleted && <DeleteDialog bucket={bucket} keys={deleted} onChange={onChange} onClose={() => setDeleted(undefined)} />}
    </div>
  );
}

function Cells({ place, entry, onOpen }: { readonly place: Place; readonly entry: Entry; readonly onOpen: () => void }): ReactNode {
  const { client } = useSession();
  const { key, size, modifiedMs, isDeleted } = entry;
  const name = nameOf(key);
  return (
    <>
      <td>
        {key.endsWith('/') ? (
          <a className="name" href={hrefOf({ ...place, prefix: key })}>
            <Glyph name="directory" />
            <bdi>{name.slice(0, -1)}</bdi>
          </a>
        ) : (
          <button type="button" className={isDeleted ? 'name muted' : 'name'} onClick={onOpen}>
            <Glyph name="file" />
            <bdi>{name}</bdi>
          </button>
        )}
      </td>
      <td className="number muted">{isDeleted ? <Badge tone="idle" label="Deleted" /> : size !== undefined && formatBytes(size)}</td>
      <td className="date muted">{modifiedMs !== undefined && formatDate(modifiedMs)}</td>
      <td className="mark">
        {size !== undefined && (
          <button
            type="button"
            className="plain"
            aria-label={`Download ${name}`}
            title="Download"
            onClick={() => download(client, { bucket: place.bucket, key, snapshot: snapshotOf(place) })}
          >
            <Glyph name="download" />
          </button>
        )}
      </td>
    </>
  );
}
