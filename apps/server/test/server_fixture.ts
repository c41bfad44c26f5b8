import { poolCreate } from '@daos/control';

import { TestSystem } from './server_harness.js';

export const GIB = 1024n ** 3n;

const made: TestSystem[] = [];

/** A system that is not started yet. `removeSystems` ends it. */
export async function newSystem(engines = 1): Promise<TestSystem> {
  const system = await TestSystem.create(engines);
  made.push(system);
  return system;
}

/** A new system that is formatted, and whose engines have joined. `fields` go into its configuration. */
export async function running(engines = 1, fields = ''): Promise<TestSystem> {
  const system = await newSystem(engines);
  await system.start({ autoFormat: true }, fields);
  await system.waitJoined();
  await system.waitFor(() => system.logText().includes(`all ${engines} engines of this server have joined`));
  return system;
}

/** For `afterEach`. */
export async function removeSystems(): Promise<void> {
  for (const system of made.splice(0)) await system.remove();
}

export const labelProp = (label: string) => [{ number: 1, value: { $case: 'strval' as const, value: label } }];

export const createPool = (system: TestSystem, label: string, fields: Partial<Parameters<typeof poolCreate>[1]> = {}) =>
  poolCreate(system.client, {
    user: 'u@',
    userGroup: 'g@',
    properties: labelProp(label),
    tierBytes: [GIB / 8n, 2n * GIB],
    ...fields,
  });
