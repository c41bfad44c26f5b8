// Exports that DAOS itself does not use. They remain for the programs that import them.
import { dcObjSettleFailed } from '@daos/object/dc';

import { beginRewrite, dcOf } from './container/history.js';
import type { Container } from './container/container_types.js';

/**
 * For the owner of a rewrite: resolves when each of its failed or cancelled modifications is in the change log, or never will be.
 * @deprecated `abortRewrite` needs no such step.
 */
export async function settleRewrite(container: Container): Promise<void> {
  await dcObjSettleFailed(dcOf(container));
  // Resuming makes the targets finish what they have begun.
  await beginRewrite(container, '', 'keep');
}
