import { completionVerb, manpageVerb, type CliGroup, type CliOption, type CliProgram } from '@daos/control/cli';

import { CONTAINER_GROUP } from './container/group.js';
import { FILESYSTEM_GROUP } from './filesystem/group.js';
import { CONTAINER_ARGUMENTS, PATH_OPTION } from './arguments.js';
import { CHECK_VERB } from './health/check_verb.js';
import { NET_TEST_VERB } from './health/net_test_verb.js';
import { POOL_GROUP } from './pool/group.js';
import { S3_GROUP } from './s3/group.js';

const GLOBAL_OPTIONS: readonly CliOption[] = [
  { flags: '--debug', description: 'log debug messages and the causes of a failure, unless D_LOG_MASK is set' },
  {
    flags: '--verbose',
    description: 'verbose output, for commands that support it',
    noEffect: { reason: 'this command has no verbose output' },
  },
  { flags: '-j, --json', description: 'print JSON' },
  { flags: '-G, --sys-name <name>', description: 'system name' },
];

const HEALTH_GROUP: CliGroup = {
  name: 'health',
  description: 'health of the system',
  commands: [CHECK_VERB, NET_TEST_VERB],
};

const OBJECT_GROUP: CliGroup = {
  name: 'object',
  aliases: ['obj'],
  description: 'objects',
  commands: [
    {
      name: 'query',
      description: "show an object's layout",
      options: [PATH_OPTION, { flags: '-i, --oid <oid>', description: 'object ID, HI.LO' }],
      args: [...CONTAINER_ARGUMENTS, { name: '<DAOS object id (HI.LO)>' }],
      run: async (context) => (await import('./object/query.js')).run(context),
    },
  ],
};

const SYSTEM_GROUP: CliGroup = {
  name: 'system',
  aliases: ['sys'],
  description: 'the system',
  commands: [
    {
      name: 'query',
      description: "show the system's name, provider and ranks",
      run: async (context) => (await import('./system/query.js')).run(context),
    },
  ],
};

export const PROGRAM: CliProgram = {
  name: 'daos',
  description: 'Works with pools, containers, objects and files of a DAOS system.',
  globals: GLOBAL_OPTIONS,
  commands: [
    completionVerb('daos', () => PROGRAM),
    CONTAINER_GROUP,
    FILESYSTEM_GROUP,
    HEALTH_GROUP,
    manpageVerb(1, () => PROGRAM),
    OBJECT_GROUP,
    POOL_GROUP,
    S3_GROUP,
    {
      name: 'server-version',
      description: "show the servers' version",
      run: async (context) => (await import('./system/server_version.js')).showServerVersion(context),
    },
    SYSTEM_GROUP,
    {
      name: 'version',
      description: 'show the version of daos',
      run: async (context) => (await import('./system/version.js')).showVersion(context),
    },
  ],
};
