import { userInfo } from 'node:os';

import { DaosError, isDaosError } from '@daos/common';

/** DER_NO_PERM that says how this user gets access. */
export class AccessError extends DaosError {
  constructor(
    refusal: DaosError,
    /** What to do about it. */
    readonly resolution: string,
  ) {
    super('NO_PERM', `${refusal.detail}; ${resolution}`, { cause: refusal });
  }
}

/** What users of a container need: `t` lets them read its properties, which say where its files begin. */
export const CONTAINER_PERMISSIONS = 'rwt';

/** Not `w`, which would let the user destroy the containers of all others. */
const POOL_PERMISSIONS = 'rc';

/** Makes a rejection handler that adds advice to DER_NO_PERM. `advise` is given the entry that the access control list lacks. */
export function sayHowToGetAccess(advise: (entry: string) => string, permissions = POOL_PERMISSIONS): (error: unknown) => never {
  return (error) => {
    throw isDaosError(error, 'NO_PERM') ? new AccessError(error, advise(`A::${userName()}@:${permissions}`)) : error;
  };
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // a user whom the machine has no name for
    return 'USER';
  }
}
