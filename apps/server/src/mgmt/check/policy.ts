import { DaosError } from '@daos/common';
import { CheckFlag, CheckInconsistAction as Action, CheckInconsistClass as Class } from '@daos/proto/chk/chk';
import type { CheckInconsistPolicy } from '@daos/proto/mgmt/check';

import { IGNORE, type Choice, type Finding } from './finding.js';

/** The action for each class; a class without an entry has `CIA_DEFAULT`. */
export type Policies = Readonly<Partial<Record<Class, Action>>>;

/** The classes that the checker detects, and the repairs that their findings can offer. */
const REPAIRS: Readonly<Partial<Record<Class, readonly Action[]>>> = {
  [Class.CIC_POOL_LESS_SVC_WITH_QUORUM]: [Action.CIA_DISCARD],
  [Class.CIC_POOL_LESS_SVC_WITHOUT_QUORUM]: [Action.CIA_TRUST_PS, Action.CIA_DISCARD],
  [Class.CIC_POOL_MORE_SVC]: [Action.CIA_DISCARD],
  [Class.CIC_POOL_NONEXIST_ON_MS]: [Action.CIA_READD, Action.CIA_DISCARD],
  [Class.CIC_POOL_NONEXIST_ON_ENGINE]: [Action.CIA_DISCARD],
  [Class.CIC_POOL_BAD_SVCL]: [Action.CIA_TRUST_PS],
  [Class.CIC_POOL_BAD_LABEL]: [Action.CIA_TRUST_MS, Action.CIA_TRUST_PS],
  [Class.CIC_ENGINE_NONEXIST_IN_MAP]: [Action.CIA_DISCARD],
  [Class.CIC_ENGINE_DOWN_IN_MAP]: [Action.CIA_DISCARD],
  [Class.CIC_ENGINE_HAS_NO_STORAGE]: [Action.CIA_DISCARD],
  [Class.CIC_CONT_NONEXIST_ON_PS]: [Action.CIA_DISCARD],
  [Class.CIC_CONT_BAD_LABEL]: [Action.CIA_TRUST_PS, Action.CIA_TRUST_TARGET, Action.CIA_DISCARD],
  [Class.CIC_UNKNOWN]: [Action.CIA_TRUST_PS],
};
/** `dmg check set-policy` sends the first two for every class at once. */
const FOR_ANY_CLASS = [Action.CIA_DEFAULT, Action.CIA_INTERACT, Action.CIA_IGNORE];
const ALL_CLASSES = Object.values(Class).filter((value): value is Class => typeof value === 'number' && value !== Class.CIC_NONE);

const { CF_DRYRUN, CF_RESET, CF_FAILOUT, CF_AUTO, CF_ORPHAN_POOL, CF_NO_FAILOUT, CF_NO_AUTO } = CheckFlag;
const KNOWN_FLAGS = CF_DRYRUN | CF_RESET | CF_FAILOUT | CF_AUTO | CF_ORPHAN_POOL | CF_NO_FAILOUT | CF_NO_AUTO;

/** How a finding is resolved; undefined when the administrator must choose, as when the finding does not offer the policy's action. */
export function choose({ class: kind, choices }: Finding, policies: Policies, flags: number): Choice | undefined {
  const wanted = policies[kind] ?? Action.CIA_DEFAULT;
  const choice = wanted === Action.CIA_DEFAULT ? choices[0] : choices.find(({ action }) => action === wanted);
  return choice ?? (flags & CF_AUTO ? IGNORE : undefined);
}

/** `base` with the given policies. DER_INVAL for an action that does not apply to its class. */
export function withPolicies(base: Policies, given: readonly CheckInconsistPolicy[]): Policies {
  for (const { inconsistCas: kind, inconsistAct: action } of given) {
    checkClass(kind);
    const repairs = REPAIRS[kind];
    const valid = [...FOR_ANY_CLASS, ...(repairs ?? [])];
    if (valid.includes(action)) continue;
    const why = repairs ? `use one of ${valid.map(actionName).join(', ')}` : 'this release does not detect that class';
    throw new DaosError('INVAL', `action ${actionName(action)} does not apply to ${className(kind)}: ${why}`);
  }
  return { ...base, ...Object.fromEntries(given.map(({ inconsistCas, inconsistAct }) => [inconsistCas, inconsistAct])) };
}

/** The policies of the classes, or of all. */
export function listPolicies(policies: Policies, classes: readonly Class[]): CheckInconsistPolicy[] {
  classes.forEach(checkClass);
  return (classes.length > 0 ? classes : ALL_CLASSES).map((kind) => ({
    inconsistCas: kind,
    inconsistAct: policies[kind] ?? Action.CIA_DEFAULT,
  }));
}

/** The flags of a new check. Failout and auto stay on until they are turned off or reset. DER_INVAL for unknown or conflicting flags. */
export function effectiveFlags(given: number, previous: number): number {
  const has = (mask: number): boolean => (given & mask) === mask;
  if ((given & ~KNOWN_FLAGS) !== 0 || has(CF_FAILOUT | CF_NO_FAILOUT) || has(CF_AUTO | CF_NO_AUTO)) {
    throw new DaosError('INVAL', `unknown or conflicting checker flags 0x${given.toString(16)}`);
  }
  const kept = has(CF_RESET) ? 0 : (has(CF_NO_FAILOUT) ? 0 : CF_FAILOUT) | (has(CF_NO_AUTO) ? 0 : CF_AUTO);
  return (given | (previous & kept)) & ~(CF_NO_FAILOUT | CF_NO_AUTO);
}

export function actionName(action: Action): string {
  return (Action[action] as string | undefined)?.slice('CIA_'.length) ?? String(action);
}

export function className(kind: Class): string {
  return Class[kind].slice('CIC_'.length);
}

function checkClass(kind: Class): void {
  if (!(kind in Class)) throw new DaosError('INVAL', `unknown inconsistency class ${kind}`);
}
