import { childrenOf, element, textOf, timeOf, type Client } from './client';
import type { Credentials } from './signature';

const QUERY = { 'daos-keys': '' };

export interface Limits {
  /** Each is `BUCKET` or `BUCKET/PREFIX`. None: all buckets. */
  readonly scopes: readonly string[];
  readonly isReadOnly: boolean;
  readonly expiresMs: number | undefined;
}

export interface Key extends Limits {
  readonly id: string;
  readonly createdMs: number;
  readonly parentId: string | undefined;
}

export interface Account {
  readonly user: string;
  /** The key of the client. */
  readonly key: Key;
  /** The keys that it has created. */
  readonly derived: readonly Key[];
}

export async function accountOf(client: Client, signal?: AbortSignal): Promise<Account> {
  const root = await client.xml('GET', { query: QUERY, signal });
  const [caller = root] = childrenOf(root, 'Caller');
  return { user: textOf(root, 'User') ?? '', key: keyOf(caller), derived: childrenOf(root, 'Key').map(keyOf) };
}

/** What it does not limit stays as in the client's key. */
export async function createKey(client: Client, { scopes, isReadOnly, expiresMs }: Limits): Promise<Credentials> {
  const body = element('CreateKey', [
    ...scopes.map((scope) => element('Scope', scope)),
    isReadOnly ? element('ReadOnly', 'true') : '',
    expiresMs === undefined ? '' : element('Expiration', new Date(expiresMs).toISOString()),
  ]);
  const root = await client.xml('POST', { query: QUERY, body });
  return { id: textOf(root, 'AccessKeyId') ?? '', secret: textOf(root, 'SecretAccessKey') ?? '' };
}

export async function revokeKey(client: Client, id: string): Promise<void> {
  await client.send('DELETE', { query: { ...QUERY, id } });
}

function keyOf(key: Element): Key {
  return {
    id: textOf(key, 'AccessKeyId') ?? '',
    createdMs: timeOf(key, 'CreationDate'),
    parentId: textOf(key, 'CreatedBy'),
    scopes: childrenOf(key, 'Scope').map(({ textContent }) => decodeURIComponent(textContent ?? '')),
    isReadOnly: textOf(key, 'ReadOnly') === 'true',
    expiresMs: timeOf(key, 'Expiration') || undefined,
  };
}
