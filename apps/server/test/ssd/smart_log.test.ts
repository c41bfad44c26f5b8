import { seededRandom } from '@daos/gurt';
import { forSeeds, seedsOf } from '@daos/gurt/testing';
import { NvmeController } from '@daos/proto/ctl/smd';

import { failureSigns, parseSmartLog, type SmartLog } from '../../src/ssd/smart_log.js';
import { statusToWire } from '../../src/ssd/status.js';
import { FakeSsd } from './fake_ssd.js';

/** The first and last byte of each field, as the specification numbers them. */
const LAYOUT: Readonly<Record<keyof SmartLog, readonly [number, number]>> = {
  criticalWarning: [0, 0],
  temperatureKelvins: [1, 2],
  sparePercent: [3, 3],
  spareThresholdPercent: [4, 4],
  usedPercent: [5, 5],
  dataUnitsRead: [32, 47],
  dataUnitsWritten: [48, 63],
  readCommands: [64, 79],
  writeCommands: [80, 95],
  busyMinutes: [96, 111],
  powerCycles: [112, 127],
  powerOnHours: [128, 143],
  unsafeShutdowns: [144, 159],
  mediaErrors: [160, 175],
  errorLogEntries: [176, 191],
  warningTemperatureMinutes: [192, 195],
  criticalTemperatureMinutes: [196, 199],
};

const healthy = parseSmartLog(new FakeSsd(1, '/a').page);

it('reads each field of any page as a little-endian number, which the protocol carries saturated', () =>
  forSeeds(seedsOf('ssd/smart_log', 200), (seed) => {
    const random = seededRandom(seed);
    const offset = random.below(16);
    const page = random.bytes(offset + 512).subarray(offset);
    const log = parseSmartLog(page);
    for (const [name, [first, last]] of Object.entries(LAYOUT)) {
      const expected = page.subarray(first, last + 1).reduceRight((value, byte) => value * 256n + BigInt(byte), 0n);
      expect(`${name} ${log[name as keyof SmartLog]}`).toBe(`${name} ${expected}`);
    }
    const sent = NvmeController.encode(statusToWire({ ssd: new FakeSsd(1, '/a'), log })).finish();
    expect(NvmeController.decode(sent).healthStats).toMatchObject({ mediaErrs: 2n ** 64n - 1n, percentageUsed: page[5] });
  }));

it.each([0, 511, 513])('refuses a page of %i bytes', (length) => {
  expect(() => parseSmartLog(new Uint8Array(length))).toThrow(`512 bytes, not ${length}`);
});

it('finds one sign of failure for each bit of the critical warning, also for those that it does not know', () => {
  const signs = Array.from({ length: 8 }, (_, bit) => failureSigns({ ...healthy, criticalWarning: 1 << bit }).join());
  const expected = [/^spare/, /temperature/, /reliability/, /read-only/, /volatile/, /0x20/, /0x40/, /0x80/];
  expect(signs).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
});

it('finds low spare capacity and full wear without a critical warning', () => {
  expect(failureSigns({ ...healthy, sparePercent: 10, usedPercent: 99 })).toEqual([]);
  expect(failureSigns({ ...healthy, sparePercent: 9, usedPercent: 100 })).toEqual([
    'spare capacity below its threshold',
    'the end of its rated endurance',
  ]);
});
