import { isDaosError } from '@daos/common';
import { VerbFailure, type VerbContext, type VerbResult } from '@daos/control/cli';
import { DfsError, dfsCheck, type DfsCheckOptions } from '@daos/dfs';

import { containerPlace, errnoFailure } from '../container_path.js';
import { withExclusive } from './exclusive.js';
import { stampText } from '../verbs/scan.js';

/** `daos filesystem check`: looks for objects that no name leads to, with the container to itself. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const place = containerPlace(context);
  const flags = (context.options.flags as readonly string[] | undefined) ?? [];
  if (flags.includes('relink') && flags.includes('remove')) {
    throw errnoFailure('failed fs check', new DfsError('EINVAL', 'check', place.text, 'leaked objects are relinked or removed, not both'));
  }
  const tell = (text: string): void => context.io.print(`DFS checker: ${text}\n`);
  tell(`Start (${stampText(new Date())})`);
  const { dirName } = context.options;
  const relinkIn = typeof dirName === 'string' ? dirName : stampText(new Date());
  const options: DfsCheckOptions = {
    leaked: flags.includes('relink') ? { relinkIn } : flags.includes('remove') ? 'remove' : undefined,
    verify: flags.includes('verify'),
    listLeaked: flags.includes('print'),
    report: tell,
    signal: context.signal,
  };
  const access = { evict: flags.includes('evict'), advice: '; --flags evict closes it for the others' };
  const found = await withExclusive(context, place, access, (container) => dfsCheck(container, options)).catch((error: unknown) => {
    throw isDaosError(error, 'BUSY') ? error : errnoFailure('failed fs check', error);
  });
  if (found.inconsistent.length > 0) {
    const failure = errnoFailure('failed fs check', new DfsError('EIO', 'check', place.text, 'objects are inconsistent'));
    throw new VerbFailure(failure, found);
  }
  return { json: flags.includes('verify') ? found : { leaked: found.leaked } };
}
