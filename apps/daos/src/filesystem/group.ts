import { type CliArgument, type CliGroup, type CliOption, type CliVerb, type VerbContext, type VerbResult } from '@daos/control/cli';

import { CONTAINER_ARGUMENTS } from '../arguments.js';
import { chunkSize, consistencyMode, objectClass } from '../container/flags.js';
import { checkFlags, inode, levels, mode } from './flags.js';

const PLACE = 'daos://pool/container/path';
const PLACES: readonly CliArgument[] = [{ name: `<${PLACE}>`, required: true, repeatable: true }];
const PATH_OPTION: CliOption = { flags: '-p, --path <path>', description: 'daos://pool/container[/path] in place of the two arguments' };
const ENTRY_OPTIONS: readonly CliOption[] = [
  PATH_OPTION,
  { flags: '-H, --dfs-path <path>', description: 'path in the container' },
  { flags: '-I, --dfs-prefix <path>', description: 'beginning of --dfs-path that is not in the container' },
];
const ALL: CliOption = { flags: '-a, --all', description: 'also names that begin with a dot' };
const HUMAN: CliOption = { flags: '-h, --human-readable', description: 'sizes as 1.5K, 20M' };
const RECURSIVE: CliOption = { flags: '-R, --recursive', description: 'folders with all they hold' };
const VERBOSE: CliOption = { flags: '-v, --verbose', description: 'tell of each step' };
const IGNORE_UNSUPPORTED: CliOption = { flags: '--ignore-unsupported', description: 'leave out what the target cannot store' };

const CHUNK_SIZE: CliOption = {
  flags: '-z, --chunk-size <size>',
  description: 'bytes that one target gets at a time',
  typeName: 'main.ChunkSizeFlag',
  parse: chunkSize,
};
const OBJECT_CLASS: CliOption = {
  flags: '-o, --oclass <class>',
  description: 'object class, as S1 or RP_2GX',
  typeName: 'main.ObjClassFlag',
  parse: objectClass,
};

const COPY_OPTIONS: readonly CliOption[] = [
  { flags: '-p, --preserve', description: 'keep owners and times' },
  { flags: '-r, --recursive', description: 'accepted: folders are always copied with all they hold' },
  { flags: '-R', description: 'as -r' },
  IGNORE_UNSUPPORTED,
];

/** A verb named after a command that everybody knows; its flags are those that people type. */
function unixVerb(
  name: string,
  description: string,
  options: readonly CliOption[],
  run: (context: VerbContext) => Promise<VerbResult>,
  args: readonly CliArgument[] = PLACES,
): CliVerb {
  return { name, description, options, args, run };
}

const MODE: CliOption = {
  flags: '-m, --mode <mode>',
  description: 'permission bits in octal digits, as 750',
  typeName: 'main.ModeBitsFlag',
  parse: mode,
};

export const FILESYSTEM_GROUP: CliGroup = {
  name: 'filesystem',
  aliases: ['fs'],
  description: 'files in POSIX containers',
  commands: [
    unixVerb('cat', 'print files', [], async (context) => (await import('./stream.js')).run(context)),
    {
      name: 'check',
      description: 'look for objects that belong to no file',
      options: [
        PATH_OPTION,
        {
          flags: '-f, --flags <flags>',
          description:
            'print, remove, relink (put them below /lost+found), verify (compare the replicas of all objects), evict (close the container for others)',
          typeName: 'main.FsCheckFlag',
          parse: checkFlags,
        },
        { flags: '-n, --dir-name <name>', description: 'folder for relinked objects below /lost+found; default: the time' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/verb.js')).run(context),
    },
    unixVerb(
      'chmod',
      'change permission bits: chmod 750 daos://...',
      [...ENTRY_OPTIONS, MODE, RECURSIVE],
      async (context) => (await import('./verbs/chmod.js')).chmod(context),
      [{ name: 'mode' }, { name: PLACE, repeatable: true }],
    ),
    unixVerb(
      'chown',
      'change owners: chown user:group daos://...',
      [RECURSIVE],
      async (context) => (await import('./verbs/chmod.js')).chown(context),
      [{ name: '<user[:group]>', required: true }, ...PLACES],
    ),
    {
      name: 'copy',
      description: 'copy files and folders in, out or between containers',
      options: [
        { flags: '-s, --src <path>', description: 'source: a path, daos://pool/container[/path], or - for standard input', required: true },
        {
          flags: '-d, --dst <path>',
          description: 'target: a path, daos://pool/container[/path], or - for standard output',
          required: true,
        },
        { flags: '-m, --preserve-props <file>', description: 'properties file (not in this release)' },
        { flags: '--preserve', description: 'keep owners and times' },
        IGNORE_UNSUPPORTED,
      ],
      run: async (context) => (await import('./copy/verb.js')).run(context),
    },
    unixVerb(
      'du',
      'show how much is in folders, in KiB',
      [
        { flags: '-a, --all', description: 'show files, too' },
        HUMAN,
        { flags: '-b, --bytes', description: 'sizes in bytes' },
        { flags: '-c, --total', description: 'end with the sum' },
        { flags: '-d, --max-depth <levels>', description: 'show folders down to this level only', parse: levels },
        { flags: '-s, --summarize', description: 'one line for each path' },
      ],
      async (context) => (await import('./verbs/du.js')).run(context),
    ),
    {
      name: 'evict',
      description: 'make a mount forget what it has cached of a file; of its root: of all that is in it',
      args: [{ name: 'path', required: true }],
      run: async (context) => (await import('./of_mount.js')).evict(context),
    },
    {
      name: 'fix-entry',
      description: 'mend the type or the chunk size that an entry tells',
      options: [...ENTRY_OPTIONS, CHUNK_SIZE, { flags: '-t, --type', description: 'give it the type that its object has' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/repair.js')).fixEntry(context),
    },
    {
      name: 'fix-root',
      description: 'link the root folder again',
      options: [PATH_OPTION],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/repair.js')).fixRoot(context),
    },
    {
      name: 'fix-sb',
      description: 'write a lost superblock again, with what the container was created with',
      options: [
        PATH_OPTION,
        { flags: '-M, --mode <mode>', description: 'relaxed or balanced', parse: consistencyMode, typeName: 'main.ConsModeFlag' },
        CHUNK_SIZE,
        OBJECT_CLASS,
        { ...OBJECT_CLASS, flags: '-D, --dir-oclass <class>', description: 'object class of folders' },
        { ...OBJECT_CLASS, flags: '-F, --file-oclass <class>', description: 'object class of files' },
        { flags: '-H, --hints <hints>', description: 'placement hints, such as dir:single,file:max' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/repair.js')).fixSuperblock(context),
    },
    unixVerb('get', 'copy from a container to this host', COPY_OPTIONS, async (context) => (await import('./transfer.js')).get(context), [
      ...PLACES,
      { name: 'path, or - for standard output' },
    ]),
    {
      name: 'get-attr',
      description: 'show object, classes and chunk size of a file or folder',
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./attributes.js')).getAttributes(context),
    },
    unixVerb(
      'ls',
      'list folders',
      [
        { flags: '-l, --long', description: 'with mode, owner, size and time' },
        ALL,
        { flags: '-A, --almost-all', description: 'as -a' },
        HUMAN,
        RECURSIVE,
        { flags: '-d, --directory', description: 'folders themselves, not what they hold' },
        { flags: '-t, --time', description: 'newest first' },
        { flags: '-S, --size', description: 'largest first' },
        { flags: '-r, --reverse', description: 'in reverse order' },
        { flags: '-1, --one-per-line', description: 'accepted: it is always so' },
      ],
      async (context) => (await import('./verbs/ls.js')).run(context),
    ),
    unixVerb(
      'mkdir',
      'make folders',
      [{ flags: '-p, --parents', description: 'also those above; those that exist are no failure' }, MODE, VERBOSE],
      async (context) => (await import('./verbs/mkdir.js')).run(context),
    ),
    unixVerb(
      'mv',
      'rename, or move into a folder',
      [
        { flags: '-n, --no-clobber', description: 'replace nothing' },
        { flags: '-f, --force', description: 'accepted: replaces without asking' },
        VERBOSE,
      ],
      async (context) => (await import('./verbs/mv.js')).run(context),
      [...PLACES, { name: `<${PLACE}>`, required: true }],
    ),
    unixVerb('put', 'copy from this host into a container', COPY_OPTIONS, async (context) => (await import('./transfer.js')).put(context), [
      { name: '<path, or - for standard input>', required: true, repeatable: true },
      { name: `<${PLACE}>`, required: true },
    ]),
    {
      name: 'query',
      description: 'show what a mount has open',
      options: [{ flags: '--inode <inode>', description: 'say whether the mount knows this inode, too', typeName: 'uint64', parse: inode }],
      args: [{ name: 'path', required: true }],
      run: async (context) => (await import('./of_mount.js')).query(context),
    },
    {
      name: 'reset-attr',
      description: 'give a folder the chunk size and class of its container again',
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) =>
        (await import('./attributes.js')).resetAttributes('reset-attr', { chunkSize: true, objectClass: true })(context),
    },
    {
      name: 'reset-chunk-size',
      description: 'give a folder the chunk size of its container again',
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) =>
        (await import('./attributes.js')).resetAttributes('reset-chunk-size', { chunkSize: true, objectClass: false })(context),
    },
    {
      name: 'reset-oclass',
      description: 'give a folder the object class of its container again',
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) =>
        (await import('./attributes.js')).resetAttributes('reset-oclass', { chunkSize: false, objectClass: true })(context),
    },
    unixVerb(
      'rm',
      'remove files, with -r folders, too',
      [
        { flags: '-r, --recursive', description: 'folders with all they hold' },
        { flags: '-R', description: 'as -r' },
        { flags: '-f, --force', description: 'what is missing is no failure' },
        VERBOSE,
      ],
      async (context) => (await import('./verbs/rm.js')).run(context),
      [{ name: PLACE, repeatable: true }],
    ),
    {
      name: 'scan',
      description: 'count files, folders and bytes of a container',
      options: [PATH_OPTION, { flags: '-n, --dir-name <path>', description: 'folder to begin with' }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./verbs/scan.js')).run(context),
    },
    {
      name: 'set-attr',
      description: 'set chunk size and object class, of a new file or of all that a folder gets',
      options: [...ENTRY_OPTIONS, CHUNK_SIZE, OBJECT_CLASS],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./attributes.js')).setAttributes(context),
    },
    unixVerb('stat', 'show all that is known of files and folders', [], async (context) => (await import('./verbs/stat.js')).run(context)),
    unixVerb(
      'tree',
      'show folders as a tree',
      [
        ALL,
        { flags: '-d, --directories-only', description: 'folders only' },
        HUMAN,
        { flags: '-L, --level <levels>', description: 'so many levels', parse: levels },
      ],
      async (context) => (await import('./tree.js')).run(context),
    ),
  ],
};
