import { RankSet, parseSize, sizeComplaint, unsigned } from '@daos/control/arguments';
import { QUERY_TARGETS_OPTIONS, type CliArgument, type CliGroup, type CliOption } from '@daos/control/cli';

import { parseSettableProperties } from './property_values.js';
import { parseMemRatio, parseTierRatio } from './ratio.js';

const POOL: CliArgument = { name: '<pool label or UUID>', required: true };

export const LIST_POOLS_OPTIONS: readonly CliOption[] = [
  { flags: '-v, --verbose', description: 'also show UUIDs, service replicas and storage tiers' },
  { flags: '-n, --no-query', description: 'do not query the pools for space usage' },
  { flags: '-r, --rebuild-only', description: 'list only pools that are rebuilding' },
];

/** A size, or a share of all storage in whole percent. */
export type PoolSize = { readonly bytes: bigint } | { readonly percent: number };

function poolSize(text: string): PoolSize {
  const share = /^\s*(\d+)\s*%\s*$/.exec(text);
  if (!share && text.trim().endsWith('%')) throw new Error(`invalid size ${JSON.stringify(text)}: a percentage must be an integer`);
  if (!share) return { bytes: size(text) };
  const percent = Number(share[1]);
  if (percent <= 0 || percent > 100) {
    throw new Error(`Creating DAOS pool with invalid full size ratio ${percent}%: allowed range 0 < ratio <= 100`);
  }
  return { percent };
}

function size(text: string): bigint {
  const bytes = parseSize(text);
  if (bytes === undefined) throw new Error(sizeComplaint(text));
  return bytes;
}

function ranks(text: string): readonly number[] {
  return RankSet.parse(text).ranks;
}

function sizeOption(flags: string, description: string): CliOption {
  return { flags, description, parse: size, typeName: 'ui.ByteSizeFlag' };
}

const CREATE_OPTIONS: readonly CliOption[] = [
  { flags: '-g, --group <group>', description: 'owner group' },
  { flags: '-u, --user <user>', description: 'owner' },
  {
    flags: '-P, --properties <properties>',
    description: 'pool properties, key:val[,key:val...]',
    parse: (text) => parseSettableProperties(text),
    typeName: 'main.PoolSetPropsFlag',
    repeatable: true,
  },
  { flags: '-a, --acl-file <file>', description: 'ACL file, one entry per line' },
  {
    flags: '-z, --size <size>',
    description: 'size of the pool, or a percentage of the available storage such as 80%',
    parse: poolSize,
    typeName: 'main.poolSizeFlag',
  },
  {
    flags: '-t, --tier-ratio <ratio>',
    description: 'percentage of the size in each storage tier, such as 6,94',
    parse: parseTierRatio,
    typeName: 'main.tierRatioFlag',
  },
  { flags: '-k, --nranks <count>', description: 'number of ranks', parse: unsigned, typeName: 'uint32' },
  { flags: '-v, --nsvc <count>', description: 'number of service replicas', parse: unsigned, typeName: 'uint32' },
  sizeOption('-s, --scm-size <size>', 'SCM (tier 0) size per rank'),
  sizeOption('-n, --nvme-size <size>', 'NVMe (tier 1) size per rank'),
  sizeOption('--meta-size <size>', 'metadata size per rank'),
  sizeOption('--data-size <size>', 'data size per rank'),
  {
    flags: '--mem-ratio <ratio>',
    description: 'memory file size as a percentage of the metadata size',
    parse: parseMemRatio,
    typeName: 'main.tierRatioFlag',
    noEffect: { reason: 'the page cache holds the metadata that is in use' },
  },
  { flags: '-r, --ranks <ranks>', description: 'ranks of the pool', parse: ranks, typeName: 'ui.RankSetFlag' },
  { flags: '--if-not-exists', description: 'succeed without a change if a pool has this label' },
];

const OUTFILE_OPTIONS: readonly CliOption[] = [
  { flags: '-O, --outfile <file>', description: 'write to a file' },
  { flags: '-f, --force', description: 'overwrite the file' },
  { flags: '-v, --verbose', description: 'explain each entry' },
];

const RANKS: CliOption = {
  flags: '--ranks <ranks>',
  description: 'ranks, such as 0-3,7',
  required: true,
  parse: ranks,
  typeName: 'ui.RankSetFlag',
};
const TARGETS: CliOption = {
  flags: '--target-idx <indices>',
  description: 'only these target indexes on each rank',
  parse: ranks,
  typeName: 'ui.RankSetFlag',
};

export const POOL_GROUP: CliGroup = {
  name: 'pool',
  description: 'pools',
  commands: [
    {
      name: 'create',
      description: 'create a pool',
      options: CREATE_OPTIONS,
      args: [{ name: '<pool label>', required: true }],
      run: async (context) => (await import('./create.js')).run(context),
    },
    {
      name: 'delete-acl',
      description: "remove a principal's entry",
      options: [{ flags: '-p, --principal <principal>', description: 'u:name@, g:name@, OWNER@, GROUP@, EVERYONE@', required: true }],
      args: [POOL],
      run: async (context) => (await import('./acl.js')).runDelete(context),
    },
    {
      name: 'destroy',
      description: 'destroy a pool and its data',
      options: [
        { flags: '-r, --recursive', description: 'also destroy its containers' },
        { flags: '-f, --force', description: 'destroy the pool even if it has open handles' },
      ],
      args: [POOL],
      run: async (context) => (await import('./destroy.js')).runDestroy(context),
    },
    {
      name: 'drain',
      description: 'drain ranks: migrate their data to other ranks',
      options: [RANKS, TARGETS, { flags: '-f, --force', description: 'drain even if it lowers the redundancy of stored data' }],
      args: [POOL],
      run: async (context) => (await import('./change_ranks.js')).runDrain(context),
    },
    {
      name: 'evict',
      description: 'evict all open handles of a pool',
      args: [POOL],
      run: async (context) => (await import('./destroy.js')).runEvict(context),
    },
    {
      name: 'exclude',
      description: 'exclude ranks from a pool immediately',
      options: [RANKS, TARGETS, { flags: '-f, --force', description: 'exclude even if it causes data loss' }],
      args: [POOL],
      run: async (context) => (await import('./change_ranks.js')).runExclude(context),
    },
    {
      name: 'extend',
      description: 'extend a pool with more ranks',
      options: [RANKS],
      args: [POOL],
      run: async (context) => (await import('./extend.js')).run(context),
    },
    {
      name: 'get-acl',
      description: 'show the access control list',
      options: OUTFILE_OPTIONS,
      args: [POOL],
      run: async (context) => (await import('./acl.js')).runGet(context),
    },
    {
      name: 'get-prop',
      description: 'show properties',
      args: [POOL, { name: '[key[,key...]]' }],
      run: async (context) => (await import('./properties.js')).runGet(context),
    },
    {
      name: 'list',
      aliases: ['ls'],
      description: 'list pools',
      options: LIST_POOLS_OPTIONS,
      run: async (context) => (await import('./list.js')).run(context),
    },
    {
      name: 'list-transactions',
      description: 'list transactions that are in doubt, and why',
      args: [POOL],
      run: async (context) => (await import('./transactions.js')).run(context),
    },
    {
      name: 'overwrite-acl',
      description: 'replace the access control list',
      options: [{ flags: '-a, --acl-file <file>', description: 'ACL file, one entry per line', required: true }],
      args: [POOL],
      run: async (context) => (await import('./acl.js')).runOverwrite(context),
    },
    {
      name: 'query',
      description: 'show state, health and space',
      options: [
        { flags: '-t, --health-only', description: 'show health only, without space usage' },
        { flags: '-e, --show-enabled', description: 'also show enabled ranks' },
        { flags: '-w, --watch', description: 'show rebuild progress until the rebuild finishes' },
        { flags: '--no-self-heal-check', description: 'do not check the pool and system self_heal policies' },
      ],
      args: [POOL],
      run: async (context) => (await import('./query.js')).run(context),
    },
    {
      name: 'query-targets',
      description: 'show space and state of targets',
      options: QUERY_TARGETS_OPTIONS,
      args: [POOL],
      run: async (context) => (await import('./query_targets.js')).run(context),
    },
    {
      name: 'rebuild',
      description: 'rebuild',
      commands: [
        {
          name: 'start',
          description: 'resume a stopped rebuild',
          args: [POOL],
          run: async (context) => (await import('./rebuild.js')).run(context, 'start'),
        },
        {
          name: 'stop',
          description: 'stop a running rebuild',
          options: [{ flags: '-f, --force', description: 'stop even a rebuild that is failing repeatedly' }],
          args: [POOL],
          run: async (context) => (await import('./rebuild.js')).run(context, 'stop'),
        },
      ],
    },
    {
      name: 'reintegrate',
      aliases: ['reint'],
      description: 'reintegrate ranks into a pool',
      options: [RANKS, TARGETS],
      args: [POOL],
      run: async (context) => (await import('./change_ranks.js')).runReintegrate(context),
    },
    {
      name: 'resize',
      description: 'grow a pool on its ranks while it is in use',
      options: [
        sizeOption('-z, --size <size>', 'new size of the pool; the tiers keep their ratio'),
        sizeOption('-s, --scm-size <size>', 'new SCM (tier 0) size per rank'),
        sizeOption('-n, --nvme-size <size>', 'new NVMe (tier 1) size per rank'),
      ],
      args: [POOL],
      run: async (context) => (await import('./resize.js')).run(context),
    },
    {
      name: 'scrub',
      description: 'verify all replicas and parity, also of snapshots, and repair what is corrupt',
      options: [
        { flags: '-w, --wait', description: 'show the progress until it ends; fail if data is damaged, lost or unverified' },
        { flags: '-q, --query', description: 'start nothing: show the running or last scrub and the known damage; fail as --wait' },
        { flags: '--stop', description: 'stop the running scrub' },
        { flags: '--clear-errors', description: 'reset the error counts of the devices' },
      ],
      args: [POOL],
      run: async (context) => (await import('./scrub.js')).run(context),
    },
    {
      name: 'set-prop',
      description: 'set properties',
      args: [POOL, { name: '<key:val[,key:val1[;val2...]...]>', required: true }],
      run: async (context) => (await import('./properties.js')).runSet(context),
    },
    {
      name: 'update-acl',
      description: 'add or modify ACL entries',
      options: [
        { flags: '-a, --acl-file <file>', description: 'ACL file, one entry per line' },
        { flags: '-e, --entry <entry>', description: 'a single ACL entry' },
      ],
      args: [POOL],
      run: async (context) => (await import('./acl.js')).runUpdate(context),
    },
    {
      name: 'upgrade',
      description: 'upgrade a pool to the format of this release',
      args: [POOL],
      run: async (context) => (await import('./upgrade.js')).run(context),
    },
  ],
};
