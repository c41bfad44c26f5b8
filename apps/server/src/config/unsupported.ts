import { providerNamed } from '@daos/common/internal';
import { Fault } from '@daos/control';

import type { ServerFile } from './schema.js';

/**
 * Throws one fault that names everything in a file that DAOS does and this release does not, with what to write instead: who
 * corrects one thing should not meet the next.
 */
export function refuseUnsupported(file: ServerFile): void {
  const named = new Set([file.provider, ...file.engines.map(({ provider }) => provider)]);
  const providers = [...named].filter((name) => name !== undefined && name !== '' && providerNamed(name) === undefined);
  const hasCallback = file.fault_cb !== '';
  if (!hasCallback && providers.length === 0) return;
  const found = [...(hasCallback ? ['fault_cb (a script)'] : []), ...providers.map((name) => `provider ${name}`)];
  const advice = [
    ...(hasCallback ? ['remove fault_cb (fault_path does the same for one host)'] : []),
    ...(providers.length > 0 ? ['set provider: ofi+tcp'] : []),
  ];
  throw new Fault({
    domain: 'storage',
    code: 100,
    description: `the configuration uses settings that this release does not support: ${found.join('; ')}`,
    resolution: advice.join('; '),
  });
}
