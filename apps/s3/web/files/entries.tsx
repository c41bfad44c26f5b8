import { formatBytes, formatCount, plural } from '@daos/console-app/web/format';
import { Badge } from '@daos/console-app/web/widgets';
import { useState, type ReactNode } from 'react';

import { Failure, Glyph, Progress, formatDate } from '../controls';
import { hrefOf } from '../route';
import type { Snapshot } from '../s3/buckets';
import { directoryOf, isDirectory, snapshotOf, type Entry, type Place } from '../s3/listing';
import type { Order } from '../s3/rows';
import { useSession } from '../session';
import { CommandButtons, CommandDialog, type Command } from './commands';
import { download } from './file_actions';
import { FileDialog } from './file_dialog';
import { useRows, type RowsView } from './use_rows';

interface EntriesProps {
  readonly place: Place;
  /** Empty for a listing. */
  readonly search: string;
  readonly snapshots: readonly Snapshot[];
  readonly isWritable: boolean;
  readonly revision: number;
  readonly onChange: () => void;
}

/** One page of a listing or a search at a time. */
export function Entries({ place, search, snapshots, isWritable, revision, onChange }: EntriesProps): ReactNode {
  const { client } = useSession();
  const { bucket, prefix } = place;
  const rows = useRows(place, search, revision);
  const { entries = [], isLoading } = rows;
  const [marked, setMarked] = useState<readonly string[]>([]);
  const [opened, setOpened] = useState<string>();
  const [command, setCommand] = useState<Command>();
  const selected = entries.filter(({ key }) => marked.includes(key));
  // A row that leaves the page loses its mark, so that a later file of the same name does not inherit it.
  if (selected.length < marked.length) setMarked(selected.map(({ key }) => key));
  const onChanged = (): void => {
    setMarked([]);
    onChange();
  };
  const run = ({ verb, keys }: Command): void => {
    const [key = ''] = keys;
    if (verb === 'Download' && keys.length === 1 && !isDirectory(key)) download(client, { bucket, key, snapshot: snapshotOf(place) });
    else setCommand({ verb, keys });
  };
  const directory = directoryOf(prefix);
  const isWholeDirectory = search === '' && prefix === directory && entries.length > 0;
  return (
    <div className="card list">
      <div className="toolbar summary">
        <Status rows={rows} isSearch={search !== ''} selectedCount={selected.length} />
        <CommandButtons place={place} selected={selected} isWholeDirectory={isWholeDirectory} onCommand={run} />
        {(rows.previous || rows.next || !rows.entries) && (
          <nav className="actions" aria-label="Pages">
            <button type="button" aria-disabled={!rows.previous} onClick={rows.previous}>
              Previous
            </button>
            <button type="button" aria-disabled={!rows.next} onClick={rows.next}>
              Next
            </button>
          </nav>
        )}
      </div>
      {rows.caveat !== undefined && <p className="muted note">{rows.caveat}</p>}
      <table aria-label="Files" aria-busy={isLoading}>
        <thead>
          <tr>
            <th className="mark">
              <input
                type="checkbox"
                aria-label="Select all"
                checked={selected.length > 0 && selected.length === entries.length}
                onChange={({ target }) => setMarked(target.checked ? entries.map(({ key }) => key) : [])}
              />
            </th>
            <Heading rows={rows} column="name" label="Name" />
            <Heading rows={rows} column="size" label="Size" className="number size" />
            <Heading rows={rows} column="modifiedMs" label="Modified" className="date" />
            <td className="mark" />
          </tr>
        </thead>
        <tbody>
          {entries.map((entry) => (
            <tr key={entry.key}>
              <td className="mark">
                <input
                  type="checkbox"
                  aria-label={`Select ${entry.key.slice(directory.length)}`}
                  checked={marked.includes(entry.key)}
                  onChange={({ target }) => setMarked(target.checked ? [...marked, entry.key] : marked.filter((key) => key !== entry.key))}
                />
              </td>
              <Cells
                place={place}
                entry={entry}
                onOpen={() => setOpened(entry.key)}
                onDownload={() => run({ verb: 'Download', keys: [entry.key] })}
              />
            </tr>
          ))}
        </tbody>
      </table>
      <Failure error={rows.error} />
      {rows.entries?.length === 0 && !rows.next && <p className="empty muted">{emptyTextOf(place, search, isWritable)}</p>}
      {opened !== undefined && (
        <FileDialog
          source={{ bucket, key: opened, snapshot: snapshotOf(place) }}
          snapshots={snapshots}
          onChange={onChanged}
          onClose={() => setOpened(undefined)}
        />
      )}
      {command && <CommandDialog place={place} {...command} onChange={onChanged} onClose={() => setCommand(undefined)} />}
    </div>
  );
}

function emptyTextOf({ prefix }: Place, search: string, isWritable: boolean): string {
  if (search !== '') return 'No name that was searched contains this text.';
  if (prefix !== directoryOf(prefix)) return 'No name starts with this prefix.';
  return isWritable ? 'Nothing is here yet. Drop files or directories to upload them.' : 'Nothing is here.';
}

function Status({
  rows,
  isSearch,
  selectedCount,
}: {
  readonly rows: RowsView;
  readonly isSearch: boolean;
  readonly selectedCount: number;
}): ReactNode {
  const { entries, total, pageNumber, isLoading, progress = isSearch ? 'Searching…' : undefined } = rows;
  if (isLoading && progress !== undefined) return <Progress text={progress} onCancel={rows.cancel} />;
  const position = [total !== undefined && plural(total, 'item'), (rows.previous ?? rows.next) && `Page ${formatCount(pageNumber)}`];
  const text = selectedCount > 0 ? `${formatCount(selectedCount)} selected` : position.filter(Boolean).join(' · ');
  return (
    <span className="muted" role="status">
      {entries ? text : isLoading && 'Loading…'}
    </span>
  );
}

interface HeadingProps {
  readonly rows: RowsView;
  readonly column: Order['column'];
  readonly label: string;
  readonly className?: string;
}

function Heading({ rows: { order, sortBy }, column, label, className }: HeadingProps): ReactNode {
  const direction = order?.isDescending ? 'descending' : 'ascending';
  return (
    <th className={className} aria-sort={order?.column === column ? direction : undefined}>
      <button type="button" className="sort" aria-label={`Sort by ${label.toLowerCase()}`} onClick={() => sortBy(column)}>
        {label}
      </button>
    </th>
  );
}

interface CellsProps {
  readonly place: Place;
  readonly entry: Entry;
  readonly onOpen: () => void;
  readonly onDownload: () => void;
}

function Cells({ place, entry, onOpen, onDownload }: CellsProps): ReactNode {
  const { key, size, modifiedMs, isDeleted } = entry;
  const name = key.slice(directoryOf(place.prefix).length);
  return (
    <>
      <td>
        {isDirectory(key) ? (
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
        {(isDirectory(key) ? snapshotOf(place) === undefined : !isDeleted) && (
          <button type="button" className="plain" aria-label={`Download ${name}`} title="Download" onClick={onDownload}>
            <Glyph name="download" />
          </button>
        )}
      </td>
    </>
  );
}
