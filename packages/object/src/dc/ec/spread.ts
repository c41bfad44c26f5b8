import { DaosError, IodType, type Iod } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { splitValues, type IsEncoded } from '../../ec/split.js';
import { TxOpKind } from '../../rpc.js';
import { isReadable } from '../replicas.js';
import { isReading, type TxOperation } from '../tx/operation.js';
import { exactValue } from '../wire_iod.js';
import type { Erasure } from './erasure.js';
import type { Scratch } from './scratch.js';

/**
 * Operations as the shards of their objects do them: those on objects with erasure code are spread over the members of their groups. An array
 * that the transaction writes more than once is not encoded: parity has no place in the order of what happens at one epoch.
 */
export function spreadOperations(operations: readonly TxOperation[], scratch: Scratch): readonly TxOperation[] {
  const writes = new Map<string, number>();
  for (const operation of operations) {
    if (isReading(operation)) continue;
    for (const name of namesOf(operation)) writes.set(name, (writes.get(name) ?? 0) + 1);
  }
  const isOnce = (operation: TxOperation, akey: Uint8Array): boolean =>
    !writes.has(nameOf(operation)) && !writes.has(nameOf(operation, undefined, true)) && writes.get(nameOf(operation, akey)) === 1;
  return operations.flatMap((operation) => {
    const { erasure } = operation.obj;
    if (!erasure) return [operation];
    if (operation.kind === TxOpKind.UPDATE) return spreadUpdate(erasure, operation, (akey) => isOnce(operation, akey), scratch);
    return [isReading(operation) ? wholeAkeys(operation) : operation];
  });
}

/** Where an operation on an object with erasure code is done. Throws DER_IO when too many members are not in service. */
export function placesWithCells(operation: TxOperation, places: readonly ShardPlace[]): readonly ShardPlace[] {
  const { obj, members } = operation;
  const erasure = obj.erasure as Erasure;
  erasure.checkWritable(places, obj.subject);
  if (!isReading(operation)) {
    return places.filter((place) => place.shard >= 0 && (!members || members.includes(erasure.memberAt(place))));
  }
  // The parity shards see every modification of a dkey, but the transaction commits without their votes if they are all excluded.
  return places.filter(isReadable);
}

function spreadUpdate(erasure: Erasure, operation: TxOperation, isEncoded: IsEncoded, scratch: Scratch): TxOperation[] {
  const { iods, values } = operation;
  const dkey = operation.dkey as Uint8Array;
  const exact = iods.map((iod, i) => exactValue(iod, values[i] as Uint8Array));
  return splitValues(erasure.stripes, erasure.code, iods, exact, isEncoded, scratch.take).map((write) => ({
    ...operation,
    iods: write.iods,
    values: write.values,
    members: erasure.membersOf(dkey, write.cells),
    epochAt: operation.epochAt === undefined ? undefined : epochOffsetIn(write, operation, exact[0] as Uint8Array),
  }));
}

/** The members that store the first value write the epoch into it. That needs the value whole, and no parity made of it. */
function epochOffsetIn(write: Pick<TxOperation, 'iods' | 'values'>, { iods, epochAt }: TxOperation, first: Uint8Array): number | undefined {
  if (Buffer.compare((write.iods[0] as Iod).akey, (iods[0] as Iod).akey) !== 0) return undefined;
  if (write.values[0]?.length === first.length) return epochAt;
  throw new DaosError('INVAL', "a value that gets the commit's epoch must lie within one erasure-code cell");
}

/** Data and parity of an array have other indices than those that were read: what was read of it is all of it. */
function wholeAkeys(operation: TxOperation): TxOperation {
  const whole = (iod: Iod): Iod => (iod.type === IodType.ARRAY ? { ...iod, recxs: [] } : iod);
  return { ...operation, iods: operation.iods.map(whole) };
}

/** Names of what an operation modifies: an object, a dkey or akeys. */
function namesOf(operation: TxOperation): string[] {
  const { kind, iods } = operation;
  if (kind === TxOpKind.PUNCH_OBJECT) return [nameOf(operation)];
  if (kind === TxOpKind.PUNCH_DKEY) return [nameOf(operation, undefined, true)];
  return iods.map(({ akey }) => nameOf(operation, akey));
}

/** The object, one of its dkeys, or an akey below that. */
function nameOf({ obj, dkey }: TxOperation, akey?: Uint8Array, isDkey = akey !== undefined): string {
  const { hi, lo } = obj.oid;
  const hex = (key: Uint8Array | undefined): string => Buffer.from(key ?? []).toString('hex');
  return `${hi}.${lo}${isDkey ? `/${hex(dkey)}` : ''}${akey ? `/${hex(akey)}` : ''}`;
}
