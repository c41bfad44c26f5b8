import { assert } from '@daos/gurt';

import { BodyReader } from './body_reader.js';
import { BodyWriter } from './body_writer.js';
import { compileStruct } from './compile_struct.js';
import { checkFieldNames, struct, structType, type Field, type MessageOf } from './field.js';
import { msgpackrField } from './msgpackr_field.js';
import { RpcFeature, type MessageCodec, type OneWayRpc, type RpcCallers, type RpcDef } from '../types.js';

export interface RpcSpec<Req, Rep> {
  /** Name in log lines and errors, e.g. `POOL_CONNECT`. */
  readonly name: string;
  /** DAOS's module id, 0..255. */
  readonly module: number;
  /** Version of the module's protocol, 0..255. */
  readonly version: number;
  /** Number of the RPC inside its module, 0..65535. */
  readonly index: number;
  /** Who may call it. Others are answered DER_NO_PERM before its handler runs. Lint wants it said; undefined is anyone. */
  readonly callers?: RpcCallers | undefined;
  /** Fields of the request in the order in which they travel. */
  readonly request: Req;
  readonly reply: Rep;
  /** `noTimeout`: the call has no deadline. `queueFront`: it overtakes calls that wait for room on the wire. */
  readonly features?: RpcFeatureSpec;
}

export interface RpcFeatureSpec {
  readonly noTimeout?: boolean;
  readonly queueFront?: boolean;
}

/**
 * The modules of object I/O: object (4) and DTX (10). Their bodies are encoded and decoded once or more per read and write, so they use
 * the compiled codec (`BodyWriter`, `BodyReader`); `bench/codec_bench.ts` measures the gain. Every other body goes through msgpackr.
 * Both produce the same bytes, so this choice is no part of the protocol.
 */
const OBJECT_IO_MODULES: readonly number[] = [4, 10];

const SCRATCH_BYTES = 1024;

type Fields = Readonly<Record<string, unknown>>;

const EMPTY = messageCodec({});
/** The reply codec of one-way RPCs: an empty message that has no value. */
const NO_REPLY = codecOf<undefined>({ write: (out) => EMPTY.write(out, {}), read: (reader) => void EMPTY.read(reader) });

/** `module << 24 | version << 16 | index`. */
export function opcodeOf(module: number, version: number, index: number): number {
  assert(
    module >= 0 && module <= 0xff && version >= 0 && version <= 0xff && index >= 0 && index <= 0xffff,
    `opcode parts ${module}/${version}/${index} out of range`,
  );
  return ((module << 24) | (version << 16) | index) >>> 0;
}

/**
 * Declares an RPC; both halves of a service import the declaration.
 *
 *     export const POOL_QUERY = defineRpc({
 *       name: 'POOL_QUERY', module: 2, version: 7, index: 5, callers: 'anyone',
 *       request: { pool: f.uuid, handle: f.uuid, mapVersion: f.u32 },
 *       reply: { mapVersion: f.u32, map: f.nullable(f.bytes) },
 *     });
 */
export function defineRpc<Req extends Fields, Rep extends Fields>(spec: RpcSpec<Req, Rep>): RpcDef<MessageOf<Req>, MessageOf<Rep>> {
  return {
    name: spec.name,
    opcode: opcodeOf(spec.module, spec.version, spec.index),
    features: featureBits(spec.features),
    callers: spec.callers,
    request: bodyCodec(spec.module, spec.request),
    reply: bodyCodec(spec.module, spec.reply),
  };
}

/**
 * Declares an RPC that nobody answers: a call is over when its request is sent.
 * @deprecated Unused by DAOS itself; kept for compatibility.
 */
export function defineOneWayRpc<Req extends Fields>(spec: Omit<RpcSpec<Req, never>, 'reply'>): OneWayRpc<MessageOf<Req>> {
  return {
    name: spec.name,
    opcode: opcodeOf(spec.module, spec.version, spec.index),
    features: RpcFeature.NO_REPLY | featureBits(spec.features),
    callers: spec.callers,
    request: bodyCodec(spec.module, spec.request),
    reply: NO_REPLY,
    oneWay: true,
  };
}

function featureBits(spec: RpcFeatureSpec | undefined): number {
  return (spec?.noTimeout ? RpcFeature.NO_TIMEOUT : 0) | (spec?.queueFront ? RpcFeature.QUEUE_FRONT : 0);
}

function bodyCodec<M extends Fields>(module: number, fields: M): MessageCodec<MessageOf<M>> {
  return OBJECT_IO_MODULES.includes(module) ? lazyCodec(fields, compileStruct) : messageCodec(fields);
}

/** Codec of a message with the given fields; also for values that are stored rather than sent. */
export function messageCodec<M extends Fields>(fields: M): MessageCodec<MessageOf<M>> {
  return lazyCodec(fields, msgpackrStruct);
}

/** The fields as one array, encoded and decoded by msgpackr. A program's own `Field` can only be written by its own methods. */
export function msgpackrStruct<M extends Fields>(fields: M): Field<MessageOf<M>> {
  const type = structType(fields);
  return type ? msgpackrField(type) : struct(fields);
}

/** Builds the codec at its first use: a program uses few of the messages that it loads. */
function lazyCodec<M extends Fields>(fields: M, build: (fields: M) => Field<MessageOf<M>>): MessageCodec<MessageOf<M>> {
  checkFieldNames(fields);
  let built: Field<MessageOf<M>> | undefined;
  const write = (out: BodyWriter, value: MessageOf<M>): void => (built ??= build(fields)).write(out, value);
  const read = (reader: BodyReader): MessageOf<M> => {
    const value = (built ??= build(fields)).read(reader);
    reader.finish();
    return value;
  };
  return { ...codecOf({ write, read }), write, read, fields };
}

/** Codec of a message that one field describes. */
export function codecOf<T>(field: Field<T>): MessageCodec<T> {
  let scratch: BodyWriter | undefined;
  return {
    write: (out, value) => field.write(out, value),
    encode(value) {
      scratch ??= new BodyWriter(SCRATCH_BYTES);
      scratch.begin();
      field.write(scratch, value);
      scratch.end();
      const [bytes] = scratch.take();
      assert(bytes, 'a message has at least its array header');
      return bytes;
    },
    decode(bytes) {
      return this.read(BodyReader.of(bytes));
    },
    read(reader) {
      const value = field.read(reader);
      reader.finish();
      return value;
    },
  };
}
