import type { CliArgument, CliGroup, CliOption } from '@daos/control/cli';

import { parsePolicies } from './names.js';

const POOLS: CliArgument = { name: 'pool name or UUID', repeatable: true };

function onOff(flags: string, description: string): CliOption {
  const parse = (text: string): string => {
    const word = text.toLowerCase();
    if (word !== 'on' && word !== 'off') throw new Error(`invalid choice ${JSON.stringify(text)}, use on or off`);
    return word;
  };
  return { flags, description, parse };
}

export const CHECK_GROUP: CliGroup = {
  name: 'check',
  description: 'find and repair inconsistencies',
  commands: [
    {
      name: 'disable',
      description: 'disable the checker and make pools available again',
      run: async (context) => (await import('./verbs.js')).runDisable(context),
    },
    {
      name: 'enable',
      description: 'enable the checker on a stopped system',
      run: async (context) => (await import('./verbs.js')).runEnable(context),
    },
    {
      name: 'get-policy',
      description: 'show the repair policy for each inconsistency class',
      options: [{ flags: '-L, --last', description: 'show the policies used by the last check' }],
      args: [{ name: 'class[,class...]' }],
      run: async (context) => (await import('./verbs.js')).runGetPolicy(context),
    },
    {
      name: 'query',
      description: 'show the progress and findings of the check',
      options: [{ flags: '-v, --verbose', description: 'show every pool and full reports' }],
      args: [POOLS],
      run: async (context) => (await import('./verbs.js')).runQuery(context),
    },
    {
      name: 'repair',
      description: 'choose the repair action for a finding',
      args: [
        { name: '<seq-num>', required: true },
        { name: '<action>', required: true },
      ],
      run: async (context) => (await import('./verbs.js')).runRepair(context),
    },
    {
      name: 'set-policy',
      description: 'set the repair policy for inconsistency classes',
      options: [
        { flags: '-d, --reset-defaults', description: 'reset all policies to their defaults' },
        { flags: '-a, --all-interactive', description: 'set all policies to interactive' },
      ],
      args: [{ name: 'class:action[,class:action...]' }],
      run: async (context) => (await import('./verbs.js')).runSetPolicy(context),
    },
    {
      name: 'start',
      description: 'start a check',
      options: [
        { flags: '-n, --dry-run', description: 'report inconsistencies without repairing them' },
        { flags: '-r, --reset', description: 'discard the state of earlier checks' },
        onOff('-f, --failout <on|off>', 'stop all pools at the first failure'),
        onOff('-a, --auto <on|off>', 'never ask: ignore findings that would need a choice'),
        { flags: '-O, --find-orphans', description: 'with named pools, also check pools that the system database does not list' },
        { flags: '-p, --policies <policies>', description: 'class:action[,class:action...]', parse: parsePolicies },
      ],
      args: [POOLS],
      run: async (context) => (await import('./verbs.js')).runStart(context),
    },
    { name: 'stop', description: 'stop a check', args: [POOLS], run: async (context) => (await import('./verbs.js')).runStop(context) },
  ],
};
