import { useState, type ReactNode } from 'react';

import { Failure, FormDialog, Glyph, View, formatDate } from './controls';
import { DeleteBucketDialog } from './dialogs/delete';
import { SizeDialog } from './dialogs/size';
import { hrefOf } from './route';
import { listBuckets, setVersioning } from './s3/buckets';
import { useSession } from './session';
import { useLoad } from './use_load';

export function Buckets(): ReactNode {
  const { client, account } = useSession();
  const [isCreating, setCreating] = useState(false);
  const [measured, setMeasured] = useState<{ readonly bucket: string; readonly prefix: string }>();
  const [deleted, setDeleted] = useState<string>();
  const [revision, setRevision] = useState(0);
  const { value: buckets, error } = useLoad((signal) => listBuckets(client, signal), 'buckets', revision);
  const { scopes, isReadOnly } = account.key;
  // A key that is limited to prefixes cannot list the root.
  const prefixesOf = (bucket: string): string[] =>
    scopes.length === 0 || scopes.includes(bucket)
      ? ['']
      : scopes.filter((scope) => scope.startsWith(`${bucket}/`)).map((scope) => scope.slice(bucket.length + 1));
  const create = async (form: FormData): Promise<void> => {
    const bucket = String(form.get('name')).trim();
    if (buckets?.some(({ name }) => name === bucket)) throw new Error(`Bucket ${bucket} exists already.`);
    await client.send('PUT', { bucket });
    if (form.has('versioning')) await setVersioning(client, bucket, 'Enabled');
    location.hash = hrefOf({ bucket, prefix: '', view: '' });
  };
  return (
    <View title="Buckets">
      <div className="toolbar">
        <h2>Buckets</h2>
        {!isReadOnly && (
          <button type="button" className="primary busy" onClick={() => setCreating(true)}>
            New bucket
          </button>
        )}
      </div>
      <div className="card list">
        <table aria-label="Buckets" aria-busy={!buckets && !error}>
          <thead>
            <tr>
              <th>Name</th>
              <th className="date">Created</th>
              <td />
            </tr>
          </thead>
          <tbody>
            {buckets?.flatMap(({ name, createdMs }) =>
              prefixesOf(name).map((prefix) => (
                <tr key={`${name}/${prefix}`}>
                  <td>
                    <a className="name" href={hrefOf({ bucket: name, prefix, view: '' })}>
                      <Glyph name="bucket" />
                      <bdi>{prefix === '' ? name : `${name}/${prefix}`}</bdi>
                    </a>
                  </td>
                  <td className="date muted">{formatDate(createdMs)}</td>
                  <td className="number commands">
                    <button type="button" aria-label={`Size of ${name}/${prefix}`} onClick={() => setMeasured({ bucket: name, prefix })}>
                      Size
                    </button>
                    {!isReadOnly && prefix === '' && (
                      <button type="button" className="bad toned" aria-label={`Delete bucket ${name}`} onClick={() => setDeleted(name)}>
                        Delete
                      </button>
                    )}
                  </td>
                </tr>
              )),
            )}
          </tbody>
        </table>
        <Failure error={error} />
        {!error && !buckets?.length && <p className="empty muted">{buckets ? 'This key has access to no bucket.' : 'Loading…'}</p>}
      </div>
      {measured && <SizeDialog {...measured} onClose={() => setMeasured(undefined)} />}
      {deleted !== undefined && (
        <DeleteBucketDialog bucket={deleted} onChange={() => setRevision(revision + 1)} onClose={() => setDeleted(undefined)} />
      )}
      {isCreating && (
        <FormDialog title="New bucket" verb="Create" onSubmit={create} onClose={() => setCreating(false)}>
          <label>
            Name
            <input name="name" required autoCapitalize="none" autoComplete="off" spellCheck={false} />
            <span className="muted note">3 to 63 lowercase letters, digits, dots and hyphens</span>
          </label>
          <label className="check">
            <input name="versioning" type="checkbox" /> Keep the versions of replaced and deleted files
          </label>
        </FormDialog>
      )}
    </View>
  );
}
