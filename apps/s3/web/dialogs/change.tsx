// What the dialogs that change files share.
import { plural } from '@daos/console-app/web/format';
import type { ReactNode } from 'react';

import { versioningOf } from '../s3/buckets';
import { nameOf } from '../s3/listing';
import { useSession } from '../session';
import { useLoad } from '../use_load';

export interface ChangeProps {
  /** Also after a failure, which may have changed a part. */
  readonly onChange: (isComplete: boolean) => void;
  readonly onClose: () => void;
}

/** Files and directories of a bucket. The empty key is all of it. */
export interface Selection {
  readonly bucket: string;
  readonly keys: readonly string[];
}

export function subjectOf({ bucket, keys }: Selection): string {
  return keys.length === 1 ? nameOf(keys[0] ?? '') || bucket : plural(keys.length, 'item');
}

export function Names({ bucket, keys }: Selection): ReactNode {
  return (
    <ul className="names" aria-label="Items" tabIndex={0}>
      {keys.map((key) => (
        <li key={key}>
          <bdi>{key || `${bucket}/`}</bdi>
        </li>
      ))}
    </ul>
  );
}

/** A sentence on what becomes of a file that is deleted or replaced. */
export function Consequence({ bucket, subject }: { readonly bucket: string; readonly subject: string }): ReactNode {
  const { client } = useSession();
  const { value, isLoading } = useLoad((signal) => versioningOf(client, bucket, signal), bucket);
  if (isLoading) return null;
  if (value === 'Enabled') return `${subject} stays as an earlier version.`;
  if (value !== 'Suspended') return `${subject} is lost, unless a snapshot has it.`;
  return `${subject} stays as an earlier version only if it was stored with versioning on. Its versions from other times are lost.`;
}

export async function reporting<T>(change: Promise<T>, onChange: ChangeProps['onChange']): Promise<T> {
  const result = await change.catch((error: unknown) => {
    onChange(false);
    throw error;
  });
  onChange(true);
  return result;
}
