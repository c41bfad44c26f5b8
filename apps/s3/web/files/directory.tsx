import { useEffect, useRef, useState, useSyncExternalStore, type ReactNode } from 'react';

import { FormDialog, View, formatExactDate } from '../controls';
import { SizeDialog } from '../dialogs/size';
import { UnfinishedDialog } from '../dialogs/unfinished';
import { BUCKETS_HREF, hrefOf } from '../route';
import { listSnapshots } from '../s3/buckets';
import { WITH_DELETED, directoryOf, snapshotOf, type Place } from '../s3/listing';
import { useSession } from '../session';
import { useLoad } from '../use_load';
import { Entries } from './entries';
import { UploadControls } from './upload_controls';
import { Versioning } from './versioning';

const FILTER_DELAY_MS = 250;

/** A directory of a bucket, now or in a snapshot. */
export function Directory({ place }: { readonly place: Place }): ReactNode {
  const { client, account, uploader } = useSession();
  const { bucket, prefix, view } = place;
  const directory = directoryOf(prefix);
  const [changes, setChanges] = useState(0);
  const [dialog, setDialog] = useState<'create' | 'size' | 'uploads'>();
  // A search ends when the user leaves its directory.
  const [searched, setSearched] = useState({ directory, text: '' });
  if (searched.directory !== directory) setSearched({ directory, text: '' });
  const search = searched.directory === directory ? searched.text : '';
  const onClose = (): void => setDialog(undefined);
  const revision = changes + useSyncExternalStore(uploader.subscribe, () => uploader.endedCount);
  const onChange = (): void => setChanges((count) => count + 1);
  // A key that may not see snapshots just has none to choose from.
  const { value: snapshots = [] } = useLoad((signal) => listSnapshots(client, bucket, prefix, signal), [bucket, directory], revision);
  const snapshot = snapshots.find(({ epoch }) => epoch === view);
  const isWritable = !account.key.isReadOnly && snapshotOf(place) === undefined;
  const createDirectory = async (form: FormData): Promise<void> => {
    await client.send('PUT', { bucket, key: `${directory}${String(form.get('name')).replace(/^\/+|\/+$/g, '')}/` });
    onChange();
  };
  return (
    <View title={`${bucket}/${directory}`}>
      <div className="toolbar">
        <Path place={place} />
        <div className="actions">
          <Versioning bucket={bucket} />
          <button type="button" onClick={() => setDialog('size')}>
            Size
          </button>
          <button type="button" onClick={() => setDialog('uploads')}>
            Unfinished uploads
          </button>
        </div>
      </div>
      <div className="toolbar">
        <Filter place={place} />
        <Search key={directory} onSearch={(text) => setSearched({ directory, text })} />
        <select aria-label="Show" value={view} onChange={({ target }) => location.replace(hrefOf({ ...place, view: target.value }))}>
          <option value="">Current files</option>
          <option value={WITH_DELETED}>Current and deleted files</option>
          {snapshots.length > 0 && (
            <optgroup label="Snapshots">
              {snapshots.map(({ epoch, name, createdMs }) => (
                <option key={epoch} value={epoch}>
                  {formatExactDate(createdMs)}
                  {name !== undefined && ` · ${name}`}
                </option>
              ))}
            </optgroup>
          )}
        </select>
        <div className="actions">
          <button type="button" onClick={onChange}>
            Refresh
          </button>
          {isWritable && (
            <>
              <button type="button" onClick={() => setDialog('create')}>
                New directory
              </button>
              <UploadControls bucket={bucket} directory={directory} />
            </>
          )}
        </div>
      </div>
      {snapshotOf(place) !== undefined && (
        <p className="card notice busy">
          These are the files {snapshot ? `as they were on ${formatExactDate(snapshot.createdMs)}` : 'of a snapshot'}. Select files or
          directories to restore them. <a href={hrefOf({ ...place, view: '' })}>Show the current files</a>
        </p>
      )}
      <Entries
        key={JSON.stringify([place, search])}
        place={place}
        search={search}
        snapshots={snapshots}
        isWritable={isWritable}
        revision={revision}
        onChange={onChange}
      />
      {dialog === 'size' && <SizeDialog bucket={bucket} prefix={prefix} onClose={onClose} />}
      {dialog === 'uploads' && <UnfinishedDialog bucket={bucket} prefix={prefix} onClose={onClose} />}
      {dialog === 'create' && (
        <FormDialog title="New directory" verb="Create" onSubmit={createDirectory} onClose={onClose}>
          <label>
            Name
            <input name="name" required autoComplete="off" />
          </label>
        </FormDialog>
      )}
    </View>
  );
}

function Path({ place }: { readonly place: Place }): ReactNode {
  const names = [place.bucket, ...place.prefix.split('/').slice(0, -1)];
  const prefixOf = (depth: number): string =>
    names
      .slice(1, depth + 1)
      .map((name) => `${name}/`)
      .join('');
  return (
    <nav aria-label="Path">
      <ol className="path">
        <li>
          <a href={BUCKETS_HREF}>Buckets</a>
        </li>
        {names.map((name, depth) => (
          <li key={depth}>
            <a href={hrefOf({ ...place, prefix: prefixOf(depth) })} aria-current={depth === names.length - 1 && 'location'}>
              <bdi>{name}</bdi>
            </a>
          </li>
        ))}
      </ol>
    </nav>
  );
}

/** A search reads all names below the directory, so it waits for Enter. */
function Search({ onSearch }: { readonly onSearch: (text: string) => void }): ReactNode {
  return (
    <input
      type="search"
      className="filter"
      aria-label="Search names"
      placeholder="Search names"
      title="Press Enter to find a part of a name, here and in all subdirectories"
      enterKeyHint="search"
      onKeyDown={({ key, currentTarget }) => key === 'Enter' && onSearch(currentTarget.value)}
      onChange={({ target }) => target.value === '' && onSearch('')}
      autoCapitalize="none"
      spellCheck={false}
    />
  );
}

/** The gateway filters, so it finds a name in any directory at once. A slash enters the directory before it. */
function Filter({ place }: { readonly place: Place }): ReactNode {
  const directory = directoryOf(place.prefix);
  const applied = place.prefix.slice(directory.length);
  const [text, setText] = useState(applied);
  const requested = useRef(place.prefix);
  useEffect(() => {
    // What was typed since the last request stays, unless the directory has changed.
    if (requested.current !== place.prefix || text.includes('/')) setText(applied);
    requested.current = place.prefix;
  }, [place.prefix]);
  useEffect(() => {
    if (text === applied) return undefined;
    const timer = setTimeout(() => location.replace(hrefOf({ ...place, prefix: (requested.current = directory + text) })), FILTER_DELAY_MS);
    return () => clearTimeout(timer);
  }, [text, place]);
  return (
    <input
      type="search"
      className="filter"
      aria-label="Filter by prefix"
      placeholder="Filter by prefix"
      value={text}
      onChange={({ target }) => setText(target.value)}
      autoCapitalize="none"
      spellCheck={false}
    />
  );
}
