import type { CliVerb } from './definition.js';

/** A verb that DAOS has and this release has not: it takes whatever it is given and says so. */
export function unsupportedVerb(group: string, name: string): CliVerb {
  return {
    name,
    description: 'not supported in this release',
    acceptsAnything: true,
    run: async () => {
      const { DaosError } = await import('@daos/common');
      const { ContextError } = await import('../text/error_text.js');
      throw new ContextError(
        `${group} ${name}`,
        new DaosError('NOSYS', 'not supported in this release; see --help for the supported commands'),
      );
    },
  };
}
