import { DaosError } from '@daos/common';
import { describeError } from '@daos/control';
import type { VerbFailure } from '@daos/control/cli';
import { DfsError, errnoOfDer } from '@daos/dfs';

import { errnoFailure } from '../src/filesystem/container_path.js';
import { CopyError } from '../src/filesystem/copy/copy_error.js';
import { fileFailure } from '../src/filesystem/failure.js';

it.each([
  ['NOSPACE', 'the file system is full: free up space or enlarge it'],
  ['QUOTA_LIMIT', 'its total quota is 100: destroy snapshots'],
  ['BUSY', 'read-only during a rollback'],
  ['NO_HDL', 'the handle was evicted'],
  ['CONT_DESTROYING', 'the container is being destroyed'],
] as const)('the file commands report the cause of DER_%s, and no advice for its errno', (der, detail) => {
  const error = new DfsError(errnoOfDer(der), 'write', '/file', detail, { cause: new DaosError(der, detail) });
  const { failure } = fileFailure('/file', error, { [error.code]: 'a guess' }) as VerbFailure;
  for (const reported of [failure, errnoFailure('chmod failed', error), new CopyError('Failed to create', '/file', error)]) {
    expect(describeError(reported)).toContain(detail);
    expect(describeError(reported)).not.toMatch(/a guess|in the pool|get-acl/);
  }
});
