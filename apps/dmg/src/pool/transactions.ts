import { poolListTransactions } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';

import { failAs, poolArgument, unwrapSetup, withControl } from '../session.js';

/** `dmg pool list-transactions`. */
export async function run(context: VerbContext): Promise<VerbResult> {
  const id = poolArgument(context);
  const { count, inDoubt } = await withControl(context, (client) => poolListTransactions(client, id)).catch(
    context.json ? unwrapSetup : failAs('pool list transactions failed'),
  );
  const lines = inDoubt.map(
    (one) => `${one.id} in container ${one.container}, on rank ${one.rank} target ${one.target} for ${one.seconds} s: ${one.reason}\n`,
  );
  const rest = count > inDoubt.length ? `and ${count - inDoubt.length} more\n` : '';
  context.io.print(count === 0 ? 'No transactions are in doubt\n' : lines.join('') + rest);
  return { json: { count, transactions: inDoubt } };
}
