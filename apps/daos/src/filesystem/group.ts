import { type CliArgument, type CliGroup, type CliOption, type CliVerb, type VerbContext, type VerbResult } from '@daos/control/cli';

import { CONTAINER_ARGUMENTS } from '../arguments.js';
import { chunkSize, consistencyMode, objectClass } from '../container/flags.js';
import { checkFlags, inode, levels, mode, modeChange } from './flags.js';

const PLACE = 'daos://pool/container/path';
const PLACES: readonly CliArgument[] = [{ name: `<${PLACE}>`, required: true, repeatable: true }];
const PATH_OPTION: CliOption = {
  flags: '-p, --path <path>',
  description: 'daos://pool/container[/path] or a path in a mount, instead of pool and container',
};
const ENTRY_OPTIONS: readonly CliOption[] = [
  PATH_OPTION,
  { flags: '-H, --dfs-path <path>', description: 'path in the container' },
  { flags: '-I, --dfs-prefix <path>', description: 'prefix to remove from --dfs-path' },
];
const SNAP: CliOption = { flags: '--snap <snapshot>', description: 'read a snapshot, by name or epoch' };
const ALL: CliOption = { flags: '-a, --all', description: 'include names that begin with a dot' };
const HUMAN: CliOption = { flags: '-h, --human-readable', description: 'print sizes like 1.5K and 20M' };
const RECURSIVE: CliOption = { flags: '-R, --recursive', description: 'include directories and their contents' };
const VERBOSE: CliOption = { flags: '-v, --verbose', description: 'print each entry that is changed' };
const IGNORE_UNSUPPORTED: CliOption = {
  flags: '--ignore-unsupported',
  description: 'do not fail when the target cannot store an entry or attribute',
};

const CHUNK_SIZE: CliOption = {
  flags: '-z, --chunk-size <size>',
  description: 'chunk size: the bytes of a file that are stored together on one target',
  typeName: 'main.ChunkSizeFlag',
  parse: chunkSize,
};
const OBJECT_CLASS: CliOption = {
  flags: '-o, --oclass <class>',
  description: 'object class, such as S1 or RP_2GX',
  typeName: 'main.ObjClassFlag',
  parse: objectClass,
};

const COPY_OPTIONS: readonly CliOption[] = [
  { flags: '-p, --preserve', description: 'preserve modes, owners, modification times, extended attributes, ACLs and hard links' },
  { flags: '-r, --recursive', description: 'copy symlinks and special files as such; directories are always copied recursively' },
  { flags: '-R', description: 'same as -r' },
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
  description: 'permission bits in octal, such as 750',
  typeName: 'main.ModeBitsFlag',
  parse: mode,
};

export const FILESYSTEM_GROUP: CliGroup = {
  name: 'filesystem',
  aliases: ['fs'],
  description: 'files in POSIX containers',
  commands: [
    unixVerb('cat', 'print files', [SNAP], async (context) => (await import('./stream.js')).run(context)),
    {
      name: 'check',
      description: 'find leaked objects, which no directory entry refers to',
      options: [
        PATH_OPTION,
        {
          flags: '-f, --flags <flags>',
          description:
            'print, remove, relink (link them under /lost+found), verify (compare the replicas of all objects), evict (close the handles of other clients)',
          typeName: 'main.FsCheckFlag',
          parse: checkFlags,
        },
        { flags: '-n, --dir-name <name>', description: 'directory under /lost+found for relinked objects; default: the current time' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/verb.js')).run(context),
    },
    unixVerb(
      'chmod',
      'change permission bits: chmod 750 PATH, or chmod u+x,go-w PATH',
      [...ENTRY_OPTIONS, MODE, RECURSIVE],
      async (context) => (await import('./verbs/chmod.js')).chmod(context),
      [{ name: 'mode' }, { name: PLACE, repeatable: true }],
    ),
    unixVerb(
      'chown',
      'change owner and group: chown USER:GROUP PATH',
      [RECURSIVE],
      async (context) => (await import('./verbs/chmod.js')).chown(context),
      [{ name: '<user[:group]>', required: true }, ...PLACES],
    ),
    {
      name: 'copy',
      description: 'copy files and directories, with their modes, into, out of or between containers',
      options: [
        { flags: '-s, --src <path>', description: 'source: a path, daos://pool/container[/path], or - for standard input', required: true },
        {
          flags: '-d, --dst <path>',
          description: 'target: a path, daos://pool/container[/path], or - for standard output',
          required: true,
        },
        {
          flags: '-m, --preserve-props <file>',
          description: "save the source container's properties, ACL and attributes in this file, or create the target container from it",
        },
        { flags: '--preserve', description: 'preserve modes, owners, modification times, extended attributes, ACLs and hard links' },
        IGNORE_UNSUPPORTED,
        SNAP,
      ],
      run: async (context) => (await import('./copy/verb.js')).run(context),
    },
    {
      name: 'diff',
      description: 'list the paths that were added (+), removed (-), modified (M) or renamed (R) between two snapshots',
      options: [
        PATH_OPTION,
        { flags: '--since <snapshot>', description: 'the older snapshot, by name or epoch', required: true },
        { ...SNAP, description: 'the newer one; default: a temporary snapshot' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./verbs/diff.js')).run(context),
    },
    unixVerb(
      'du',
      'show the space that directories use, in KiB',
      [
        { flags: '-a, --all', description: 'list files as well as directories' },
        HUMAN,
        SNAP,
        { flags: '-b, --bytes', description: 'print apparent sizes, including holes, in bytes' },
        { flags: '-c, --total', description: 'print a grand total' },
        { flags: '-d, --max-depth <levels>', description: 'list entries only down to this depth', parse: levels },
        { flags: '-s, --summarize', description: 'print only a total for each path' },
      ],
      async (context) => (await import('./verbs/du.js')).run(context),
    ),
    {
      name: 'evict',
      description: "invalidate a mount's cache of a file, or of all files when given its root",
      args: [{ name: 'path', required: true }],
      run: async (context) => (await import('./of_mount.js')).evict(context),
    },
    {
      name: 'fix-entry',
      description: 'fix the type or chunk size in a directory entry',
      options: [...ENTRY_OPTIONS, CHUNK_SIZE, { flags: '-t, --type', description: "set the entry's type from its object" }],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/repair.js')).fixEntry(context),
    },
    {
      name: 'fix-root',
      description: 'relink the root directory',
      options: [PATH_OPTION],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/repair.js')).fixRoot(context),
    },
    {
      name: 'fix-sb',
      description: 'recreate a lost superblock; pass the options that the container was created with',
      options: [
        PATH_OPTION,
        { flags: '-M, --mode <mode>', description: 'relaxed or balanced', parse: consistencyMode, typeName: 'main.ConsModeFlag' },
        CHUNK_SIZE,
        OBJECT_CLASS,
        { ...OBJECT_CLASS, flags: '-D, --dir-oclass <class>', description: 'object class of directories' },
        { ...OBJECT_CLASS, flags: '-F, --file-oclass <class>', description: 'object class of files' },
        { flags: '-H, --hints <hints>', description: 'placement hints, such as dir:single,file:max' },
      ],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./check/repair.js')).fixSuperblock(context),
    },
    unixVerb(
      'get',
      'copy from a container to this host',
      [...COPY_OPTIONS, SNAP],
      async (context) => (await import('./transfer.js')).get(context),
      [...PLACES, { name: 'path, or - for standard output' }],
    ),
    {
      name: 'get-attr',
      description: 'show the object ID, object classes and chunk size of a file or directory',
      options: [...ENTRY_OPTIONS, SNAP],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./attributes.js')).getAttributes(context),
    },
    unixVerb(
      'ls',
      'list directories',
      [
        { flags: '-l, --long', description: 'show mode, link count, owner, size and modification time' },
        ALL,
        { flags: '-A, --almost-all', description: 'same as -a' },
        HUMAN,
        SNAP,
        RECURSIVE,
        { flags: '-d, --directory', description: 'list directories themselves, not their contents' },
        { flags: '-t, --time', description: 'sort by modification time, newest first' },
        { flags: '-S, --size', description: 'sort by size, largest first' },
        { flags: '-r, --reverse', description: 'reverse the order' },
        { flags: '-1, --one-per-line', description: 'list one entry per line (the default)' },
      ],
      async (context) => (await import('./verbs/ls.js')).run(context),
    ),
    unixVerb(
      'mkdir',
      'create directories',
      [
        { flags: '-p, --parents', description: 'create missing parents, and accept an existing directory' },
        { ...MODE, description: 'permission bits, as in chmod; default: 777 less the umask', parse: modeChange },
        VERBOSE,
      ],
      async (context) => (await import('./verbs/mkdir.js')).run(context),
    ),
    unixVerb(
      'mv',
      'rename, or move into a directory',
      [
        { flags: '-n, --no-clobber', description: 'skip a source whose target exists' },
        { flags: '-f, --force', description: 'replace without prompting (the default)' },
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
      description: 'show the inodes, files and containers that a mount has open',
      options: [{ flags: '--inode <inode>', description: 'also report whether this inode is resident', typeName: 'uint64', parse: inode }],
      args: [{ name: 'path', required: true }],
      run: async (context) => (await import('./of_mount.js')).query(context),
    },
    {
      name: 'reset-attr',
      description: "reset a directory's chunk size and object class to the container's defaults",
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) =>
        (await import('./attributes.js')).resetAttributes('reset-attr', { chunkSize: true, objectClass: true })(context),
    },
    {
      name: 'reset-chunk-size',
      description: "reset a directory's chunk size to the container's default",
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) =>
        (await import('./attributes.js')).resetAttributes('reset-chunk-size', { chunkSize: true, objectClass: false })(context),
    },
    {
      name: 'reset-oclass',
      description: "reset a directory's object class to the container's default",
      options: ENTRY_OPTIONS,
      args: CONTAINER_ARGUMENTS,
      run: async (context) =>
        (await import('./attributes.js')).resetAttributes('reset-oclass', { chunkSize: false, objectClass: true })(context),
    },
    unixVerb(
      'rm',
      'remove files or directories',
      [
        { flags: '-r, --recursive', description: 'include directories and their contents' },
        { flags: '-R', description: 'same as -r' },
        { flags: '-f, --force', description: 'ignore paths that do not exist' },
        VERBOSE,
      ],
      async (context) => (await import('./verbs/rm.js')).run(context),
      [{ name: PLACE, repeatable: true }],
    ),
    {
      name: 'scan',
      description: 'count the files, directories and bytes in a container',
      options: [PATH_OPTION, { flags: '-n, --dir-name <path>', description: 'directory to start from' }, SNAP],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./verbs/scan.js')).run(context),
    },
    {
      name: 'set-attr',
      description: 'create a file with a chunk size and object class, or set them for new entries of a directory',
      options: [...ENTRY_OPTIONS, CHUNK_SIZE, OBJECT_CLASS],
      args: CONTAINER_ARGUMENTS,
      run: async (context) => (await import('./attributes.js')).setAttributes(context),
    },
    unixVerb('stat', 'show the attributes of files and directories', [SNAP], async (context) =>
      (await import('./verbs/stat.js')).run(context),
    ),
    unixVerb(
      'tree',
      'show directories as a tree',
      [
        ALL,
        { flags: '-d, --directories-only', description: 'list directories only' },
        HUMAN,
        SNAP,
        { flags: '-L, --level <levels>', description: 'maximum depth', parse: levels },
      ],
      async (context) => (await import('./tree.js')).run(context),
    ),
  ],
};
