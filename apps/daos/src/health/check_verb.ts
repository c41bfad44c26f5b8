import type { CliVerb } from '@daos/control/cli';

export const CHECK_VERB: CliVerb = {
  name: 'check',
  description: 'show what each pool tolerates, its problems and the next command; fail if a pool has a problem',
  options: [{ flags: '-v, --verbose', description: 'list the containers' }],
  run: async (context) => (await import('./check.js')).run(context),
};
