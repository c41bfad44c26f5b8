// The files in tests/frozen were written by the codec of commit a1fd1c6e, which did not use msgpackr. Never regenerate them.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { defineRpc, f, messageCodec, type Field, type MessageCodec, type RpcDef } from '@daos/cart';
import { uuidFromBytes } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';

import { WORKSPACE } from '../src/index.js';

type Rpc = RpcDef<unknown, unknown>;
type Fields = Readonly<Record<string, unknown>>;
type FieldType = NonNullable<Field<unknown>['type']>;
type FrozenType = string | ['array' | 'nullable', FrozenType] | { [name: string]: FrozenType };
interface Frozen {
  readonly name: string;
  readonly hex: string;
  readonly value: unknown;
}

const OBJECT_MODULE = 4;
const U32S = [0, 31, 32, 63, 64, 127, 128, 255, 256, 65_535, 65_536, 2 ** 31, 2 ** 32 - 1];
const INTS = [...U32S, -1, -32, -33, -129, -32_769, -(2 ** 31), -(2 ** 31) - 1, 2 ** 32, 2 ** 53 - 1, 1 - 2 ** 53];
const U64S = [0n, 1n, 2n ** 32n - 1n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 1n, 2n ** 63n, 2n ** 64n - 1n];
const LENGTHS = [0, 1, 15, 16, 31, 32, 64, 65, 255, 256];

/** The RPCs that the sources of all packages and programs declare. */
async function declaredRpcs(): Promise<Rpc[]> {
  const rpcs = new Set<Rpc>();
  const collect = (value: unknown, depth: number): void => {
    if (typeof value !== 'object' || value === null) return;
    if ('opcode' in value && 'request' in value) rpcs.add(value as Rpc);
    else if (depth > 0) for (const member of Object.values(value)) collect(member, depth - 1);
  };
  for (const top of ['packages', 'apps']) {
    for (const name of readdirSync(join(WORKSPACE, top))) {
      const root = join(WORKSPACE, top, name);
      for (const file of readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })) {
        if (!file.endsWith('.ts') || !/\bdefine(\w*Rpc|Relay)\(/.test(readFileSync(join(root, 'src', file), 'utf8'))) continue;
        collect(await import(join(root, 'dist/src', file.replace(/ts$/, 'js'))), 2);
      }
    }
  }
  return [...rpcs];
}

/** The same message in the codec of object I/O, which was the only one in commit a1fd1c6e, and in msgpackr. */
function bothCodecs(fields: Fields): [compiled: MessageCodec<unknown>, msgpackr: MessageCodec<unknown>] {
  return [defineRpc({ name: 'X', module: OBJECT_MODULE, version: 0, index: 0, request: fields, reply: {} }).request, messageCodec(fields)];
}

function randomValue(type: FieldType, random: Random): unknown {
  const pick = <T>(from: readonly T[]): T => from[random.below(from.length)] as T;
  const u64 = () => pick([random.bytes(8).readBigUInt64LE(), pick(U64S)]);
  switch (type.kind) {
    case 'bool':
      return pick([true, false]);
    case 'u32':
      return pick(U32S);
    case 'int':
      return pick(INTS);
    case 'u64':
      return u64();
    case 'str':
      return pick(['a', 'é', '\0', '\ufeff', '😀']).repeat(pick(LENGTHS));
    case 'bytes':
      return random.bytes(pick(LENGTHS));
    case 'uuid':
      return uuidFromBytes(random.bytes(16));
    case 'oid':
      return { hi: u64(), lo: u64() };
    case 'nullable':
      return random.below(3) === 0 ? undefined : randomValue(type.of, random);
    case 'array':
      return Array.from({ length: pick([0, 1, 1, 2, 3, 16]) }, () => randomValue(type.of, random));
    case 'struct':
      return Object.fromEntries(type.members.map(([name, member]) => [name, randomValue(member, random)]));
  }
}

const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

/** A value as the frozen files hold it. */
function jsonOf(value: unknown): unknown {
  if (value === undefined) return null;
  if (typeof value === 'bigint') return `${value}n`;
  if (ArrayBuffer.isView(value)) return `0x${hexOf(value as Uint8Array)}`;
  if (Array.isArray(value)) return value.map(jsonOf);
  if (value === null) return 'an unexpected null';
  return typeof value === 'object' ? Object.fromEntries(Object.entries(value).map(([name, one]) => [name, jsonOf(one)])) : value;
}

function decoded(codec: MessageCodec<unknown>, bytes: Uint8Array): unknown {
  try {
    return jsonOf(codec.decode(bytes));
  } catch (error) {
    if ((error as { der?: string }).der !== 'PROTO') throw error;
    return 'DER_PROTO';
  }
}

function readFrozen<T>(file: string): T[] {
  const lines = readFileSync(join(WORKSPACE, 'tests/frozen', file), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line) as T);
}

function expectFrozen(codec: MessageCodec<unknown>, { name, hex, value }: Frozen): void {
  const message = codec.decode(Buffer.from(hex, 'hex'));
  expect({ name, hex: hexOf(codec.encode(message)), value: jsonOf(message) }).toEqual({ name, hex, value });
}

let rpcs: Rpc[];
let bodies: { name: string; codec: MessageCodec<unknown>; type: FieldType; both: ReturnType<typeof bothCodecs> }[];
beforeAll(async () => {
  rpcs = await declaredRpcs();
  bodies = rpcs.flatMap((rpc) =>
    ('oneWay' in rpc ? [rpc.request] : [rpc.request, rpc.reply]).map((codec) => {
      const fields = codec.fields as Fields;
      return { name: rpc.name, codec, type: f.struct(fields).type as FieldType, both: bothCodecs(fields) };
    }),
  );
});

describe('the bodies of all declared RPCs', () => {
  it('go through msgpackr, except those of object I/O', () => {
    // The codecs differ in their message for a MessagePack type that CaRT does not use.
    const usesMsgpackr = (codec: MessageCodec<unknown>): boolean => {
      try {
        codec.decode(Uint8Array.of(0x80));
      } catch (error) {
        return (error as Error).message.includes('unsupported MessagePack type');
      }
      throw new Error('a map was accepted');
    };
    const misplaced = bodies.filter(({ name, codec, type }) => !type || usesMsgpackr(codec) === /^(OBJ|DTX)_/.test(name));
    expect(misplaced.map(({ name }) => name)).toEqual([]);
    expect(bodies.length).toBeGreaterThan(280);
  });

  it('have the same bytes and values in both codecs', () =>
    forSeeds(seedsOf('message_bodies', 10), (seed) => {
      const random = seededRandom(seed);
      for (const { name, type, both } of bodies) {
        const [compiled, msgpackr] = both;
        const value = randomValue(type, random);
        const bytes = compiled.encode(value);
        expect([name, hexOf(msgpackr.encode(value)), decoded(msgpackr, bytes)]).toEqual([name, hexOf(bytes), jsonOf(value)]);
      }
    }));

  it('are refused or accepted by both codecs alike when a byte is corrupted', () =>
    forSeeds(seedsOf('message_bodies', 10), (seed) => {
      const random = seededRandom(seed);
      for (const { name, type, both } of bodies) {
        const [compiled, msgpackr] = both;
        const bytes = Buffer.from(compiled.encode(randomValue(type, random)));
        bytes[random.below(Math.min(bytes.length, 200))] = random.below(256);
        const [expected, found] = [decoded(compiled, bytes), decoded(msgpackr, bytes)];
        // msgpackr also accepts a signed encoding of an unsigned field's value.
        const hasSignedTag = bytes.some((byte) => byte >= 0xd0 && byte <= 0xd3);
        if (expected === 'DER_PROTO' && found !== expected && hasSignedTag)
          expect(msgpackr.encode(msgpackr.decode(bytes))).not.toEqual(bytes);
        else expect([name, found]).toEqual([name, expected]);
      }
    }));
});

describe('what commit a1fd1c6e wrote is decoded, and encoded to the same bytes:', () => {
  it('the request and the reply of every RPC', () => {
    const frozen = readFrozen<{ name: string; opcode: number; request: Frozen; reply: Frozen }>('rpc_bodies_a1fd1c6e.jsonl');
    expect(frozen).toHaveLength(146);
    for (const { name, opcode, request, reply } of frozen) {
      const rpc = rpcs.find((one) => one.opcode === opcode && one.name === name);
      if (!rpc) throw new Error(`${name} is no longer declared, but processes of commit a1fd1c6e call it`);
      expectFrozen(rpc.request, { ...request, name });
      expectFrozen(rpc.reply, { ...reply, name });
    }
  });

  it('every type of stored record and Raft message', () => {
    const fieldsOf = (types: Record<string, FrozenType>): Fields =>
      Object.fromEntries(Object.entries(types).map(([name, type]) => [name, fieldOf(type)]));
    const fieldOf = (type: FrozenType): Field<unknown> => {
      if (typeof type === 'string') return f[type as 'u32'];
      return Array.isArray(type) ? f[type[0]](fieldOf(type[1])) : f.struct(fieldsOf(type));
    };
    const frozen = readFrozen<Frozen & { fields: Record<string, FrozenType> }>('records_a1fd1c6e.jsonl');
    expect(frozen).toHaveLength(26);
    for (const record of frozen) expectFrozen(messageCodec(fieldsOf(record.fields)), record);
  });
});
