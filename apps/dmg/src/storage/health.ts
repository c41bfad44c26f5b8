import { formatDuration, indentText } from '@daos/control';
import type { BioHealthResp, NvmeController } from '@daos/proto/ctl/smd';

const MINUTE_MS = 60_000;
const ZERO_CELSIUS_KELVINS = 273.15;

/** The health statistics of a device. A directory has no SMART data, so zeros for temperature and the like are not printed. */
export function healthText(controller: NvmeController | undefined): string {
  const { healthStats: health, problem } = controller ?? {};
  const problemLine = problem === undefined ? '' : `Problem: ${problem}\n`;
  if (!health) return `Health Stats Unavailable\n${problemLine}`;
  const { timestamp } = health;
  const stamp = timestamp === 0n ? [] : [`Timestamp:${new Date(Number(timestamp) * 1000).toISOString().replace('Z', '+00:00')}`];
  if (!hasSmartData(health)) return section('Health Stats', [...stamp, ...errorLines(health)]) + problemLine;
  // Only what comes from an engine has a timestamp, and its counts of errors.
  const counted = timestamp === 0n ? [] : errorLines(health);
  const stats = [...stamp, ...smartLines(health), ...counted, `Error Log Entries:${health.errLogEntries}`];
  return section('Health Stats', stats) + section('Critical Warnings', warningLines(health)) + problemLine;
}

function hasSmartData({ temperature, availSpare }: BioHealthResp): boolean {
  return temperature !== 0 || availSpare !== undefined;
}

function section(title: string, lines: readonly string[]): string {
  return `${title}:\n${indentText(`${lines.join('\n')}\n`)}`;
}

function smartLines(health: BioHealthResp): string[] {
  const { temperature, warnTempTime, critTempTime, availSpare } = health;
  const duration = (minutes: number | bigint): string => (Number(minutes) === 0 ? '0s' : formatDuration(Number(minutes) * MINUTE_MS));
  return [
    `Temperature:${temperature}K(${(temperature - ZERO_CELSIUS_KELVINS).toFixed(2)}C)`,
    ...(warnTempTime > 0 ? [`Temperature Warning Duration:${duration(warnTempTime)}`] : []),
    ...(critTempTime > 0 ? [`Temperature Critical Duration:${duration(critTempTime)}`] : []),
    `Percentage Used:${health.percentageUsed}%`,
    ...(availSpare === undefined ? [] : [`Spare Capacity:${availSpare}% (threshold ${health.availSpareThreshold}%)`]),
    `Controller Busy Time:${duration(health.ctrlBusyTime)}`,
    `Power Cycles:${health.powerCycles}`,
    `Power On Duration:${duration(health.powerOnHours * 60n)}`,
    `Unsafe Shutdowns:${health.unsafeShutdowns}`,
    `Media Errors:${health.mediaErrs}`,
  ];
}

function errorLines(health: BioHealthResp): string[] {
  return [
    `Read Errors:${health.bioReadErrs}`,
    `Write Errors:${health.bioWriteErrs}`,
    `Unmap Errors:${health.bioUnmapErrs}`,
    `Checksum Errors:${health.checksumErrs}`,
  ];
}

function warningLines(health: BioHealthResp): string[] {
  const warnings = {
    Temperature: health.tempWarn,
    'Available Spare': health.availSpareWarn,
    'Device Reliability': health.devReliabilityWarn,
    'Read Only': health.readOnlyWarn,
    'Volatile Memory Backup': health.volatileMemWarn,
  };
  return Object.entries(warnings).map(([name, isSet]) => `${name}: ${isSet ? 'WARNING' : 'OK'}`);
}

export function healthJson(health: BioHealthResp | undefined): Record<string, unknown> | null {
  if (!health) return null;
  return {
    timestamp: health.timestamp,
    temperature: health.temperature,
    media_errs: health.mediaErrs,
    bio_read_errs: health.bioReadErrs,
    bio_write_errs: health.bioWriteErrs,
    bio_unmap_errs: health.bioUnmapErrs,
    checksum_errs: health.checksumErrs,
    ...(hasSmartData(health) && smartJson(health)),
  };
}

function smartJson(health: BioHealthResp): Record<string, unknown> {
  return {
    warn_temp_time: health.warnTempTime,
    crit_temp_time: health.critTempTime,
    ctrl_busy_time: health.ctrlBusyTime,
    power_cycles: health.powerCycles,
    power_on_hours: health.powerOnHours,
    unsafe_shutdowns: health.unsafeShutdowns,
    err_log_entries: health.errLogEntries,
    percentage_used: health.percentageUsed,
    avail_spare: health.availSpare ?? null,
    avail_spare_threshold: health.availSpareThreshold ?? null,
    temp_warn: health.tempWarn,
    avail_spare_warn: health.availSpareWarn,
    dev_reliability_warn: health.devReliabilityWarn,
    read_only_warn: health.readOnlyWarn,
    volatile_mem_warn: health.volatileMemWarn,
  };
}
