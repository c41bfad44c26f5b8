import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { ValueRecord } from '../../src/value/value_record.js';
import { ExtentRig } from './extent_rig.js';

// A failed assertion would end the engine, at each restart again.
const DAMAGED = expect.objectContaining({ der: 'DF_INVAL' }) as Error;

it('fails with DER_DF_INVAL when the row of a partly visible extent is missing', () => {
  const rig = new ExtentRig(true);
  rig.data(0, 'abcdef', 1);
  rig.data(2, 'XY', 2);
  expect(rig.see(0, 5)).toBe('abXYef');
  const rows = [...rig.umem.range({ from: new IndexKey().space(Space.VALUE), to: new IndexKey().space(Space.VALUE).toPrefixEnd() })];
  for (const { key } of rows) rig.umem.remove(new IndexKey().assign(key));
  expect(() => rig.see(0, 5)).toThrow(DAMAGED);
});

it('fails with DER_DF_INVAL when a record in several pieces names none', () => {
  const pieces = [1, 2].map((block) => ({ block, bytes: 4096 }));
  const bytes = new ValueRecord(1n, 1, 8192, 0n, 0n, false, 1, undefined, new Uint8Array(0), false, { pieces }).toBytes();
  const countAt = 16;
  expect(bytes[countAt]).toBe(2);
  bytes[countAt] = 0;
  expect(() => ValueRecord.decode(bytes)).toThrow(DAMAGED);
});
