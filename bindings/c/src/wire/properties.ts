import type { PropValue } from '@daos/client';
import {
  Acl,
  CONTAINER_PROPERTIES,
  ContProp,
  DaosError,
  POOL_PROPERTIES,
  PoolProp,
  objectIdIsNil,
  objectIdParse,
  objectIdToString,
} from '@daos/common';

import { DAOS_PROP } from '../api/types/daos_prop.js';
import { WIRE } from '../api/types/wire.js';
import type { Frame } from './frame.js';
import { structBytes } from './struct.js';
import { oidBytes, oidsOf, rankBytes } from './values.js';

/** Converts between `daos_prop_t`, whose properties are numbers, and the client's, which are names. lib/daos/prop_wire.c is the other side. */

const ROOTS_BYTES = DAOS_PROP.structs['struct daos_prop_co_roots'].size;
const ENTRY_NOT_SET = 1;
const ALIGNMENT = 8;

type Value = PropValue['value'];

export interface PropEntry {
  readonly type: number;
  /** Undefined for a NULL pointer and for no ACL. */
  readonly value: Value | undefined;
}

/** By this name the client reports a root object also where none is stored. */
const ROOTS_NAME = 'roots';

/** DER_INVAL for a number that is no property. */
export function propertyName(type: number): string {
  const name = type === ContProp.ROOTS ? ROOTS_NAME : (CONTAINER_PROPERTIES.findNumber(type) ?? POOL_PROPERTIES.findNumber(type))?.name;
  if (name === undefined) throw new DaosError('INVAL', `${type} is not the number of a property`);
  return name;
}

export function readProps(frame: Frame): PropEntry[] {
  return frame.list(() => {
    const [type, number, data] = [frame.number(), frame.bigint(), frame.region()];
    return { type, value: data.isNull ? (isPointer(type) ? undefined : number) : valueOf(type, data.bytes) };
  });
}

function isPointer(type: number): boolean {
  return (
    type === ContProp.ROOTS ||
    [ContProp, PoolProp].some(({ LABEL, OWNER, OWNER_GROUP, ACL }) => [LABEL, OWNER, OWNER_GROUP, ACL].some((each) => each === type))
  );
}

function valueOf(type: number, data: Buffer): Value {
  if (type === ContProp.ACL || type === PoolProp.ACL) return Acl.decode(data).format();
  if (type !== ContProp.ROOTS) return data.toString();
  const oids = oidsOf(data);
  return oids.slice(0, oids.findLastIndex((oid) => !objectIdIsNil(oid)) + 1).map(objectIdToString);
}

/** Entries as the client takes them. */
export function propsByName(entries: readonly PropEntry[]): Record<string, Value> {
  return Object.fromEntries(entries.flatMap(({ type, value }) => (value === undefined ? [] : [[propertyName(type), value]])));
}

/** The entries of these types, from the result of a query. */
export function entriesOf(types: readonly number[], found: readonly PropValue[]): PropEntry[] {
  return types.map((type) => ({ type, value: found.find(({ name }) => name === propertyName(type))?.value }));
}

export function propBytes(entries: readonly PropEntry[]): Buffer {
  return Buffer.concat(
    entries.flatMap(({ type, value }) => {
      const data = value === undefined || typeof value === 'bigint' ? Buffer.alloc(0) : dataOf(type, value);
      const head = {
        type,
        flags: value === undefined ? ENTRY_NOT_SET : 0,
        size: data.length,
        number: typeof value === 'bigint' ? value : 0,
      };
      return [structBytes(WIRE.structs['struct daos_wire_prop'], head), data, Buffer.alloc(-data.length & (ALIGNMENT - 1))];
    }),
  );
}

function dataOf(type: number, value: string | readonly string[]): Buffer {
  if (typeof value === 'string') return Buffer.from(value);
  if (type === ContProp.ROOTS) return Buffer.concat([oidBytes(value.map(objectIdParse))], ROOTS_BYTES);
  if (type === PoolProp.SVC_LIST) return rankBytes(value.map(Number));
  return (value.length === 0 ? Acl.empty : Acl.parse(value)).encode();
}
