// What a user can do with a file.
import { useMemo, useState, type ReactNode } from 'react';

import { CopyField, Dialog, FormDialog, formatDate } from '../controls';
import { Consequence, reporting, type ChangeProps } from '../dialogs/change';
import type { Client } from '../s3/client';
import { nameOf } from '../s3/listing';
import { downloadLink, erase, type Source } from '../s3/objects';
import { restore } from '../s3/restoration';
import type { Work } from '../s3/work';
import { useSession } from '../session';
import type { Copy } from './history';

/** Of the links that the page uses itself. A browser requests them again to resume a download or to seek in a video. */
export const OWN_LINK_SECONDS = 3600;
const LIFETIMES = [
  ['1 hour', 3600],
  ['1 day', 86_400],
  ['7 days', 604_800],
] as const;

/** The browser streams it to the disk. */
export function save(href: string): void {
  Object.assign(document.createElement('a'), { href, download: '' }).click();
}

export function download(client: Client, source: Source): void {
  save(downloadLink(client, source, OWN_LINK_SECONDS));
}

export function EraseDialog({ source, label, onChange, onClose }: ChangeProps & Copy): ReactNode {
  const { client } = useSession();
  const submit = (_: FormData, { signal }: Work): Promise<void> => reporting(erase(client, source, signal), onChange);
  return (
    <FormDialog title={`Delete a version of ${nameOf(source.key)}?`} verb="Delete" isDangerous onSubmit={submit} onClose={onClose}>
      <p>The {label} is lost, unless a snapshot has it. That frees its space.</p>
    </FormDialog>
  );
}

export function RestoreDialog({ source, label, markerId, onChange, onClose }: ChangeProps & Copy): ReactNode {
  const { client } = useSession();
  return (
    <FormDialog
      title={`Restore ${nameOf(source.key)}?`}
      verb="Restore"
      onSubmit={(_, { signal }) => reporting(restore(client, source, markerId, signal), onChange)}
      onClose={onClose}
    >
      <p>
        The {label} becomes the current file. <Consequence bucket={source.bucket} subject="A file that it replaces" />
      </p>
    </FormDialog>
  );
}

export function ShareDialog({ source, onClose }: { readonly source: Source; readonly onClose: () => void }): ReactNode {
  const { client, account } = useSession();
  const [seconds, setSeconds] = useState<number>(LIFETIMES[1][1]);
  const { link, endMs } = useMemo(
    () => ({
      link: downloadLink(client, source, seconds),
      endMs: Math.min(Date.now() + seconds * 1000, account.key.expiresMs ?? Infinity),
    }),
    [client, account, source, seconds],
  );
  return (
    <Dialog title={`Share ${nameOf(source.key)}`} onClose={onClose}>
      <label>
        Expires after
        <select value={seconds} onChange={({ target }) => setSeconds(Number(target.value))}>
          {LIFETIMES.map(([label, value]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </label>
      <CopyField label="Link" value={link} />
      <p className="muted">
        Anyone who has the link can download the file until {formatDate(endMs)}, unless your key is revoked earlier.
        {(source.versionId ?? source.snapshot) === undefined && ' If the file is replaced, they get the new one.'}
      </p>
    </Dialog>
  );
}
