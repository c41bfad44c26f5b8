import type { KeyInfo } from '../src/keyspace/annotation.js';
import { nsOf, sinceMsOf } from '../src/keyspace/versions/times.js';

it('gives a version a later time than the one before it, also within one millisecond', () => {
  const floor = nsOf(1_800_000_000_000) + 100n;
  const info = { mtimeNs: floor + 500n, ctimeNs: floor + 500n } as KeyInfo;
  expect([sinceMsOf(info, true), sinceMsOf(info, true, floor)]).toEqual([1_800_000_000_000, 1_800_000_000_001]);
});
