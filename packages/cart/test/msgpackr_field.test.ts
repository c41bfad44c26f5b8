import { Packr } from 'msgpackr';

import { collectiveForm } from '../src/collective/corpc.js';
import { TREE_TOPOLOGY_DEFAULT, defineRpc, f, messageCodec, type Field } from '../src/index.js';
import { STRING_BYTES_MAX } from '../src/limits.js';
import { BodyReader } from '../src/wire/body_reader.js';

const hexOf = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const decodeOne = (field: unknown, hex: string): unknown => messageCodec({ value: field }).decode(Buffer.from(`91${hex}`, 'hex'));
const proto = (text: string) => expect.objectContaining({ der: 'PROTO', message: expect.stringContaining(text) as unknown }) as Error;

describe('a message that msgpackr encodes', () => {
  it.each([
    ['a small u64', f.u64, 5n, 'cf0000000000000005'],
    ['an epoch', f.u64, 2n ** 63n - 1n, 'cf7fffffffffffffff'],
    ['an integer beyond 32 bits', f.int, 2 ** 32, 'cf0000000100000000'],
    ['a negative integer beyond 32 bits', f.int, -(2 ** 32), 'd3ffffffff00000000'],
    ['an integer in the range of record ids', f.u32, 0x40, '40'],
    ['undefined', f.nullable(f.u32), undefined, 'c0'],
    ['a typed array', f.array(f.u64), BigUint64Array.of(1n), '91cf0000000000000001'],
    ['bytes that look like an int 64', f.bytes, Buffer.from('d30000000000000001', 'hex'), 'c409d30000000000000001'],
  ])('has %s in the form that earlier releases read', (_, field, value, hex) => {
    expect(hexOf(messageCodec({ value: field }).encode({ value } as never))).toBe(`91${hex}`);
  });

  it('is not overwritten by the next one', () => {
    const codec = messageCodec({ text: f.str });
    const first = codec.encode({ text: 'first' });
    codec.encode({ text: 'other' });
    expect(codec.decode(first)).toEqual({ text: 'first' });
  });

  it('follows the header of a collective RPC as in earlier releases', () => {
    const { request } = collectiveForm(defineRpc({ name: 'X', module: 1, version: 1, index: 1, request: { epoch: f.u64 }, reply: {} }));
    const scope = { groupId: 'g', groupVersion: 3, root: 1, topology: TREE_TOPOLOGY_DEFAULT, filterRanks: [2, 300], filterInvert: true };
    const value = { scope, failout: true, input: { epoch: 2n ** 40n } };
    const frozen = '96a1670301ce00030020069202cd012c91cf0000010000000000';
    expect(hexOf(request.encode(value))).toBe(frozen);
    expect(request.decode(Buffer.from(frozen, 'hex'))).toEqual(value);
  });
});

describe('a message that msgpackr decodes', () => {
  it.each([
    ['a float', f.int, 'cb4000000000000000', 'type 0xcb'],
    ['a map', f.struct({}), '80', 'type 0x80'],
    ['a record', f.struct({ a: f.u32 }), hexOf(new Packr().pack({ a: 1 })), 'type 0xd4'],
    ['the extension for undefined', f.nullable(f.u32), 'd40000', 'type 0xd4'],
    ['a typed array', f.bytes, 'c7027401ff', 'type 0xc7'],
    ['a million nested arrays', f.array(f.u32), `${'91'.repeat(1e6)}00`, 'an array where u32'],
    ['a struct with a field too many', f.struct({ a: f.u32 }), '920102', '2 fields where 1'],
    ['a struct with a field too few', f.struct({ a: f.nullable(f.u32) }), '90', '0 fields where 1'],
    ['a number for a struct', f.struct({}), '00', 'not an array'],
    ['invalid UTF-8', f.str, 'a2c328', 'not UTF-8'],
    ['an encoded surrogate', f.str, 'a3eda080', 'not UTF-8'],
    ['bytes for text', f.str, 'c40161', 'not a text string'],
    ['text for bytes', f.bytes, 'a161', 'not a byte string'],
    ['a string above the limit', f.bytes, `c600400001${'00'.repeat(STRING_BYTES_MAX + 1)}`, 'string longer'],
    ['a short UUID', f.uuid, `c40f${'00'.repeat(15)}`, '15 bytes where 16'],
    ['a long object id', f.oid, `c411${'00'.repeat(17)}`, '17 bytes where 16'],
    ['a negative u32', f.u32, 'ff', 'not a u32'],
    ['a u32 beyond 32 bits', f.u32, 'cf0000000100000000', 'not a u32'],
    ['a negative u64', f.u64, 'd3ffffffffffffffff', 'not a u64'],
    ['an integer beyond 53 bits', f.int, 'cf0020000000000000', '53 bits'],
    ['a number for a boolean', f.bool, '01', 'not a boolean'],
    ['nil for a required field', f.u32, 'c0', 'not a u32'],
  ])('fails with DER_PROTO for %s', (_, field, hex, text) => {
    expect(() => decodeOne(field, hex)).toThrow(proto(text));
  });

  it('keeps U+FEFF at the start of a string of any length', () => {
    const codec = messageCodec({ names: f.array(f.str), last: f.str });
    const value = { names: ['plain', '\ufeff', '', `\ufeff${'x'.repeat(100)}`], last: `\ufeff\ufeff${'é'.repeat(70_000)}` };
    expect(codec.decode(codec.encode(value))).toEqual(value);
  });

  it('keeps its byte strings when the receive buffer is reused', () => {
    const codec = messageCodec({ keys: f.array(f.bytes) });
    const keys = [Buffer.from('key'), Buffer.alloc(5000, 7)];
    const buffer = Buffer.concat([Buffer.alloc(3), codec.encode({ keys }), Buffer.alloc(3)]);
    const view = new DataView(buffer.buffer, buffer.byteOffset, buffer.length);
    const decoded = codec.read(new BodyReader().reset(buffer, view, 3, buffer.length - 3, true));
    buffer.fill(0);
    expect(decoded.keys.map(hexOf)).toEqual(keys.map(hexOf));
  });

  it('does not read beyond its frame', () => {
    const buffer = Buffer.from('91c403616263', 'hex');
    const reader = new BodyReader().reset(buffer, new DataView(buffer.buffer, buffer.byteOffset), 0, buffer.length - 1);
    expect(() => messageCodec({ key: f.bytes }).read(reader)).toThrow(proto('truncated message'));
  });
});

it('a message can contain a field that a program has implemented itself', () => {
  const date: Field<Date> = { write: (out, value) => f.int.write(out, value.getTime()), read: (reader) => new Date(f.int.read(reader)) };
  const codec = messageCodec({ dates: f.array(f.nullable(date)) });
  expect(hexOf(codec.encode({ dates: [new Date(5)] }))).toBe('919105');
  expect(codec.decode(Buffer.from('919105', 'hex'))).toEqual({ dates: [new Date(5)] });
});
