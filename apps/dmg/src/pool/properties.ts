import { isDaosError } from '@daos/common';
import { formatTable, parseKeys, poolGetProp, poolSetProp, rootCause, type ControlClient } from '@daos/control';
import type { VerbContext, VerbResult } from '@daos/control/cli';
import type { PoolProperty } from '@daos/proto/mgmt/pool';

import { failAs, poolArgument, unwrapSetup, withControl } from '../session.js';
import { gettableNumbers, parseSettableProperties, propertyNotices, showProperties } from './property_values.js';

/** `dmg pool get-prop`. */
export async function runGet(context: VerbContext): Promise<VerbResult> {
  const id = poolArgument(context);
  const keys = context.args[1] === undefined ? undefined : parseKeys(context.args[1]);
  const numbers = gettableNumbers(keys);
  const found = await withControl(context, (client) => (keys ? poolGetProp : knownProperties)(client, id, numbers)).catch(
    context.json ? unwrapSetup : failAs('pool get-prop failed'),
  );
  const shown = showProperties(found);
  const rows = shown.map((property) => ({ Name: `${property.description} (${property.name})`, Value: property.text }));
  context.io.print(`Pool ${id} properties:\n${formatTable(['Name', 'Value'], rows)}`);
  return { json: shown.map(({ name, description, json }) => ({ name, description, value: json })) };
}

/** A server of the original DAOS rejects a request that has a property that it lacks, so each is then requested on its own. */
async function knownProperties(client: ControlClient, pool: string, numbers: readonly number[]): Promise<PoolProperty[]> {
  const unlessUnknown = (error: unknown): PoolProperty[] => {
    if (isDaosError(rootCause(error), 'INVAL')) return [];
    throw error;
  };
  try {
    return await poolGetProp(client, pool, numbers);
  } catch (error) {
    const known = unlessUnknown(error);
    for (const number of numbers) known.push(...(await poolGetProp(client, pool, [number]).catch(unlessUnknown)));
    if (known.length === 0) throw error;
    return known;
  }
}

/** `dmg pool set-prop`. */
export async function runSet(context: VerbContext): Promise<VerbResult> {
  const id = poolArgument(context);
  const properties = parseSettableProperties(context.args[1] ?? '', true);
  await withControl(context, (client) => poolSetProp(client, id, properties)).catch(
    failAs(context.json ? 'pool set-prop failed' : 'pool set-prop failed: pool set-prop failed'),
  );
  for (const notice of propertyNotices(properties)) context.io.notice(notice);
  context.io.print('pool set-prop succeeded\n');
  return undefined;
}
