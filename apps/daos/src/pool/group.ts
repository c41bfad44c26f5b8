import { QUERY_TARGETS_OPTIONS, type CliArgument, type CliGroup, type CliOption } from '@daos/control/cli';
import { unsignedOption } from '@daos/gurt';

import { POOL_ARGUMENT } from '../arguments.js';

const KEY_VALUES: CliArgument = { name: 'key:val[,key:val...]' };
const KEYS: CliArgument = { name: 'key[,key...]' };
const VERBOSE: CliOption = { flags: '-v, --verbose', description: 'show more detail' };

export const POOL_GROUP: CliGroup = {
  name: 'pool',
  description: 'pools',
  commands: [
    {
      name: 'autotest',
      description: 'write, read back and verify values in temporary containers',
      options: [
        { flags: '-S, --skip-big', description: 'skip the steps with 1 MiB values' },
        {
          flags: '-D, --deadline-limit <seconds>',
          description: 'time limit of each step that generates or inserts (default: 30)',
          parse: unsignedOption(Error, 1),
          typeName: 'int',
        },
      ],
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./autotest/verb.js')).run(context),
    },
    {
      name: 'del-attr',
      aliases: ['delattr'],
      description: 'remove attributes',
      args: [POOL_ARGUMENT, KEYS],
      run: async (context) => (await import('./attributes.js')).runDelete(context),
    },
    {
      name: 'get-attr',
      aliases: ['getattr'],
      description: 'show attributes',
      args: [POOL_ARGUMENT, KEYS],
      run: async (context) => (await import('./attributes.js')).runGet(context),
    },
    {
      name: 'list',
      aliases: ['ls'],
      description: 'list pools that this user may use',
      options: [VERBOSE, { flags: '-n, --no-query', description: 'do not query the pools for space usage' }],
      run: async (context) => (await import('./list.js')).run(context),
    },
    {
      name: 'list-attr',
      aliases: ['list-attrs', 'lsattr'],
      description: 'list attributes',
      options: [{ flags: '-V, --verbose', description: 'include values' }],
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./attributes.js')).runList(context),
    },
    {
      name: 'list-containers',
      aliases: ['list-cont'],
      description: 'list containers',
      options: [VERBOSE],
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('../container/list.js')).run(context),
    },
    {
      name: 'query',
      description: 'show state, health and space',
      options: [
        { flags: '-e, --show-enabled', description: 'include the enabled ranks' },
        { flags: '-t, --health-only', description: 'omit space usage' },
      ],
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./query.js')).run(context),
    },
    {
      name: 'query-targets',
      description: 'show space and state of targets',
      options: QUERY_TARGETS_OPTIONS,
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./query_targets.js')).run(context),
    },
    {
      name: 'set-attr',
      aliases: ['setattr'],
      description: 'set attributes',
      args: [POOL_ARGUMENT, KEY_VALUES],
      run: async (context) => (await import('./attributes.js')).runSet(context),
    },
  ],
};
