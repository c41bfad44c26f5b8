import { useEffect, useRef, useState, useSyncExternalStore, type ReactNode } from 'react';

import { FormDialog, View, formatExactDate } from '../controls';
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
  const [isCreating, setCreating] = useState(false);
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
        <Versioning bucket={bucket} />
      </div>
      <div className="toolbar">
        <Filter place={place} />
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
              <button type="button" onClick={() => setCreating(true)}>
                New directory
              </button>
              <UploadControls bucket={bucket} directory={directory} />
            </>
          )}
        </div>
      </div>
      {snapshotOf(place) !== undefined && (
        <p className="card notice busy">
          These are the files {snapshot ? `as they were on ${formatExactDate(snapshot.createdMs)}` : 'of a snapshot'}. Open one to restore
          it. <a href={hrefOf({ ...place, view: '' })}>Show the current files</a>
        </p>
      )}
      <Entries key={hrefOf(place)} place={place} snapshots={snapshots} isWritable={isWritable} revision={revision} onChange={onChange} />
      {isCreating && (
        <FormDialog title="New directory" verb="Create" onSubmit={createDirectory} onClose={() => setCreating(false)}>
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
