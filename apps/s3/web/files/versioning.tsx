import { Badge } from '@daos/console-app/web/widgets';
import { useState, type ReactNode } from 'react';

import { FormDialog } from '../controls';
import { setVersioning, versioningOf } from '../s3/buckets';
import { useSession } from '../session';
import { useLoad } from '../use_load';

/** Nothing, for a key that may not ask. */
export function Versioning({ bucket }: { readonly bucket: string }): ReactNode {
  const { client, account } = useSession();
  const [revision, setRevision] = useState(0);
  const [isAsking, setAsking] = useState(false);
  const { value: status } = useLoad((signal) => versioningOf(client, bucket, signal), bucket, revision);
  if (status === undefined) return null;
  const isOn = status === 'Enabled';
  const verb = isOn ? 'Suspend' : 'Turn on';
  const change = (): Promise<void> => setVersioning(client, bucket, isOn ? 'Suspended' : 'Enabled').then(() => setRevision(revision + 1));
  return (
    <div className="actions" role="group" aria-label="Versioning">
      <Badge tone={isOn ? 'good' : 'idle'} label={`Versioning ${isOn ? 'on' : status === '' ? 'off' : 'suspended'}`} />
      {!account.key.isReadOnly && (
        <button type="button" onClick={() => setAsking(true)}>
          {verb}
        </button>
      )}
      {isAsking && (
        <FormDialog title={`${verb} versioning?`} verb={verb} onSubmit={change} onClose={() => setAsking(false)}>
          <p>
            {isOn
              ? `Bucket ${bucket} will keep only the versions that were stored with versioning on. When a file is replaced or deleted, its version from before that, or from now on, is lost for good, even if it is an earlier version.`
              : `Bucket ${bucket} will keep each file that is replaced or deleted here or through S3. Versions take space. Versioning can be suspended later, but not removed.`}
          </p>
        </FormDialog>
      )}
    </div>
  );
}
