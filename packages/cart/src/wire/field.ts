import type { ObjectId, Uuid } from '@daos/common';

import type { BodyReader } from './body_reader.js';
import type { BodyWriter } from './body_writer.js';
import { compileStruct } from './compile_struct.js';

/** The declared type of a field, as data. */
export type FieldType =
  | { readonly kind: 'bool' | 'u32' | 'int' | 'u64' | 'str' | 'uuid' | 'oid' }
  | { readonly kind: 'bytes'; readonly isInterned?: true }
  | { readonly kind: 'array' | 'nullable'; readonly of: FieldType }
  | { readonly kind: 'struct'; readonly members: readonly (readonly [name: string, type: FieldType])[] };

/** How one value of a message travels. Object I/O calls `write` and `read`; all other messages go through msgpackr, by `type`. */
export interface Field<T> {
  /** Undefined when the field, or a part of it, is not built from `f`: only its own `write` and `read` know its format then. */
  readonly type?: FieldType | undefined;
  /** Throws DER_INVAL when the value does not fit the type. */
  write(out: BodyWriter, value: T): void;
  /** Throws DER_PROTO for anything but one well-formed value. */
  read(reader: BodyReader): T;
}

export type FieldMap = Readonly<Record<string, Field<never>>>;

type ValueOf<F> = F extends { read(reader: BodyReader): infer T } ? T : never;
type OptionalKeys<M> = { [K in keyof M]: undefined extends ValueOf<M[K]> ? K : never }[keyof M];

/** The object that a map of fields describes. Nullable fields may be left out. */
export type MessageOf<M> = {
  readonly [K in keyof M as K extends OptionalKeys<M> ? never : K]: ValueOf<M[K]>;
} & {
  readonly [K in keyof M as K extends OptionalKeys<M> ? K : never]?: ValueOf<M[K]>;
};

function array<T>(element: Field<T>): Field<readonly T[]> {
  return {
    type: element.type && { kind: 'array', of: element.type },
    write(out, values) {
      out.arrayHeader(values.length);
      for (const value of values) element.write(out, value);
    },
    read(reader) {
      const count = reader.arrayLength();
      const values: T[] = [];
      for (let i = 0; i < count; i++) values.push(element.read(reader));
      return values;
    },
  };
}

function nullable<T>(inner: Field<T>): Field<T | undefined> {
  return {
    type: inner.type && { kind: 'nullable', of: inner.type },
    write(out, value) {
      if (value === undefined) out.nil();
      else inner.write(out, value);
    },
    read: (reader) => (reader.skipNil() ? undefined : inner.read(reader)),
  };
}

/** Compiles a map of fields to an encoder and a decoder of a msgpack array in declared order. */
export function struct<M extends Readonly<Record<string, unknown>>>(fields: M): Field<MessageOf<M>> {
  checkFieldNames(fields);
  let compiled: Field<MessageOf<M>> | undefined;
  return {
    type: structType(fields),
    write: (out, value) => (compiled ??= compileStruct(fields)).write(out, value),
    read: (reader) => (compiled ??= compileStruct(fields)).read(reader),
  };
}

/** The `type` of `struct(fields)`, without compiling it. */
export function structType(fields: Readonly<Record<string, unknown>>): FieldType | undefined {
  const members: [string, FieldType][] = [];
  for (const [name, field] of Object.entries(fields)) {
    const { type } = field as Field<unknown>;
    if (type === undefined) return undefined;
    members.push([name, type]);
  }
  return { kind: 'struct', members };
}

export function checkFieldNames(fields: object): void {
  for (const name of Object.keys(fields)) {
    if (!/^[A-Za-z][A-Za-z0-9]*$/.test(name)) throw new TypeError(`"${name}" is not a valid field name`);
  }
}

/** Types of message fields. */
export const f = {
  bool: { type: { kind: 'bool' }, write: (out, value) => out.bool(value), read: (reader) => reader.bool() } as Field<boolean>,
  /** 0 .. 2^32 - 1. */
  u32: { type: { kind: 'u32' }, write: (out, value) => out.u32(value), read: (reader) => reader.u32() } as Field<number>,
  /** Any safe integer. */
  int: { type: { kind: 'int' }, write: (out, value) => out.int(value), read: (reader) => reader.int() } as Field<number>,
  /** 0 .. 2^64 - 1 as bigint. */
  u64: { type: { kind: 'u64' }, write: (out, value) => out.u64(value), read: (reader) => reader.u64() } as Field<bigint>,
  str: { type: { kind: 'str' }, write: (out, value) => out.str(value), read: (reader) => reader.str() } as Field<string>,
  /** Byte string. Decoded as a view of the received message: copy what is kept for long. */
  bytes: { type: { kind: 'bytes' }, write: (out, value) => out.bytes(value), read: (reader) => reader.bytes() } as Field<Uint8Array>,
  /**
   * The same on the wire. The compiled codec decodes it as a copy.
   * @deprecated Use `bytes`.
   */
  internedBytes: {
    type: { kind: 'bytes', isInterned: true },
    write: (out, value) => out.bytes(value),
    read: (reader) => reader.bytes(),
  } as Field<Uint8Array>,
  /** Text in the program, 16 bytes on the wire. */
  uuid: { type: { kind: 'uuid' }, write: (out, value) => out.uuid(value), read: (reader) => reader.uuid() } as Field<Uuid>,
  oid: { type: { kind: 'oid' }, write: (out, value) => out.oid(value), read: (reader) => reader.oid() } as Field<ObjectId>,
  array,
  struct,
  /** The value or undefined, which travels as nil. */
  nullable,
};
