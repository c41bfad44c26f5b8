import type { ReactNode } from 'react';

import { FormDialog } from '../controls';
import { deleteAll, deleteBucket, purge } from '../s3/deletion';
import { isDirectory } from '../s3/listing';
import type { Work } from '../s3/work';
import { useSession } from '../session';
import { Consequence, Names, reporting, subjectOf, type ChangeProps, type Selection } from './change';

export function DeleteDialog({ onChange, onClose, ...selection }: ChangeProps & Selection): ReactNode {
  const { client } = useSession();
  const { bucket, keys } = selection;
  const submit = (_: FormData, work: Work): Promise<void> => reporting(deleteAll(client, bucket, keys, work), onChange);
  return (
    <FormDialog title={`Delete ${subjectOf(selection)}?`} verb="Delete" isDangerous onSubmit={submit} onClose={onClose}>
      <Names {...selection} />
      <p>
        {keys.some(isDirectory) && 'A directory is deleted with all files in it. '}
        <Consequence bucket={bucket} subject="What you delete" />
      </p>
    </FormDialog>
  );
}

export function PurgeDialog({ onChange, onClose, ...selection }: ChangeProps & Selection): ReactNode {
  const { client } = useSession();
  const { bucket, keys } = selection;
  const submit = (form: FormData, work: Work): Promise<string> => reporting(purge(client, bucket, keys, form.has('old'), work), onChange);
  return (
    <FormDialog title={`Purge ${subjectOf(selection)}?`} verb="Purge" isDangerous onSubmit={submit} onClose={onClose}>
      <Names {...selection} />
      <p>
        All versions of the deleted files{keys.some(isDirectory) && ', at any depth,'} are lost, unless a snapshot has them. That frees
        their space. Current files stay.
      </p>
      <label className="check">
        <input name="old" type="checkbox" /> Also purge the earlier versions of current files
      </label>
    </FormDialog>
  );
}

export function DeleteBucketDialog({ bucket, onChange, onClose }: ChangeProps & { readonly bucket: string }): ReactNode {
  const { client } = useSession();
  const submit = async (form: FormData, work: Work): Promise<void> => {
    if (String(form.get('name')).trim() !== bucket) throw new Error(`Enter ${bucket} to delete this bucket.`);
    await reporting(deleteBucket(client, bucket, work), onChange);
  };
  return (
    <FormDialog title={`Delete bucket ${bucket}?`} verb="Delete" isDangerous onSubmit={submit} onClose={onClose}>
      <p>
        All its files, earlier versions, unfinished uploads and settings are lost, also for mounts. Canceling does not bring back what is
        deleted by then.
      </p>
      <label>
        Name of the bucket
        <input name="name" required autoCapitalize="none" autoComplete="off" spellCheck={false} />
      </label>
    </FormDialog>
  );
}
