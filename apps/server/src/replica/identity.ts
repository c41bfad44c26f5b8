import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { DaosError, isUuid, uuidGenerate } from '@daos/common';
import { replaceFile } from '@daos/gurt';
import { z } from 'zod';

const VERSION = 1;
const FILE_NAME = 'replica.json';
const TAG_BYTES = 4;

const identitySchema = z.object({
  version: z.literal(VERSION),
  /** Address at which it was made, and a tag: storage that is formatted anew is another replica. */
  replica: z.string().regex(/^[^/]+\/[0-9a-f]+$/),
  /** UUID of the system database; empty until this replica has a copy. */
  database: z.string().refine((text) => text === '' || isUuid(text), 'not a UUID'),
  /** Raised by a recovery: copies of an earlier generation give way. */
  generation: z.int().nonnegative(),
  /** It made the database, or this generation of it: its log begins with itself as the only member of the group. */
  isFounder: z.boolean(),
});

/** Which replica of which system database lives in a folder. One file beside the replica's log. */
export type ReplicaIdentity = Readonly<Omit<z.infer<typeof identitySchema>, 'version'>>;

export function newIdentity(address: string): ReplicaIdentity {
  return { replica: `${address}/${randomBytes(TAG_BYTES).toString('hex')}`, database: '', generation: 0, isFounder: false };
}

/** Identity of the first replica of a new database. */
export function foundingIdentity(address: string): ReplicaIdentity {
  return { ...newIdentity(address), database: uuidGenerate(), isFounder: true };
}

/** Address at which a replica was made: where it is, unless its server got another address since. */
export function birthplaceOf(replica: string): string {
  return replica.slice(0, replica.lastIndexOf('/'));
}

/** Undefined when the folder has none. DER_DF_INCOMPT for a newer version, DER_DF_INVAL for what is no identity. */
export function readIdentity(folder: string): ReplicaIdentity | undefined {
  const path = join(folder, FILE_NAME);
  if (!existsSync(path)) return undefined;
  const value = parseJson(readFileSync(path, 'utf8'));
  const version = (value as { version?: unknown } | null)?.version;
  if (typeof version === 'number' && version > VERSION) {
    throw new DaosError('DF_INCOMPT', `${path} has version ${version}; this server supports versions up to ${VERSION}`);
  }
  const result = identitySchema.safeParse(value);
  if (!result.success) throw new DaosError('DF_INVAL', `${path} is damaged: ${result.error.issues[0]?.message ?? 'unreadable'}`);
  const { version: _version, ...identity } = result.data;
  return identity;
}

export async function writeIdentity(folder: string, identity: ReplicaIdentity): Promise<void> {
  await replaceFile(join(folder, FILE_NAME), `${JSON.stringify({ version: VERSION, ...identity })}\n`);
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
