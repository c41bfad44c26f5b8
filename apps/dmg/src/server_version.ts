import { getAttachInfo } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { failAs, withControl } from './session.js';

/** `dmg server-version`. */
export async function showServerVersion(context: VerbContext): Promise<VerbResult> {
  const name = 'DAOS Control Server';
  const info = await withControl(context, (client) => getAttachInfo(client)).catch(failAs('GetAttachInfo failed'));
  const build = info.buildInfo;
  const version = build ? `${build.major}.${build.minor}.${build.patch}${build.tag === '' ? '' : `-${build.tag}`}` : 'unknown';
  context.io.print(`${name} version ${version}\n`);
  return { json: { name, version } };
}
