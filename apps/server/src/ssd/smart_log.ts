import { DaosError } from '@daos/common';

export const SMART_LOG_BYTES = 512;

/** The bits of `criticalWarning`. */
export const CriticalWarning = { SPARE: 1, TEMPERATURE: 2, RELIABILITY: 4, READ_ONLY: 8, VOLATILE_MEMORY: 16 } as const;

const KNOWN_WARNINGS = Object.values(CriticalWarning).reduce((mask: number, bit) => mask | bit, 0);
const WORN_OUT_PERCENT = 100;

/** An NVMe controller's account of its own health, over its whole life. */
export interface SmartLog {
  readonly criticalWarning: number;
  readonly temperatureKelvins: number;
  readonly sparePercent: number;
  readonly spareThresholdPercent: number;
  /** Of the rated endurance; it goes on to 255. */
  readonly usedPercent: number;
  /** A unit is 512,000 bytes. */
  readonly dataUnitsRead: bigint;
  readonly dataUnitsWritten: bigint;
  readonly readCommands: bigint;
  readonly writeCommands: bigint;
  readonly busyMinutes: bigint;
  readonly powerCycles: bigint;
  readonly powerOnHours: bigint;
  readonly unsafeShutdowns: bigint;
  readonly mediaErrors: bigint;
  readonly errorLogEntries: bigint;
  readonly warningTemperatureMinutes: number;
  readonly criticalTemperatureMinutes: number;
}

/** Decodes log page 02h (NVM Express Base Specification, "SMART / Health Information"). DER_INVAL if the page has another size. */
export function parseSmartLog(page: Uint8Array): SmartLog {
  if (page.length !== SMART_LOG_BYTES) throw new DaosError('INVAL', `a SMART log has ${SMART_LOG_BYTES} bytes, not ${page.length}`);
  const view = new DataView(page.buffer, page.byteOffset, page.length);
  const uint128 = (offset: number): bigint => view.getBigUint64(offset, true) | (view.getBigUint64(offset + 8, true) << 64n);
  return {
    criticalWarning: view.getUint8(0),
    temperatureKelvins: view.getUint16(1, true),
    sparePercent: view.getUint8(3),
    spareThresholdPercent: view.getUint8(4),
    usedPercent: view.getUint8(5),
    dataUnitsRead: uint128(32),
    dataUnitsWritten: uint128(48),
    readCommands: uint128(64),
    writeCommands: uint128(80),
    busyMinutes: uint128(96),
    powerCycles: uint128(112),
    powerOnHours: uint128(128),
    unsafeShutdowns: uint128(144),
    mediaErrors: uint128(160),
    errorLogEntries: uint128(176),
    warningTemperatureMinutes: view.getUint32(192, true),
    criticalTemperatureMinutes: view.getUint32(196, true),
  };
}

/** Whether the SSD has set this bit of `CriticalWarning`, or should have by its own figures. */
export function hasWarning(log: SmartLog, bit: number): boolean {
  return (log.criticalWarning & bit) !== 0 || (bit === CriticalWarning.SPARE && log.sparePercent < log.spareThresholdPercent);
}

/** Why the SSD is about to fail; empty if it is not. They have no figures that change, because each change is an event. */
export function failureSigns(log: SmartLog): string[] {
  const others = log.criticalWarning & ~KNOWN_WARNINGS;
  const signs: readonly (readonly [boolean, string])[] = [
    [hasWarning(log, CriticalWarning.SPARE), 'spare capacity below its threshold'],
    [hasWarning(log, CriticalWarning.TEMPERATURE), 'a temperature outside its limits'],
    [hasWarning(log, CriticalWarning.RELIABILITY), 'degraded reliability'],
    [hasWarning(log, CriticalWarning.READ_ONLY), 'read-only media'],
    [hasWarning(log, CriticalWarning.VOLATILE_MEMORY), 'a failed backup of its volatile memory'],
    [others !== 0, `critical warning 0x${others.toString(16)}`],
    [log.usedPercent >= WORN_OUT_PERCENT, 'the end of its rated endurance'],
  ];
  return signs.flatMap(([isShown, text]) => (isShown ? text : []));
}
