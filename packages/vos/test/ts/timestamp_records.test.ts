import { READER_WORDS, TimestampRecords } from '../../src/ts/timestamp_records.js';

it('records that get their memory as they come into use keep what was noted in each', () => {
  const count = 10_000;
  const [reader, writer] = [1, 2].map((id) => new Uint32Array(READER_WORDS).fill(id)) as [Uint32Array, Uint32Array];
  const records = new TimestampRecords(count, 1n, true);
  const none = new TimestampRecords(1, 1n);
  for (let record = 0; record < count; record++) {
    if (record % 2 === 0) records.clear(record);
    else records.copyFrom(record, none, 0);
    records.noteRead(record, true, 0, 10 + record, reader);
  }
  const isKept = (record: number): boolean =>
    records.conflicts(record, false, 0, 9 + record, writer) && !records.conflicts(record, false, 0, 11 + record, writer);
  expect(Array.from({ length: count }, (_, record) => record).filter((record) => !isKept(record))).toEqual([]);
});
