import type { Fault } from '@daos/simulation';

import { Excuses } from '../../src/simulation/excuses.js';
import { settingsOf } from '../../src/simulation/settings.js';

const SETTINGS = { ...settingsOf(1), isMixed: false };
const ERRORS = ['DfsError: EIO', 'DER_RF', 'DER_NOSPACE', 'DER_NVME_IO', 'DER_DATA_LOSS'];
const fault = (name: string, process: string): Fault => ({ at: 0, kind: 'custom', args: { name, process, forMs: 1 } });

it('a fault excuses the calls that overlap it or its recovery, and no others', () => {
  const excuses = new Excuses({ nowMs: 100 }, SETTINGS);
  expect(excuses.explain('DER_TIMEDOUT', 0)).toBe(false);
  excuses.struck(fault('kill', 'server0'));
  excuses.recovered(false);
  expect([0, 100, 101].map((startMs) => excuses.explain('DER_TIMEDOUT', startMs))).toEqual([true, true, false]);
});

it.each([
  [['kill'], ['DfsError: EIO']],
  [
    ['kill', 'stop'],
    ['DfsError: EIO', 'DER_RF'],
  ],
  [['fullPool'], ['DfsError: EIO', 'DER_NOSPACE']],
  [['deadDisk'], ['DfsError: EIO', 'DER_NVME_IO']],
])('the faults %j excuse only %j', (names, expected) => {
  const excuses = new Excuses({ nowMs: 0 }, SETTINGS);
  for (const [rank, name] of names.entries()) excuses.struck(fault(name, `server${rank}`));
  expect(ERRORS.filter((error) => excuses.explain(error, 0))).toEqual(expected);
});
