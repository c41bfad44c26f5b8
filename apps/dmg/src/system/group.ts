import { parseMemberStates, RankSet, unsigned } from '@daos/control/arguments';
import type { CliArgument, CliGroup, CliOption } from '@daos/control/cli';

import { LIST_POOLS_OPTIONS } from '../pool/group.js';

/** Checks a rank list while parsing, so that the flag is named in the error. */
export function rankSetText(text: string): string {
  return RankSet.parse(text).toString();
}

function memberStates(text: string): number {
  const parsed = parseMemberStates(text);
  if ('invalid' in parsed) throw new Error(`invalid state name ${JSON.stringify(parsed.invalid)}`);
  return parsed.mask;
}

const SELECTION_OPTIONS: readonly CliOption[] = [
  { flags: '-r, --ranks <ranks>', description: 'ranks, such as 0-3,7', parse: rankSetText, typeName: 'ui.RankSetFlag' },
  { flags: '--rank-hosts <hosts>', description: 'ranks on these hosts' },
];

const IGNORE_EXCLUDED: CliOption = { flags: '--ignore-admin-excluded', description: 'skip administratively excluded ranks' };

const POOL_NAMES: CliOption = { flags: '-v, --verbose', description: 'also show pool names' };

function keysArgument(what: string, required: boolean): CliArgument {
  const name = `system ${what} (key[,key...])`;
  return { name: required ? name : `[${name}]`, required };
}

export const SYSTEM_GROUP: CliGroup = {
  name: 'system',
  aliases: ['sys'],
  description: 'manage the DAOS system and its ranks',
  commands: [
    {
      name: 'accept-rollback',
      description: 'bring servers that were restored from images to one state; safe to interrupt and repeat',
      options: [
        { flags: '--dry-run', description: 'show what is rolled back and what would be kept, and change nothing' },
        { flags: '--force', description: 'the servers were last started from images that may be too close in time to be detected' },
        { flags: '--database-only', description: 'only the system database, so that a dry run can then examine the pools' },
        {
          flags: '--timeout <seconds>',
          description: 'time to wait for a missing server or rank (default: 60)',
          parse: unsigned,
          typeName: 'uint32',
        },
      ],
      run: async (context) => (await import('./accept_rollback.js')).run(context),
    },
    {
      name: 'cleanup',
      description: 'close the pool handles that a client machine left open',
      options: [{ flags: '-v, --verbose', description: 'show the number of handles closed in each pool' }],
      args: [{ name: 'machine to cleanup', required: true }],
      run: async (context) => (await import('./cleanup.js')).run(context),
    },
    {
      name: 'clear-exclude',
      description: 'clear the administrative exclusion so that ranks can rejoin',
      options: SELECTION_OPTIONS,
      run: async (context) => (await import('./exclude.js')).run(context, true),
    },
    {
      name: 'del-attr',
      description: 'remove attributes',
      args: [keysArgument('attributes to delete', true)],
      run: async (context) => (await import('./attributes.js')).runDelete(context),
    },
    {
      name: 'drain',
      description: 'drain ranks from all pools',
      options: [...SELECTION_OPTIONS, { flags: '-f, --force', description: 'drain even if it lowers the redundancy of stored data' }],
      run: async (context) => (await import('./drain.js')).run(context, false),
    },
    {
      name: 'erase',
      description: "erase the system's membership and pool records; storage must then be reformatted, which destroys all data",
      run: async (context) => (await import('./erase.js')).run(context),
    },
    {
      name: 'exclude',
      description: 'administratively exclude ranks until clear-exclude is run',
      options: SELECTION_OPTIONS,
      run: async (context) => (await import('./exclude.js')).run(context, false),
    },
    {
      name: 'get-attr',
      description: 'show attributes',
      args: [keysArgument('attributes to get', false)],
      run: async (context) => (await import('./attributes.js')).runGet(context),
    },
    {
      name: 'get-prop',
      description: 'show properties',
      args: [keysArgument('properties to get', false)],
      run: async (context) => (await import('./properties.js')).runGet(context),
    },
    {
      name: 'init',
      description: 'format new servers and wait until all have joined; safe to repeat, and never formats in place of lost storage',
      options: [
        { flags: '--existing', description: 'fail instead of creating a system when all servers are empty' },
        { flags: '--timeout <seconds>', description: 'time to wait (default: 600)', parse: unsigned, typeName: 'uint32' },
      ],
      run: async (context) => (await import('./init.js')).run(context),
    },
    {
      name: 'leader-query',
      description: "show the management service's leader",
      options: [{ flags: '-N, --down-replicas', description: 'show only unresponsive replicas' }],
      run: async (context) => (await import('./leader_query.js')).run(context),
    },
    {
      name: 'list-pools',
      description: 'list pools',
      options: LIST_POOLS_OPTIONS,
      run: async (context) => (await import('../pool/list.js')).run(context),
    },
    {
      name: 'query',
      description: 'show ranks and their states',
      options: [
        ...SELECTION_OPTIONS,
        { flags: '-v, --verbose', description: 'also show addresses, UUIDs and reasons' },
        { flags: '--not-ok', description: 'only ranks that are not joined' },
        {
          flags: '--with-states <states>',
          description: 'only ranks in these states',
          parse: memberStates,
          typeName: 'ui.MemberStateSetFlag',
        },
      ],
      run: async (context) => (await import('./query.js')).run(context),
    },
    {
      name: 'rebuild',
      description: 'control rebuild in all pools',
      commands: [
        {
          name: 'start',
          description: 'resume a stopped rebuild',
          options: [POOL_NAMES],
          run: async (context) => (await import('./rebuild.js')).run(context, 'start'),
        },
        {
          name: 'stop',
          description: 'stop a running rebuild',
          options: [POOL_NAMES, { flags: '-f, --force', description: 'stop even a rebuild that is failing repeatedly' }],
          run: async (context) => (await import('./rebuild.js')).run(context, 'stop'),
        },
      ],
    },
    {
      name: 'recover',
      description: 'resume from the surviving servers after the loss of a quorum, or readmit ranks that return; safe to repeat',
      options: [
        { flags: '--dry-run', description: 'show what would be lost, and change nothing' },
        { flags: '--force', description: 'resume even if data with redundancy, or a whole pool, is lost' },
      ],
      run: async (context) => (await import('./recover.js')).run(context),
    },
    {
      name: 'reintegrate',
      aliases: ['reint'],
      description: 'reintegrate ranks into all pools',
      options: SELECTION_OPTIONS,
      run: async (context) => (await import('./drain.js')).run(context, true),
    },
    {
      name: 'replace',
      description: 'fill a new rank with the data of another in all pools, verify it, and retire the old one; safe to repeat',
      options: [
        { flags: '--rank <rank>', description: 'the rank that leaves; it may be working or lost', parse: unsigned, typeName: 'uint32' },
        { flags: '--with <rank>', description: 'its successor, which has joined and is in no pool', parse: unsigned, typeName: 'uint32' },
        { flags: '-w, --wait', description: 'show the progress until it ends; fail if it is blocked, or data has no intact copy' },
        { flags: '--force', description: 'give up the data without redundancy that only a failed rank has' },
        { flags: '--overcommit', description: 'accept a successor with less space than the pools may take' },
        { flags: '-q, --query', description: 'start nothing: show the running or last replacement' },
        { flags: '--cancel', description: 'stop the running replacement, unless the successor already serves a pool' },
      ],
      run: async (context) => (await import('./replace.js')).run(context),
    },
    {
      name: 'retire',
      description: 'remove ranks from the system for good, once no pool needs them; this cannot be undone',
      options: SELECTION_OPTIONS,
      run: async (context) => (await import('./retire.js')).run(context),
    },
    {
      name: 'self-heal',
      description: 'self-healing',
      commands: [
        {
          name: 'eval',
          description: 'apply the self_heal policy to dead ranks now',
          run: async (context) => (await import('./self_heal.js')).run(context),
        },
      ],
    },
    {
      name: 'set-attr',
      description: 'set attributes',
      args: [{ name: 'system attributes to set (key:val[,key:val...])', required: true }],
      run: async (context) => (await import('./attributes.js')).runSet(context),
    },
    {
      name: 'set-prop',
      description: 'set properties',
      args: [{ name: 'system properties to set (key:val[,key:val...])', required: true }],
      run: async (context) => (await import('./properties.js')).runSet(context),
    },
    {
      name: 'start',
      description: 'start stopped ranks',
      options: [...SELECTION_OPTIONS, IGNORE_EXCLUDED],
      run: async (context) => (await import('./start_stop.js')).runStart(context),
    },
    {
      name: 'stop',
      description: 'stop ranks',
      options: [
        ...SELECTION_OPTIONS,
        IGNORE_EXCLUDED,
        { flags: '--force', description: 'kill the engines (the default)' },
        { flags: '--full', description: 'shut the engines down gracefully', hidden: true },
      ],
      run: async (context) => (await import('./start_stop.js')).runStop(context),
    },
  ],
};
