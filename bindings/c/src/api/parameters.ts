import type { Tx } from '@daos/client';
import type { ObjectId } from '@daos/common';

import type { Frame, Region } from '../wire/frame.js';
import type { HandleKind, HandleValues } from '../wire/session.js';
import { Anchor, Cell } from '../wire/values.js';
import type { Parameter } from './table.js';

/** The kinds of parameter that take one slot or two. compound_parameters.ts has the others. */

export type Mode = 'IN' | 'OUT' | 'INOUT';

export function parameter<T>(type: string, put: (name: string) => string | readonly string[], read: (frame: Frame) => T): Parameter<T> {
  return { type, put: (name) => [put(name)].flat(), read };
}

export function mapped<From, To>(from: Parameter<From>, convert: (value: From, frame: Frame) => To): Parameter<To> {
  return { ...from, read: (frame) => convert(from.read(frame), frame) };
}

/** The same parameter, which may be NULL. */
export function optional<T>(required: Parameter<T>): Parameter<T> {
  return { ...required, put: (name) => required.put(name).map((statement) => statement.replace(/\)$/, ' | ARG_OPTIONAL)')) };
}

/** A parameter that has no meaning here, such as a hint. */
export const unused = (type: string): Parameter<undefined> =>
  parameter(
    type,
    () => [],
    () => undefined,
  );
/** The stub passes a parameter named `ev` to `daos_call_run`. */
export const event = unused('daos_event_t *');

const putNumber = (value: string): string => `daos_call_number(&call, ${value})`;

export const number = (type: string): Parameter<number> => parameter(type, putNumber, (frame) => frame.number());
export const bigint = (type: string): Parameter<bigint> => parameter(type, putNumber, (frame) => frame.bigint());
export const int = number('int');
export const unsigned = number('unsigned int');
export const flags64 = number('uint64_t');
export const epoch = bigint('daos_epoch_t');
export const boolean = (type = 'bool'): Parameter<boolean> => mapped(number(type), (value) => value !== 0);

/** A structure of two 64-bit numbers, passed by value. */
export function pair<T>(type: string, fields: readonly [string, string], make: (first: bigint, second: bigint) => T): Parameter<T> {
  return parameter(
    type,
    (name) => fields.map((field) => putNumber(`${name}.${field}`)),
    (frame) => make(frame.bigint(), frame.bigint()),
  );
}

export const oid = pair('daos_obj_id_t', ['lo', 'hi'], (lo, hi): ObjectId => ({ lo, hi }));

/** A C expression for a length. `*nr` is 0 for NULL, which the parameter `nr` then rejects. */
export function countOf(count: string): string {
  return count.startsWith('*') ? `${count.slice(1)} ? ${count} : 0` : count;
}

/** A pointer to `count` items. */
export function items(type: string, mode: Mode, count = '1'): Parameter<Region> {
  const put = (name: string): string =>
    `daos_call_array(&call, ${name}, ${countOf(count)}, ${type.includes('void') ? 1 : `sizeof(*${name})`}, ARG_${mode})`;
  return parameter(type, put, (frame) => frame.region());
}

/** A result of at most `bytes` that a C function converts; see `daos_deliver_t`. */
export function delivered(type: string, bytes: number | string, deliver: string): Parameter<Region> {
  return parameter(
    type,
    (name) => `daos_call_result(&call, ${name}, ${bytes}, ${deliver}, 0)`,
    (frame) => frame.region(),
  );
}

export const out = (type: string): Parameter<Cell> => mapped(items(`${type} *`, 'OUT'), (region) => new Cell(region));
export const inout = (type: string): Parameter<Cell> => mapped(items(`${type} *`, 'INOUT'), (region) => new Cell(region));
export const anchor = mapped(items('daos_anchor_t *', 'INOUT'), (region) => new Anchor(region));

const string = (type = 'const char *'): Parameter<Region> =>
  parameter(
    type,
    (name) => `daos_call_string(&call, ${name}, 0)`,
    (frame) => frame.region(),
  );

export const text = mapped(string(), ({ bytes }) => bytes.toString());
export const optionalText = (type?: string): Parameter<string | undefined> =>
  mapped(optional(string(type)), ({ isNull, bytes }) => (isNull ? undefined : bytes.toString()));
/** A string that need not be UTF-8: a key, a name or a path. */
export const byteString = mapped(string(), (region) => region.copy());
export const optionalByteString = mapped(optional(string()), (region) => (region.isNull ? undefined : region.copy()));

const cookie = parameter(
  'daos_handle_t',
  (name) => putNumber(`${name}.cookie`),
  (frame) => frame.number(),
);
const address = (type: string): Parameter<number> =>
  parameter(
    type,
    (name) => putNumber(`(uintptr_t)${name}`),
    (frame) => frame.number(),
  );

export function handle<Kind extends HandleKind>(...kinds: Kind[]): Parameter<HandleValues[Kind]> {
  return mapped(cookie, (id, { session }) => session.get(id, kinds));
}

/** An opaque pointer. Its value is the ID of a handle, so a stale one is an error instead of a crash. */
export function pointer<Kind extends HandleKind>(type: string, kind: Kind): Parameter<HandleValues[Kind]> {
  const kinds = [kind];
  return mapped(address(type), (id, { session }) => session.get(id, kinds));
}

export function optionalPointer<Kind extends HandleKind>(type: string, kind: Kind): Parameter<HandleValues[Kind] | undefined> {
  return mapped(address(type), (id, { session }) => (id === 0 ? undefined : session.get(id, [kind])));
}

export const pool = handle('pool');
export const container = handle('container');
export const tx = mapped(cookie, (id, { session }): Tx | undefined => (id === 0 ? undefined : session.get(id, ['tx'])));

/** Where a new handle is returned. */
export interface HandleOut<Value> {
  readonly isNull: boolean;
  /** `parent` cannot be closed before it. */
  set(value: Value, parent?: object): void;
}

export function newHandle<Kind extends HandleKind>(kind: Kind, type = 'daos_handle_t *'): Parameter<HandleOut<HandleValues[Kind]>> {
  return mapped(items(type, 'OUT'), (region, { session }) => ({
    isNull: region.isNull,
    set: (value, parent) => new Cell(region).set(session.add(kind, value, parent)),
  }));
}
