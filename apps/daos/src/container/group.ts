import type { CliGroup, CliOption, CliVerb } from '@daos/control/cli';

import { CONTAINER_ARGUMENTS, PATH_OPTION, POOL_ARGUMENT } from '../arguments.js';
import { BACKUP, CHECK, CLONE, EXTRACT_BACKUP, LIST_BACKUP, LIST_DAMAGE, RESTORE, VERIFY_BACKUP } from './backup/verbs.js';
import { chunkSize, consistencyMode, containerType, createProperties, epoch, epochRange, objectClass } from './flags.js';

const ATTR: CliOption = { flags: '-a, --attr <name>', description: 'one attribute (deprecated)', hidden: true };
const PROPERTIES: CliOption = { flags: '--properties <list>', description: 'properties (deprecated)', hidden: true };

const EPOCH: CliOption = { flags: '-e, --epc <epoch>', description: 'epoch of a snapshot', parse: epoch, typeName: 'main.EpochFlag' };
const HOLD: CliOption = { flags: '--hold <name>', description: 'name of the hold', required: true };
const SNAPSHOT: CliOption = { flags: '-s, --snap <name>', description: 'name of the snapshot' };
const ACL_FILE: CliOption = { flags: '-f, --acl-file <file>', description: 'file with ACL entries' };

const POSIX_OPTIONS: readonly CliOption[] = [
  { flags: '-z, --chunk-size <size>', description: 'chunk size of files', parse: chunkSize, typeName: 'main.ChunkSizeFlag' },
  { flags: '-o, --oclass <class>', description: 'object class', parse: objectClass, typeName: 'main.ObjClassFlag' },
  { flags: '-d, --dir-oclass <class>', description: 'object class of directories', parse: objectClass, typeName: 'main.ObjClassFlag' },
  { flags: '-f, --file-oclass <class>', description: 'object class of files', parse: objectClass, typeName: 'main.ObjClassFlag' },
  { flags: '-H, --hints <hints>', description: 'placement hints, such as dir:single,file:max' },
  { flags: '-M, --mode <mode>', description: 'relaxed or balanced', parse: consistencyMode, typeName: 'main.ConsModeFlag' },
];
const UNLESS_POSIX: NonNullable<CliOption['noEffect']> = {
  reason: 'it applies to containers of --type POSIX only',
  when: ({ type }) => type !== 'POSIX',
};

const CREATE: CliVerb = {
  name: 'create',
  description: 'create a container',
  options: [
    {
      flags: '-t, --type <type>',
      description: 'POSIX, HDF5, PYTHON, ...; default: unknown',
      parse: containerType,
      typeName: 'main.ContTypeFlag',
    },
    PATH_OPTION,
    ...POSIX_OPTIONS.map((option) => ({ ...option, noEffect: UNLESS_POSIX })),
    {
      flags: '--properties <list>',
      description: 'properties, key:val[,key:val...]',
      parse: createProperties,
      typeName: 'main.CreatePropertiesFlag',
    },
    { flags: '-A, --acl-file <file>', description: 'file with the access control list' },
    { flags: '-g, --group <group>', description: 'owner group' },
    { flags: '-a, --attrs <list>', description: 'user attributes, key:val[,key:val...]' },
  ],
  args: [POOL_ARGUMENT, { name: 'label' }],
  run: async (context) => (await import('./create.js')).run(context),
};

export const CONTAINER_GROUP: CliGroup = {
  name: 'container',
  aliases: ['cont'],
  description: 'containers',
  commands: [
    BACKUP,
    CHECK,
    CLONE,
    CREATE,
    {
      name: 'create-snap',
      aliases: ['snap'],
      description: 'create a snapshot',
      options: [PATH_OPTION, SNAPSHOT],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./snapshots.js')).runCreate(context),
    },
    {
      name: 'del-attr',
      aliases: ['delattr'],
      description: 'remove attributes',
      options: [PATH_OPTION, ATTR],
      args: [...CONTAINER_ARGUMENTS, { name: 'key[,key...]' }],
      run: async (context) => (await import('./attributes.js')).runDelete(context),
    },
    {
      name: 'delete-acl',
      description: "remove a principal's entry from the access control list",
      options: [
        PATH_OPTION,
        { flags: '-P, --principal <name>', description: 'u:NAME@, g:NAME@, OWNER@, GROUP@ or EVERYONE@', required: true },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./acl.js')).runDelete(context),
    },
    {
      name: 'destroy',
      description: 'destroy a container and its data',
      options: [PATH_OPTION, { flags: '-f, --force', description: 'destroy it even if it has open handles' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./destroy.js')).run(context),
    },
    {
      name: 'destroy-snap',
      description: 'destroy a snapshot',
      options: [
        PATH_OPTION,
        { ...EPOCH, noEffect: { reason: '--epcrange selects the snapshots', when: ({ epcrange }) => epcrange !== undefined } },
        { flags: '-r, --epcrange <range>', description: 'epochs A-B', parse: epochRange, typeName: 'main.EpochRangeFlag' },
        {
          ...SNAPSHOT,
          noEffect: { reason: 'the epoch selects the snapshot', when: ({ epc, epcrange }) => (epc ?? epcrange) !== undefined },
        },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./snapshots.js')).runDestroy(context),
    },
    {
      name: 'evict',
      description: 'evict open handles',
      options: [PATH_OPTION, { flags: '-a, --all', description: 'evict the handles of all users (owner only)' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./evict.js')).run(context),
    },
    EXTRACT_BACKUP,
    {
      name: 'get-acl',
      description: 'show the access control list',
      options: [
        PATH_OPTION,
        { flags: '-O, --outfile <file>', description: 'also write it to this file' },
        { flags: '-f, --force', description: 'overwrite an existing file' },
        { flags: '-V, --verbose', description: 'describe each entry' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./acl.js')).runGet(context),
    },
    {
      name: 'get-attr',
      aliases: ['getattr'],
      description: 'show attributes',
      options: [PATH_OPTION, ATTR],
      args: [...CONTAINER_ARGUMENTS, { name: 'key[,key...]' }],
      run: async (context) => (await import('./attributes.js')).runGet(context),
    },
    {
      name: 'get-prop',
      aliases: ['getprop'],
      description: 'show properties',
      options: [PATH_OPTION, PROPERTIES],
      args: [...CONTAINER_ARGUMENTS, { name: 'key[,key...]' }],
      run: async (context) => (await import('./properties.js')).runGet(context),
    },
    {
      name: 'hold-snap',
      description: 'keep a snapshot from being destroyed',
      options: [PATH_OPTION, EPOCH, SNAPSHOT, HOLD],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./holds.js')).runHold(context),
    },
    {
      name: 'link',
      description: 'create a directory or file that links to a container',
      options: [{ flags: '-p, --path <path>', description: 'path of the new link, in a mount or on a local file system' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./link.js')).run(context),
    },
    {
      name: 'list',
      aliases: ['ls'],
      description: 'list containers of a pool',
      options: [{ flags: '-v, --verbose', description: 'include the layout type' }],
      args: [POOL_ARGUMENT],
      run: async (context) => (await import('./list.js')).run(context),
    },
    {
      name: 'list-attr',
      aliases: ['list-attrs', 'lsattr'],
      description: 'list attributes',
      options: [PATH_OPTION, { flags: '-V, --verbose', description: 'include values' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./attributes.js')).runList(context),
    },
    LIST_BACKUP,
    LIST_DAMAGE,
    {
      name: 'list-objects',
      aliases: ['list-obj'],
      description: 'list object IDs',
      options: [PATH_OPTION, EPOCH],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./list_objects.js')).run(context),
    },
    {
      name: 'list-snap',
      aliases: ['list-snaps'],
      description: 'list snapshots',
      options: [PATH_OPTION, { flags: '--ids', description: 'print only their IDs, for "backup --since-common"' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./snapshots.js')).runList(context),
    },
    {
      name: 'overwrite-acl',
      aliases: ['replace'],
      description: 'replace the access control list',
      options: [PATH_OPTION, { ...ACL_FILE, required: true }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./acl.js')).runOverwrite(context),
    },
    {
      name: 'query',
      description: 'show information about a container',
      options: [PATH_OPTION],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./query.js')).run(context),
    },
    {
      name: 'release-snap',
      description: 'remove a hold from one snapshot, or from all',
      options: [PATH_OPTION, EPOCH, SNAPSHOT, HOLD],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./holds.js')).runRelease(context),
    },
    RESTORE,
    {
      name: 'rollback',
      description: 'return all objects to a snapshot, after taking one of the present',
      options: [
        PATH_OPTION,
        EPOCH,
        SNAPSHOT,
        { flags: '-f, --force', description: 'go ahead although clients have the container open for writing' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./backup/rollback.js')).run(context),
    },
    {
      name: 'set-attr',
      aliases: ['setattr'],
      description: 'set attributes',
      options: [PATH_OPTION, ATTR, { flags: '-v, --value <value>', description: 'its value (deprecated)', hidden: true }],
      args: [...CONTAINER_ARGUMENTS, { name: 'key:val[,key:val...]' }],
      run: async (context) => (await import('./attributes.js')).runSet(context),
    },
    {
      name: 'set-owner',
      aliases: ['chown'],
      description: 'change the owner or group of a container',
      options: [
        PATH_OPTION,
        { flags: '-u, --user <name>', description: 'user' },
        { flags: '--uid <number>', description: 'numeric user ID on this host' },
        { flags: '-g, --group <name>', description: 'group' },
        { flags: '--gid <number>', description: 'numeric group ID on this host' },
        { flags: '--no-check', description: 'do not check that the user or group exists on this host' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./owner.js')).run(context),
    },
    {
      name: 'set-prop',
      aliases: ['setprop'],
      description: 'change properties',
      options: [PATH_OPTION, PROPERTIES, { flags: '--force', description: 'with status:healthy: give up the data on excluded ranks' }],
      args: [...CONTAINER_ARGUMENTS, { name: 'key:val[,key:val...]' }],
      run: async (context) => (await import('./properties.js')).runSet(context),
    },
    {
      name: 'stat',
      description: 'open and close a container',
      options: [PATH_OPTION],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./query.js')).runStat(context),
    },
    {
      name: 'update-acl',
      description: 'add or replace entries of the access control list',
      options: [PATH_OPTION, { flags: '-e, --entry <entry>', description: 'one entry, e.g. A::alice@:rwt' }, ACL_FILE],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./acl.js')).runUpdate(context),
    },
    VERIFY_BACKUP,
  ],
};
