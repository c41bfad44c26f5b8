import type { VerbContext, VerbResult } from '@daos/control/cli';

import { withDaos } from '../session.js';

/** `daos server-version`. */
export async function showServerVersion(context: VerbContext): Promise<VerbResult> {
  const name = 'DAOS Control Server';
  const version = await withDaos(context, (daos) => Promise.resolve(daos.systemInfo().serverVersion));
  context.io.print(`${name} version ${version}\n`);
  return { json: { name, version } };
}
