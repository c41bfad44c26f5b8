import type { Uuid } from '@daos/common';
import { CheckInconsistAction as Action, CheckInconsistClass as Class, CheckScanPhase } from '@daos/proto/chk/chk';

import type { PoolEvidence, ServiceView } from './evidence.js';
import { IGNORE, type Choice, type Finding } from './finding.js';

/** Pass 3: compares the pool's label in the system database and in its service. */
export function poolLabelFindings({ record, takenLabels }: PoolEvidence, { metadata: { label }, voters }: ServiceView): Finding[] {
  if (!record || record.label === (label ?? '')) return [];
  const choices: Choice[] = [];
  if (record.label !== '') {
    const text = `Use the label in the system database, ${record.label}`;
    choices.push({ action: Action.CIA_TRUST_MS, text, steps: [{ op: 'editService', voters, edit: { label: record.label } }] });
  }
  if (label !== undefined && !takenLabels.includes(label)) {
    const text = `Use the label in the pool service, ${label}`;
    choices.push({ action: Action.CIA_TRUST_PS, text, steps: [{ op: 'updateRecord', fields: { label } }] });
  }
  return [
    {
      class: Class.CIC_POOL_BAD_LABEL,
      phase: CheckScanPhase.CSP_POOL_CLEANUP,
      message: `The pool's label is "${record.label}" in the system database, but "${label ?? ''}" in the pool service`,
      choices: orIgnore(choices),
    },
  ];
}

/** Pass 4: finds containers that targets store and the pool service does not know. */
export function orphanContainerFindings({ clues }: PoolEvidence, { metadata, map }: ServiceView): Finding[] {
  const known = new Set([...metadata.containers.map(({ uuid }) => uuid), ...metadata.destroyed]);
  const holders = new Map<Uuid, number[]>();
  for (const [rank, { containers }] of clues) {
    if (!map.rankDomain(rank)) continue;
    for (const uuid of containers) if (!known.has(uuid)) holders.set(uuid, [...(holders.get(uuid) ?? []), rank]);
  }
  return [...holders].map(([uuid, ranks]) => ({
    class: Class.CIC_CONT_NONEXIST_ON_PS,
    phase: CheckScanPhase.CSP_CONT_LIST,
    container: { uuid },
    message: `Ranks ${ranks.join(',')} store the container, but the pool service does not list it`,
    choices: [
      IGNORE,
      {
        action: Action.CIA_DISCARD,
        text: 'Destroy the container and all its data',
        steps: ranks.map((rank) => ({ op: 'destroyContainer', rank, container: uuid })),
      },
    ],
  }));
}

/** Pass 5: compares the pool service's label index with the label property of each container. */
export function containerLabelFindings({ metadata: { containers, labels }, voters }: ServiceView): Finding[] {
  const properties = new Map(containers.map(({ uuid, label }) => [uuid, label]));
  const owners = new Map(labels.map(({ label, container }) => [label, container]));
  // Entries of missing containers come first: they may hold a label that another container needs.
  const indexed = new Map<Uuid, string[]>();
  for (const { container } of labels) if (!properties.has(container)) indexed.set(container, []);
  for (const { uuid } of containers) indexed.set(uuid, []);
  for (const { label, container } of labels) indexed.get(container)?.push(label);

  return [...indexed].flatMap(([container, entries]): Finding[] => {
    const property = properties.get(container);
    const [entry] = entries;
    if (entries.length <= 1 && entry === property) return [];
    const relabel = (action: Action, text: string, label?: string): Choice => ({
      action,
      text,
      steps: [{ op: 'editService', voters, edit: { containerLabel: label === undefined ? { container } : { container, label } } }],
    });
    const choices: Choice[] = [];
    if (properties.has(container)) {
      const label = property !== undefined && entries.includes(property) ? property : entry;
      if (label !== undefined) choices.push(relabel(Action.CIA_TRUST_PS, `Use the label in the index, ${label}`, label));
      if (property !== undefined && (owners.get(property) ?? container) === container) {
        choices.push(relabel(Action.CIA_TRUST_TARGET, `Use the label property, ${property}`, property));
      }
    }
    if (choices.length === 0) choices.push(relabel(Action.CIA_DISCARD, 'Remove the label'));
    const actual = properties.has(container) ? `its label property is "${property ?? ''}"` : 'it does not exist';
    return [
      {
        class: Class.CIC_CONT_BAD_LABEL,
        phase: CheckScanPhase.CSP_CONT_CLEANUP,
        container: { uuid: container, label: entry ?? property },
        message: `The label index lists the container as "${entries.join('", "')}", but ${actual}`,
        choices: orIgnore(choices),
      },
    ];
  });
}

function orIgnore([first, ...rest]: readonly Choice[]): Finding['choices'] {
  return first ? [first, ...rest, IGNORE] : [IGNORE];
}
