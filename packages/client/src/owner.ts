import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

import { ContProp, DaosError, principalIsValid } from '@daos/common';
import type { PropEntry } from '@daos/pool/rpc';

import type { ContainerMetadata } from './container/container_types.js';

const GETENT_UNKNOWN_KEY = 2;

/**
 * Properties that name a new owner. DER_INVAL when neither user nor group are given, or one is not a principal;
 * DER_NONEXIST when this host does not know it, unless that is not to be checked.
 */
export async function ownerProps({ user, group, noCheck }: Parameters<ContainerMetadata['setOwner']>[0]): Promise<PropEntry[]> {
  const given = [
    { number: ContProp.OWNER, value: user, database: 'passwd' },
    { number: ContProp.OWNER_GROUP, value: group, database: 'group' },
  ] as const;
  const props: PropEntry[] = [];
  for (const { number, value, database } of given) {
    if (value === undefined) continue;
    if (!principalIsValid(value)) throw new DaosError('INVAL', `"${value}" is not a principal (name@)`);
    if (!noCheck && !(await isKnown(database, value.slice(0, value.indexOf('@'))))) {
      throw new DaosError('NONEXIST', `"${value}" was not found in the ${database} database of this host`);
    }
    props.push({ number, value });
  }
  if (props.length === 0) throw new DaosError('INVAL', 'specify a user, a group or both');
  return props;
}

/** Asks the host's name service, which knows more than its files. */
async function isKnown(database: 'passwd' | 'group', name: string): Promise<boolean> {
  try {
    await promisify(execFile)('getent', ['--', database, name]);
    return true;
  } catch (error) {
    if ((error as { code?: unknown }).code === GETENT_UNKNOWN_KEY) return false;
    throw new DaosError('MISC', `name service lookup failed: ${String(error)}`, { cause: error });
  }
}
