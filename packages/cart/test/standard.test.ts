import { uuidFromBytes } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';
import { Unpackr } from 'msgpackr';

import { BodyReader } from '../src/wire/body_reader.js';
import { BodyWriter } from '../src/wire/body_writer.js';
import { codecOf } from '../src/wire/define_rpc.js';
import { f, type Field, type FieldType } from '../src/wire/field.js';
import { msgpackrField } from '../src/wire/msgpackr_field.js';
import { sampleOf, type Sample } from './sample_message.js';

/** Reads numbers of 64 bits as bigint, as `Sample.plain` has them. */
const standard = new Unpackr({ useRecords: false, int64AsType: 'bigint' });
/** Arrays and structs in one another. */
const DEPTH = 3;
const LENGTHS = [0, 1, 15, 16, 31, 32, 255, 256, 65_535, 65_536];
const INTEGERS = [0, 127, 128, 255, 256, 65_535, 65_536, 2 ** 32 - 1];
const WIDE = [-1, -32, -33, -(2 ** 31) - 1, 2 ** 32, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER];

const pick = <T>(random: Random, from: readonly T[]): T => from[random.below(from.length)] as T;

/** Any value that a request, a reply or a stored record can hold. */
function randomSample(random: Random, depth: number): Sample {
  // what arrays repeat is short
  const lengths = LENGTHS.filter((length) => depth === DEPTH || length <= 32);
  const leaves: (() => Sample)[] = [
    () => sampleOf.bool(random.below(2) === 1),
    () => sampleOf.u32(pick(random, INTEGERS)),
    () => sampleOf.int(pick(random, [...INTEGERS, ...WIDE])),
    () => sampleOf.u64(random.bytes(8).readBigUInt64LE()),
    () => sampleOf.str(pick(random, ['a', 'é', '漢', '😀']).repeat(pick(random, lengths))),
    () => sampleOf.bytes(random.bytes(pick(random, lengths))),
    () => sampleOf.uuid(uuidFromBytes(random.bytes(16))),
    () => sampleOf.oid({ hi: random.bytes(8).readBigUInt64LE(), lo: random.bytes(8).readBigUInt64LE() }),
    () => sampleOf.none(),
  ];
  const branches: (() => Sample)[] = [
    () => sampleOf.some(randomSample(random, depth - 1)),
    () => {
      const one = randomSample(random, depth - 1);
      return sampleOf.array(one, ...Array.from({ length: pick(random, [0, 14, 15, 40]) }, () => one));
    },
    () =>
      sampleOf.struct(Object.fromEntries(Array.from({ length: random.below(20) }, (_, i) => [`f${i}`, randomSample(random, depth - 1)]))),
  ];
  return pick(random, depth > 0 ? [...branches, ...leaves] : leaves)();
}

it('any program that reads MessagePack reads the bodies of messages', () =>
  forSeeds(seedsOf('standard', 100), (seed) => {
    const { field, value, plain } = randomSample(seededRandom(seed), DEPTH);
    const bytes = codecOf(field).encode(value as never);
    expect(standard.unpack(bytes)).toEqual(plain);
    expect(codecOf(field).decode(bytes)).toEqual(value);
  }));

it('msgpackr and the codec of object I/O agree on the bytes of any type of field', () =>
  forSeeds(seedsOf('standard', 100), (seed) => {
    const { field, value } = randomSample(seededRandom(seed), DEPTH);
    const codec = codecOf(msgpackrField(field.type as FieldType));
    const bytes = codecOf(field).encode(value as never);
    expect(Buffer.compare(codec.encode(value), bytes)).toBe(0);
    expect(codec.decode(bytes)).toEqual(value);
  }));

/** The field of a type, without generated code: every value goes through the methods of the writer and the reader. */
function interpreted(type: FieldType): Field<unknown> {
  if (type.kind === 'array' || type.kind === 'nullable') return f[type.kind](interpreted(type.of));
  if (type.kind !== 'struct') return f[type.kind];
  const members = type.members.map(([name, member]) => [name, interpreted(member)] as const);
  return {
    write(out, value) {
      out.arrayHeader(members.length);
      for (const [name, member] of members) member.write(out, (value as Record<string, unknown>)[name]);
    },
    read(reader) {
      reader.expectArray(members.length);
      return Object.fromEntries(members.map(([name, member]) => [name, member.read(reader)]));
    },
  };
}

function randomMessage(random: Random): Sample {
  return sampleOf.struct({ a: randomSample(random, DEPTH - 1), b: randomSample(random, DEPTH - 1), c: randomSample(random, 0) });
}

it.each([
  [5, '5 is not a u64: expected a bigint, got number'],
  ['7', '7 is not a u64: expected a bigint, got string'],
  [-1n, '-1 is not a u64'],
  [2n ** 64n, '18446744073709551616 is not a u64'],
])('both codecs reject %p as a u64 with DER_INVAL', (epoch, detail) => {
  const field = f.struct({ epoch: f.u64 });
  for (const codec of [codecOf(field), codecOf(msgpackrField(field.type as FieldType))]) {
    expect(() => codec.encode({ epoch } as never)).toThrow(expect.objectContaining({ der: 'INVAL', detail }));
  }
});

it('generated code writes the same bytes wherever a slab ends', () =>
  forSeeds(seedsOf('standard', 100), (seed) => {
    const { field, value } = randomMessage(seededRandom(seed));
    const expected = codecOf(interpreted(field.type as FieldType)).encode(value);
    for (let slabBytes = 1; slabBytes <= 48; slabBytes++) {
      const out = new BodyWriter(slabBytes);
      for (let i = 0; i < 2; i++) {
        out.begin();
        field.write(out, value as never);
        out.end();
      }
      expect(Buffer.concat(out.take()).equals(Buffer.concat([expected, expected]))).toBe(true);
    }
  }));

it('generated code accepts and rejects the same damaged messages as the reader, and stays within them', () =>
  forSeeds(seedsOf('standard', 100), (seed) => {
    const random = seededRandom(seed);
    const { field, value } = randomMessage(random);
    const whole = codecOf(field).encode(value as never);
    for (let i = 0; i < 50; i++) {
      const bytes = Buffer.from(whole);
      // the bytes behind the end are valid, so a read beyond it would succeed
      const end = i % 2 === 0 ? random.below(bytes.length) : bytes.length;
      if (i % 2 === 1) bytes[random.below(Math.min(bytes.length, 64))] = random.below(256);
      const outcome = (reading: Field<unknown>) => {
        const reader = new BodyReader().reset(bytes, new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, end);
        try {
          return { value: reading.read(reader), position: reader.pos };
        } catch (error) {
          return (error as { der?: string }).der ?? error;
        }
      };
      expect(outcome(field)).toEqual(outcome(interpreted(field.type as FieldType)));
    }
  }));
