import { noEffectNotices } from '@daos/common';
import { Option } from 'commander';

import type { CliOption, CliProgram, CliVerb, VerbContext } from './definition.js';

/** For programs that connect to servers and start nothing else that could use a proxy. */
export const ALLOW_PROXY_OPTION: CliOption = {
  flags: '--allow-proxy',
  description: 'accepted for compatibility with DAOS',
  noEffect: { reason: 'connections to servers never use a proxy' },
};

/** A notice for each option that was given and has no effect. */
export function optionNotices(program: CliProgram, verb: CliVerb, values: VerbContext['options']): string[] {
  const notices = new Map<string, string[]>();
  // The verb's own options come last, and so replace global ones of the same name.
  for (const { flags, noEffect } of [...program.globals, ...(verb.options ?? [])]) {
    const option = new Option(flags);
    const attribute = option.attributeName();
    if (values[attribute] !== undefined) notices.set(attribute, noEffectNotices(option.long ?? flags, noEffect, values));
  }
  return [...notices.values()].flat();
}
