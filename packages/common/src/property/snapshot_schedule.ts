import { DaosError } from '../error.js';
import type { Property, PropertyValue } from './property.js';

/** In the order of their counts in the property's value, which have 16 bits each, the lowest first. */
export const SNAPSHOT_PERIODS = ['hourly', 'daily', 'weekly'] as const;
export type SnapshotPeriod = (typeof SNAPSHOT_PERIODS)[number];

const COUNT_BITS = 16n;
const COUNT_MAX = 1000;

/** How many snapshots of a period a value of `snap_schedule` keeps. */
export function scheduledCount(schedule: bigint, period: SnapshotPeriod): number {
  return Number(BigInt.asUintN(Number(COUNT_BITS), schedule >> shiftOf(period)));
}

export function snapshotScheduleProperty(number: number): Property {
  const name = 'snap_schedule';
  return {
    number,
    name,
    aliases: [],
    description: 'Snapshot Schedule',
    defaultValue: 0n,
    settable: 'always',
    parse,
    fault,
    format,
    toJson: format,
  };
}

/** A comma would end the property in a list of several, so `+` and `;` separate the periods too. */
function parse(text: string): bigint {
  if (text === 'off') return 0n;
  const counts = new Map<SnapshotPeriod, bigint>();
  for (const part of text.split(/[+;,]/)) {
    const [, name, count = ''] = /^(\w+)=(\d{1,4})$/.exec(part.trim()) ?? [];
    const period = SNAPSHOT_PERIODS.find((known) => known === name);
    if (!period || counts.has(period) || Number(count) > COUNT_MAX) {
      const expected = `off, or counts up to ${COUNT_MAX} as in hourly=24+daily=7+weekly=4`;
      throw new DaosError('INVAL', `invalid snap_schedule ${JSON.stringify(text)}: expected ${expected}`);
    }
    counts.set(period, BigInt(count));
  }
  return [...counts].reduce((value, [period, count]) => value | (count << shiftOf(period)), 0n);
}

function fault(value: PropertyValue): string | undefined {
  const fits = typeof value === 'bigint' && value >> (COUNT_BITS * BigInt(SNAPSHOT_PERIODS.length)) === 0n;
  return fits && SNAPSHOT_PERIODS.every((period) => scheduledCount(value, period) <= COUNT_MAX) ? undefined : 'is not a snapshot schedule';
}

function format(value: PropertyValue): string {
  if (typeof value !== 'bigint') return String(value);
  const used = SNAPSHOT_PERIODS.filter((period) => scheduledCount(value, period) > 0);
  return used.map((period) => `${period}=${scheduledCount(value, period)}`).join('+') || 'off';
}

function shiftOf(period: SnapshotPeriod): bigint {
  return COUNT_BITS * BigInt(SNAPSHOT_PERIODS.indexOf(period));
}
