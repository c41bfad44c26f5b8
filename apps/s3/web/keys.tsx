import { Badge } from '@daos/console-app/web/widgets';
import { useState, type ReactNode } from 'react';

import { CopyField, Dialog, Failure, FormDialog, View, formatDate } from './controls';
import { accountOf, createKey, revokeKey, type Key } from './s3/keys';
import type { Credentials } from './s3/signature';
import { useSession } from './session';
import { useLoad } from './use_load';

const DAY_MS = 86_400_000;
const LIFETIMES_DAYS = [1, 7, 30, 90, 365];

export function Keys(): ReactNode {
  const { client, account } = useSession();
  const [revision, setRevision] = useState(0);
  const [isCreating, setCreating] = useState(false);
  const [created, setCreated] = useState<Credentials>();
  const [revoked, setRevoked] = useState<string>();
  const { value, error } = useLoad((signal) => accountOf(client, signal), 'keys', revision);
  const { parentId } = account.key;
  const onCreated = (credentials: Credentials): void => {
    setCreated(credentials);
    setRevision(revision + 1);
  };
  return (
    <View title="Access keys">
      <div className="toolbar">
        <h2>Access keys</h2>
        {parentId === undefined && (
          <button type="button" className="primary busy" onClick={() => setCreating(true)}>
            New key
          </button>
        )}
      </div>
      <p className="muted">
        {parentId === undefined
          ? 'Give an application a key with fewer rights than yours. It acts as your user, and ends when your key is revoked.'
          : `Your key was created by key ${parentId}, so it cannot create others.`}
      </p>
      <div className="card list">
        <table aria-label="Access keys" className="stacked">
          <thead>
            <tr>
              <th>Access key ID</th>
              <th>Access</th>
              <th>Expires</th>
              <th className="date">Created</th>
              <td />
            </tr>
          </thead>
          <tbody>
            <Row item={account.key}>
              <span className="muted">Your key</span>
            </Row>
            {value?.derived.map((key) => (
              <Row key={key.id} item={key}>
                <button type="button" aria-label={`Revoke ${key.id}`} onClick={() => setRevoked(key.id)}>
                  Revoke
                </button>
              </Row>
            ))}
          </tbody>
        </table>
        <Failure error={error} />
      </div>
      {isCreating && <NewKey onCreated={onCreated} onClose={() => setCreating(false)} />}
      {created && !isCreating && (
        <Dialog title="Key created" onClose={() => setCreated(undefined)}>
          <p>Copy the secret now. It is not shown again.</p>
          <CopyField label="Access key ID" value={created.id} />
          <CopyField label="Secret key" value={created.secret} />
        </Dialog>
      )}
      {revoked !== undefined && (
        <FormDialog
          title="Revoke the key?"
          verb="Revoke"
          isDangerous
          onSubmit={() => revokeKey(client, revoked).then(() => setRevision(revision + 1))}
          onClose={() => setRevoked(undefined)}
        >
          <p>
            Applications that use <code>{revoked}</code> lose their access, and the links that it has shared stop working.
          </p>
        </FormDialog>
      )}
    </View>
  );
}

function Row({
  item: { id, scopes, isReadOnly, expiresMs, createdMs },
  children,
}: {
  readonly item: Key;
  readonly children: ReactNode;
}): ReactNode {
  return (
    <tr>
      <td>
        <code>{id}</code>
      </td>
      <td>
        {isReadOnly ? 'Read' : 'Read and write'} <span className="muted">in</span> {scopes.join(', ') || 'all buckets'}
      </td>
      <td data-label="Expires">
        {expiresMs === undefined ? 'Never' : expiresMs > Date.now() ? formatDate(expiresMs) : <Badge tone="warn" label="Expired" />}
      </td>
      <td className="date muted">{formatDate(createdMs)}</td>
      <td className="number">{children}</td>
    </tr>
  );
}

function NewKey({
  onCreated,
  onClose,
}: {
  readonly onCreated: (credentials: Credentials) => void;
  readonly onClose: () => void;
}): ReactNode {
  const {
    client,
    account: { key },
  } = useSession();
  const lifetimes = LIFETIMES_DAYS.filter((days) => Date.now() + days * DAY_MS < (key.expiresMs ?? Infinity));
  const create = async (form: FormData): Promise<void> => {
    const scopes = String(form.get('scopes'))
      .split('\n')
      .map((line) => line.trim())
      .filter(Boolean);
    const days = Number(form.get('days'));
    onCreated(
      await createKey(client, { scopes, isReadOnly: form.has('read-only'), expiresMs: days > 0 ? Date.now() + days * DAY_MS : undefined }),
    );
  };
  return (
    <FormDialog title="New key" verb="Create" onSubmit={create} onClose={onClose}>
      <label>
        Buckets or prefixes
        <textarea
          name="scopes"
          rows={3}
          placeholder={'photos\nprojects/reports/'}
          defaultValue={key.scopes.join('\n')}
          autoCapitalize="none"
          spellCheck={false}
        />
        <span className="muted note">One per line. Leave it empty for all that your key reaches.</span>
      </label>
      <label className="check">
        <input name="read-only" type="checkbox" defaultChecked disabled={key.isReadOnly} /> Read-only
      </label>
      <label>
        Expires
        <select name="days" defaultValue={lifetimes.includes(30) ? 30 : 0}>
          {lifetimes.map((days) => (
            <option key={days} value={days}>
              In {days === 1 ? 'one day' : `${days} days`}
            </option>
          ))}
          <option value={0}>{key.expiresMs === undefined ? 'Never' : `With your key, on ${formatDate(key.expiresMs)}`}</option>
        </select>
      </label>
    </FormDialog>
  );
}
