import type { CliVerb } from './definition.js';

/** A verb that DAOS has and this release has not: it takes whatever it is given and says so. */
export function unsupportedVerb(group: string, name: string): CliVerb {
  return {
    name,
    description: 'not in this release',
    acceptsAnything: true,
    run: async () => {
      const [{ DaosError }, { ContextError }] = await Promise.all([import('@daos/common'), import('../text/error_text.js')]);
      throw new ContextError(`${group} ${name}`, new DaosError('NOSYS', 'this release cannot do it yet; --help lists what it can'));
    },
  };
}
