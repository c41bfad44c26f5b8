import { uuidFromBytes } from '@daos/common';
import { seededRandom, type Random } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';
import { Unpackr } from 'msgpackr';

import { codecOf } from '../src/wire/define_rpc.js';
import type { FieldType } from '../src/wire/field.js';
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
