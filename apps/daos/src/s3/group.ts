import type { CliGroup } from '@daos/control/cli';
import { unsignedOption } from '@daos/gurt';

import { POOL_ARGUMENT } from '../arguments.js';

const ID = { parse: unsignedOption(Error, 0, 2 ** 32 - 2), typeName: 'int' };

export const S3_GROUP: CliGroup = {
  name: 's3',
  description: 'access keys and unfinished uploads of the S3 gateway',
  commands: [
    {
      name: 'create-key',
      description: 'create an access key, and print it with its secret',
      options: [
        { flags: '-u, --user <name>', description: 'user that the key acts as (default: the caller)' },
        { flags: '--uid <uid>', description: 'user ID, for a user that this host does not know', ...ID },
        { flags: '--gid <gid>', description: 'with --uid: group ID (default: the user ID)', ...ID },
        { flags: '-g, --group <name>', description: "with --uid: group name (default: the user's name)" },
        { flags: '--bucket <name[/prefix]>', description: 'limit the key to a bucket, or to a prefix in it; repeatable', repeatable: true },
        { flags: '--read-only', description: 'limit the key to reading' },
        {
          flags: '--expires <time>',
          description: 'end of the key: a duration such as 90m, 12h or 30d, or a time such as 2030-01-31T12:00Z',
        },
      ],
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./keys.js')).runCreate(context),
    },
    {
      name: 'list-keys',
      description: 'list the access keys, without their secrets',
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./keys.js')).runList(context),
    },
    {
      name: 'revoke-key',
      description: 'revoke an access key on all gateways',
      args: [POOL_ARGUMENT, { name: '<access key ID>', required: true }],
      run: async (context) => (await import('./keys.js')).runRevoke(context),
    },
    {
      name: 'list-uploads',
      description: 'list the unfinished multipart uploads and the space that they hold',
      args: [POOL_ARGUMENT, { name: 'bucket' }],
      run: async (context) => (await import('./uploads.js')).runListUploads(context),
    },
  ],
};
