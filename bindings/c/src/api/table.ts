import type { Frame } from '../wire/frame.js';

/** C type, offset and size in bytes, on 64-bit Linux. Adjacent fields at one offset form an anonymous union. */
export type Field = readonly [type: string, offset: number, size: number];

export interface Struct {
  readonly size: number;
  readonly fields: Readonly<Record<string, Field>>;
}

/** What a header declares besides functions. A name that begins with `struct`, `union` or `enum` is a tag; any other is a typedef. */
export interface Types {
  /** A bigint is an `unsigned long long`. */
  readonly constants?: Readonly<Record<string, number | bigint | string>>;
  readonly enums?: readonly { readonly name?: string; readonly values: Readonly<Record<string, number>> }[];
  readonly typedefs?: Readonly<Record<string, string>>;
  readonly structs?: Readonly<Record<string, Struct>>;
}

/** One parameter of a function, on both sides of the channel: what `put` adds to a call in C, `read` takes from the frame in the bridge. */
export interface Parameter<T> {
  /** Its C type. */
  readonly type: string;
  /** C statements that add the slots of the parameter of this name to `call`. */
  put(name: string): readonly string[];
  read(frame: Frame): T;
}

export type Parameters = Readonly<Record<string, Parameter<unknown>>>;

/** A function that the bridge implements. */
export interface Remote<P extends Parameters = Parameters> {
  /** Undefined: C code builds the call by hand, so there is an opcode and nothing else. */
  readonly doc: string | undefined;
  readonly parameters: P;
  /** It opens the first handle, so the library must be initialized. */
  readonly needsInit?: true;
}

export function remote<P extends Parameters>(doc: string, parameters: P): Remote<P> {
  return { doc, parameters };
}

export function connecting<P extends Parameters>(doc: string, parameters: P): Remote<P> {
  return { doc, parameters, needsInit: true };
}

export function withoutStub<P extends Parameters>(parameters: P): Remote<P> {
  return { doc: undefined, parameters };
}

export type Arguments<P extends Parameters> = { readonly [Name in keyof P]: ReturnType<P[Name]['read']> };

/** The implementations of some rows of the table. Each writes its results into its arguments, and fails by throwing. */
export type Handlers<Table extends Readonly<Record<string, Remote>>> = {
  readonly [Name in keyof Table]: (args: Arguments<Table[Name]['parameters']>, frame: Frame) => unknown;
};

/** libdfs and libduns report a positive errno, libdaos a negative DER code. */
export function isPosix(name: string): boolean {
  return /^(dfs|duns)_/.test(name);
}
