import { errorMessage } from '@daos/gurt';
import { CheckInconsistAction, CheckInconsistClass } from '@daos/proto/chk/chk';
import type { CheckPolicy } from '@daos/control';
import { parseKeyValues, parseKeys } from '@daos/control/arguments';
import { UsageError } from '@daos/control/cli';

/** Names of an enumeration without the letters that all of them begin with: `CIC_POOL_BAD_LABEL` is POOL_BAD_LABEL. */
function shortNames(values: object): Map<string, number> {
  const named = Object.entries(values).filter((entry): entry is [string, number] => typeof entry[1] === 'number' && entry[1] >= 0);
  return new Map(named.map(([name, value]) => [name.replace(/^[A-Z]+_/, ''), value]));
}

export const CLASSES = shortNames(CheckInconsistClass);
const ACTIONS = shortNames(CheckInconsistAction);
const VALID = [...CLASSES.keys()].sort().join(',');

/** The short name of a value; the number of one that this release does not know. */
export function shortName(values: Readonly<Record<number, string>>, value: number): string {
  return values[value]?.replace(/^[A-Z]+_/, '') ?? String(value);
}

/** Parses `CLASS:ACTION[,CLASS:ACTION...]`. */
export function parsePolicies(text: string): CheckPolicy[] {
  return [...usage(() => parseKeyValues(text))].map(([name, action]) => {
    const found = ACTIONS.get(action.replace(/^CIA_/, ''));
    const inconsistCas = classOf(name, 'settable');
    if (found === undefined) throw new UsageError(`invalid inconsistency action "CIA_${action.replace(/^CIA_/, '')}"`);
    return { inconsistCas, inconsistAct: found };
  });
}

/** Parses `CLASS[,CLASS...]`. */
export function parseClasses(text: string): CheckInconsistClass[] {
  return usage(() => parseKeys(text)).map((name) => classOf(name, 'gettable'));
}

function classOf(name: string, what: string): CheckInconsistClass {
  const found = CLASSES.get(name);
  if (found === undefined) throw new UsageError(`"${name}" is not a ${what} property (valid: ${VALID})`);
  return found;
}

function usage<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw new UsageError(errorMessage(error));
  }
}
