import { useState, type ReactNode } from 'react';

import { FormDialog } from '../controls';
import { restoreSnapshot, restoreVersions } from '../s3/restoration';
import type { Work } from '../s3/work';
import { useSession } from '../session';
import { Consequence, Names, reporting, subjectOf, type ChangeProps, type Selection } from './change';

export function RestoreVersionsDialog({ onChange, onClose, ...selection }: ChangeProps & Selection): ReactNode {
  const { client } = useSession();
  const { bucket, keys } = selection;
  const [isTimed, setTimed] = useState(false);
  const submit = (form: FormData, work: Work): Promise<string> => {
    // The page shows times in whole seconds, so all of that second counts.
    const atMs = isTimed ? new Date(String(form.get('time'))).getTime() + 999 : undefined;
    return reporting(restoreVersions(client, bucket, keys, atMs, work), onChange);
  };
  return (
    <FormDialog title={`Restore ${subjectOf(selection)}?`} verb="Restore" onSubmit={submit} onClose={onClose}>
      <Names {...selection} />
      <label className="check">
        <input type="radio" name="mode" checked={!isTimed} onChange={() => setTimed(false)} /> Bring back all deleted files
      </label>
      <label className="check">
        <input type="radio" name="mode" checked={isTimed} onChange={() => setTimed(true)} /> Return files to an earlier state
      </label>
      {isTimed && (
        <label>
          As they were at
          <input name="time" type="datetime-local" step={1} max="9999-12-31T23:59" required />
        </label>
      )}
      <p>
        {isTimed ? (
          <>
            Files that did not exist then stay. <Consequence bucket={bucket} subject="A file that is replaced" />
          </>
        ) : (
          'Each returns with its last version, whenever it was deleted. Current files stay as they are.'
        )}
      </p>
    </FormDialog>
  );
}

export function RestoreSnapshotDialog({
  snapshot,
  onChange,
  onClose,
  ...selection
}: ChangeProps & Selection & { readonly snapshot: string }): ReactNode {
  const { client } = useSession();
  const { bucket, keys } = selection;
  const [replaces, setReplaces] = useState(false);
  const submit = (_: FormData, work: Work): Promise<string> =>
    reporting(restoreSnapshot(client, { bucket, snapshot }, keys, replaces, work), onChange);
  return (
    <FormDialog title={`Restore ${subjectOf(selection)}?`} verb="Restore" onSubmit={submit} onClose={onClose}>
      <Names {...selection} />
      <p>The files that are missing now are copied from the snapshot, which takes space. Files that it does not have stay.</p>
      <label className="check">
        <input type="checkbox" checked={replaces} onChange={({ target }) => setReplaces(target.checked)} /> Also replace files that have
        changed
      </label>
      <p>{replaces && <Consequence bucket={bucket} subject="A file that is replaced" />}</p>
    </FormDialog>
  );
}
