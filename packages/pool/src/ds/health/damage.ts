import { UUID_NIL, objectIdToString, type PoolMap } from '@daos/common';
import { isExcluded } from '@daos/common/internal';

import { DamageState, type PoolDamagedObject, type PoolDeviceErrors, type PoolScrubStatus } from '../../scrub_rpc.js';
import type { PoolContainer, PoolProblem } from '../../types.js';
import type { PoolDamage } from '../service/pool_scrub.js';

/** Containers and devices that health names. */
const PROBLEMS_MAX = 5;

interface DamageFacts {
  readonly name: string;
  readonly containers: readonly PoolContainer[];
  readonly damage?: PoolDamage | undefined;
}

/** The entries of existing containers, each object once. */
export function scrubStatusOf({ damage, containers }: Omit<DamageFacts, 'name'>): PoolScrubStatus {
  const labels = new Map(containers.map(({ uuid, label }) => [uuid, label ?? '']));
  const objects = new Map<string, PoolDamagedObject>();
  for (const { container, oid, state, snapshot, failures } of damage?.objects ?? []) {
    const [label, name] = [labels.get(container), `${container} ${objectIdToString(oid)}`];
    if (label !== undefined && !objects.has(name)) objects.set(name, { container, label, oid, state, snapshot, failures });
  }
  return { run: damage?.run, objects: [...objects.values()], omittedState: damage?.omittedState ?? 0, devices: damage?.devices ?? [] };
}

/** Lost data first. The commands name the files, for those who may read the container. */
export function damageProblems(facts: DamageFacts & { readonly map: PoolMap }): PoolProblem[] {
  const absent = [...new Set(facts.map.targets.filter(isExcluded).map(({ rank }) => rank))];
  const { objects, omittedState } = scrubStatusOf(facts);
  const problems = [DamageState.LOST, DamageState.INCONSISTENT, DamageState.DAMAGED].flatMap((state) => {
    const counts = new Map<string, number>();
    for (const { container, label } of objects.filter((object) => object.state === state))
      counts.set(label || container, (counts.get(label || container) ?? 0) + 1);
    return [...counts].slice(0, PROBLEMS_MAX).map(([container, count]) => problemOf(facts.name, container, state, count, absent));
  });
  if (omittedState === 0) return problems;
  const text = `more objects are damaged${omittedState === DamageState.LOST ? ' or lost' : ''} than the pool can list; it looks for them when the list has space`;
  return [...problems, { text, command: `dmg pool scrub --wait ${facts.name}` }];
}

function problemOf(pool: string, container: string, state: number, count: number, absent: readonly number[]): PoolProblem {
  const subject = `container ${container} has ${count} object${count === 1 ? '' : 's'}`;
  if (state === DamageState.LOST) {
    const first = absent.length > 0 ? `rank ${absent} may have an intact copy, so first start and reintegrate it; otherwise ` : '';
    const remedy = `${first}restore, overwrite or remove the files, and destroy the snapshots that have them`;
    return { text: `${subject} with lost data; ${remedy}`, command: `daos container list-damage ${pool} ${container}` };
  }
  const what = state === DamageState.INCONSISTENT ? 'whose copies disagree' : 'with a corrupt copy that could not be repaired yet';
  return { text: `${subject} ${what}`, command: `daos container check --repair ${pool} ${container}` };
}

export function suspectDevices({ damage, name }: DamageFacts): PoolProblem[] {
  const ranks = [...new Set(damage?.suspects.map(({ rank }) => rank))];
  if (ranks.length === 0) return [];
  return [
    {
      text: `a device of rank ${ranks} has shown errors, and its data is being verified`,
      command: `dmg pool scrub --query --wait ${name}`,
    },
  ];
}

export function deviceErrors({ damage, name }: DamageFacts): PoolProblem[] {
  return (damage?.devices ?? []).slice(0, PROBLEMS_MAX).map((errors) => ({
    text: `warning: ${errorsText(errors)}; replace it if they recur, or else clear the counts`,
    command: `dmg pool scrub --clear-errors ${name}`,
  }));
}

function errorsText({ rank, device, checksum, io, repaired }: PoolDeviceErrors): string {
  const subject = device === UUID_NIL ? `the storage of rank ${rank}` : `device ${device} of rank ${rank}`;
  const counted = (count: number, kind: string): string => `${count} ${kind} error${count === 1 ? '' : 's'}`;
  const kinds = [
    ...(checksum > 0 ? [`${counted(checksum, 'checksum')} (${repaired} repaired)`] : []),
    ...(io > 0 ? [counted(io, 'I/O')] : []),
  ];
  return `${subject} has had ${kinds.join(' and ')}`;
}
