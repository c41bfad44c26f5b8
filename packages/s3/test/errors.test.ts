import { DaosError } from '@daos/common';
import { DfsError } from '@daos/dfs';

import { toS3Error } from '../src/errors.js';

it.each([
  ['NOSPACE', 'the file system is full: free up space or enlarge it', 'InsufficientStorage'],
  ['NOSPACE', 'the metadata tier (SCM) is full', 'InsufficientStorage'],
  ['QUOTA_LIMIT', 'its total quota is 100: destroy snapshots', 'QuotaExceeded'],
  ['BUSY', 'read-only during a rollback', 'ServiceUnavailable'],
] as const)('an S3 error has the cause and remedy that the server gave: DER_%s, %s', (der, detail, code) => {
  const error = new DfsError('EIO', 'put', '/key', detail, { cause: new DaosError(der, detail) });
  expect(toS3Error(error)).toMatchObject({ code, message: expect.stringContaining(detail) });
});

it.each(['NOSPACE', 'QUOTA_LIMIT'] as const)('DER_%s says that deleting an object may not be enough', (der) => {
  expect(toS3Error(new DaosError(der, 'delete data')).message).toContain('delete them by their IDs');
});
