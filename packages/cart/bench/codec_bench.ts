/**
 * Measures why object I/O has a codec of its own: encodes and decodes its typical bodies with that codec and with msgpackr, in turns.
 * Usage: npm run bench --workspace @daos/cart [-- --rounds 15]
 *
 * Both codecs work as they do in a connection. "msgpackr alone" is the lower bound for any codec built on the library: ready-made arrays
 * in and out, nothing checked or converted.
 */
import type { ObjectId, Uuid } from '@daos/common';
import { Packr } from 'msgpackr';

import { BodyReader } from '../src/wire/body_reader.js';
import { BodyWriter } from '../src/wire/body_writer.js';
import { codecOf, messageCodec } from '../src/wire/define_rpc.js';
import { f, type Field } from '../src/wire/field.js';
import type { MessageCodec } from '../src/types.js';

interface Sample {
  readonly field: Field<unknown>;
  readonly value: unknown;
}
type Samples = Readonly<Record<string, Sample>>;

const of = <T>(field: Field<T>, value: T): Sample => ({ field, value });
const each = (samples: Samples, part: keyof Sample): Record<string, unknown> =>
  Object.fromEntries(Object.entries(samples).map(([name, sample]) => [name, sample[part]]));

const u32 = (value: number) => of(f.u32, value);
const int = (value: number) => of(f.int, value);
const u64 = (value: bigint) => of(f.u64, value);
const bytes = (value: string) => of(f.bytes, Buffer.from(value));
const uuid = (value: Uuid) => of(f.uuid, value);
const oid = (value: ObjectId) => of(f.oid, value);
const none = () => of(f.nullable(f.bytes), undefined);
const array = (length: number, make: (i: number) => Sample) =>
  of(
    f.array(make(0).field),
    Array.from({ length }, (_, i) => make(i).value),
  );
const struct = (samples: Samples) => of<unknown>(f.struct(each(samples, 'field')), each(samples, 'value'));

const UUID = '9f1c2f6e-58d1-4ad5-8c6a-3f6d6f1c0a77';
const EPOCH = 0x1234_5678_9abc_def0n;
const head = struct({
  pool: uuid(UUID),
  handle: uuid(UUID),
  container: uuid(UUID),
  mapVersion: u32(7),
  flags: u32(0),
  dtiClient: uuid(UUID),
  dtiHlc: u64(EPOCH),
  oid: oid({ hi: 5n, lo: 6n }),
  shard: u32(3),
  layoutVersion: u32(1),
  epoch: u64(0n),
  apiFlags: u32(0),
  enqueueId: u32(0),
});
const iod = struct({
  akey: bytes('akey'),
  type: u32(1),
  size: int(4096),
  recxs: array(2, (i) => u64(BigInt(i))),
  flags: u32(0),
  akeyChecksum: none(),
  checksums: bytes('1234'),
});
const answer = { mapVersion: u32(7), epoch: u64(EPOCH), enqueueId: u32(0) };

const MESSAGES: Readonly<Record<string, Samples>> = {
  'update of a value': {
    head,
    dkey: bytes('dkey-17'),
    dkeyChecksum: none(),
    checksumType: u32(3),
    checksumChunk: u32(32768),
    iods: array(1, () => iod),
  },
  'reply to an update': answer,
  'page of 1000 keys': { ...answer, lengths: array(1000, (i) => u32(8 + (i % 9))), next: none() },
};

/** Nanoseconds per call, over some milliseconds. */
function nsPerCall(call: () => unknown): number {
  const start = performance.now();
  for (let calls = 100; ; calls += 100) {
    for (let i = 0; i < 100; i++) call();
    const ms = performance.now() - start;
    if (ms > 20) return (ms * 1e6) / calls;
  }
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN;
}

/** Time of the first, and how many times as long the others take in the same moment. */
function compare(name: string, rounds: number, first: () => unknown, ...others: (() => unknown)[]): void {
  const runs = Array.from({ length: rounds + 1 }, () => [first, ...others].map(nsPerCall)).slice(1);
  const ratios = others.map((_, i) =>
    median(runs.map((run) => (run[i + 1] as number) / (run[0] as number)))
      .toFixed(2)
      .padStart(16),
  );
  console.log(
    `${name.padEnd(32)}${median(runs.map(([ns]) => ns as number))
      .toFixed(0)
      .padStart(8)} ns${ratios.join('')}`,
  );
}

const at = process.argv.indexOf('--rounds');
const rounds = at < 0 ? 15 : Number(process.argv[at + 1]);
const packr = new Packr({ useRecords: false, int64AsType: 'bigint' });
const out = new BodyWriter();
const reader = new BodyReader();
console.log(`${''.padEnd(32)}${'object I/O'.padStart(11)}${'msgpackr'.padStart(16)}${'msgpackr alone'.padStart(16)}`);
for (const [name, samples] of Object.entries(MESSAGES)) {
  const { field, value } = struct(samples);
  const compiled = codecOf(field);
  const general: MessageCodec<unknown> = messageCodec(each(samples, 'field'));
  const encoded = compiled.encode(value);
  const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.length);
  const plain: unknown = packr.unpack(encoded);
  const write = (codec: MessageCodec<unknown>) => (): void => {
    out.begin();
    codec.write(out, value);
  };
  const read = (codec: MessageCodec<unknown>) => (): unknown => codec.read(reader.reset(encoded, view, 0, encoded.length));
  compare(`encode: ${name}`, rounds, write(compiled), write(general), () => packr.pack(plain));
  compare(`decode: ${name}`, rounds, read(compiled), read(general), () => packr.unpack(encoded) as unknown);
}
