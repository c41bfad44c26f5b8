import type { CliGroup, CliOption } from '@daos/control/cli';
import { unsignedOption } from '@daos/gurt';

import { POOL_ARGUMENT } from '../arguments.js';

const ID = { parse: unsignedOption(Error, 0, 2 ** 32 - 2), typeName: 'int' };

const KEY_OPTIONS: readonly CliOption[] = [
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
];

export const S3_GROUP: CliGroup = {
  name: 's3',
  description: 'access keys, expiry and unfinished uploads of the S3 gateway',
  commands: [
    {
      name: 'create-key',
      description: 'create an access key, and print it with its secret',
      options: KEY_OPTIONS,
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./keys.js')).runCreate(context),
    },
    {
      name: 'import-key',
      description: 'add an access key that an application already has',
      options: [{ flags: '--secret-file <file>', description: 'file with its secret key (default: standard input)' }, ...KEY_OPTIONS],
      args: [POOL_ARGUMENT, { name: '<access key ID>', required: true }],
      run: async (context) => (await import('./keys.js')).runImport(context),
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
      name: 'list-expiring',
      description: 'list the keys that lifecycle rules would delete, and when',
      options: [{ flags: '--rules <file>', description: "try these rules (XML or JSON) in place of the bucket's" }],
      args: [POOL_ARGUMENT, { name: '<bucket>', required: true }],
      run: async (context) => (await import('./expiring.js')).run(context),
    },
    {
      name: 'reinstate',
      description: 'put the policies, ACLs, lifecycle rules and keys of restored buckets back in force',
      options: [
        { flags: '--keys <file>', description: 'archive of the container s3_keys, whose access keys are added' },
        { flags: '--force', description: "with a bucket: reinstate what cannot be verified, in the name of the bucket's owner" },
        { flags: '--dry-run', description: 'only list what would be reinstated' },
      ],
      args: [POOL_ARGUMENT, { name: 'bucket' }],
      run: async (context) => (await import('./reinstate.js')).run(context),
    },
    {
      name: 'list-uploads',
      description: 'list the unfinished multipart uploads and the space that they hold',
      args: [POOL_ARGUMENT, { name: 'bucket' }],
      run: async (context) => (await import('./uploads.js')).runListUploads(context),
    },
  ],
};
