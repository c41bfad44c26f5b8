import type { MetricSnapshot, MetricSource } from '@daos/gurt';

import { CriticalWarning, hasWarning, type SmartLog } from './smart_log.js';
import type { SsdMonitor } from './ssd_monitor.js';
import { perController, signsOf, type SsdStatus } from './status.js';

type Definition = readonly [
  path: string,
  type: 'counter' | 'gauge',
  unit: string,
  description: string,
  value: (log: SmartLog) => number | bigint | boolean,
];

const warning =
  (bit: number) =>
  (log: SmartLog): boolean =>
    hasWarning(log, bit);

/** Paths, types and units are those of DAOS. */
const OF_LOG: readonly Definition[] = [
  ['commands/data_units_read', 'counter', 'data units', 'Data read, in units of 512,000 bytes', (log) => log.dataUnitsRead],
  ['commands/data_units_written', 'counter', 'data units', 'Data written, in units of 512,000 bytes', (log) => log.dataUnitsWritten],
  ['commands/host_read_cmds', 'counter', 'cmds', 'Completed read commands', (log) => log.readCommands],
  ['commands/host_write_cmds', 'counter', 'cmds', 'Completed write commands', (log) => log.writeCommands],
  ['commands/ctrl_busy_time', 'counter', 'minutes', 'Time with I/O commands in progress', (log) => log.busyMinutes],
  ['commands/media_errs', 'counter', 'errs', 'Integrity errors that the SSD could not correct', (log) => log.mediaErrors],
  ['power_cycles', 'counter', 'cycles', 'Times that the SSD was powered on', (log) => log.powerCycles],
  ['power_on_hours', 'counter', 'hours', 'Time with power', (log) => log.powerOnHours],
  ['unsafe_shutdowns', 'counter', 'shutdowns', 'Power losses without a shutdown', (log) => log.unsafeShutdowns],
  ['temp/current', 'gauge', 'kelvins', 'Composite temperature', (log) => log.temperatureKelvins],
  ['temp/warn', 'gauge', '', '1 while the temperature is outside its limits', warning(CriticalWarning.TEMPERATURE)],
  ['temp/warn_time', 'counter', 'minutes', 'Time above the warning temperature', (log) => log.warningTemperatureMinutes],
  ['temp/crit_time', 'counter', 'minutes', 'Time above the critical temperature', (log) => log.criticalTemperatureMinutes],
  ['reliability/percentage_used', 'counter', '%', 'Used share of the rated endurance', (log) => log.usedPercent],
  ['reliability/avail_spare', 'gauge', '%', 'Remaining spare capacity', (log) => log.sparePercent],
  ['reliability/avail_spare_threshold', 'gauge', '%', 'Spare capacity below which the SSD warns', (log) => log.spareThresholdPercent],
  ['reliability/avail_spare_warn', 'gauge', '', '1 while the spare capacity is below its threshold', warning(CriticalWarning.SPARE)],
  ['reliability/reliability_warn', 'gauge', '', '1 if errors have degraded the reliability', warning(CriticalWarning.RELIABILITY)],
  ['read_only_warn', 'gauge', '', '1 if the media have become read-only', warning(CriticalWarning.READ_ONLY)],
  ['volatile_mem_warn', 'gauge', '', '1 if the backup of the volatile memory has failed', warning(CriticalWarning.VOLATILE_MEMORY)],
];

/** `engine_nvme_*`, with the labels `rank` and `device`. */
export function ssdMetrics(latest: ReturnType<SsdMonitor['latest']>): MetricSource[] {
  return latest.map(({ rank, statuses }) => ({ labels: { rank }, metrics: perController(statuses).flatMap(metricsOf) }));
}

function metricsOf(status: SsdStatus): MetricSnapshot[] {
  const { ssd, log, error } = status;
  const prefix = `nvme/${ssd.controller.address}`;
  const flag = (name: string, description: string, isSet: boolean): MetricSnapshot => ({
    path: `${prefix}/${name}`,
    type: 'gauge',
    unit: '',
    description,
    value: Number(isSet),
  });
  const flags = [
    flag('failing', '1 if the SSD has a critical warning, or has reached its rated endurance', signsOf(status).length > 0),
    flag('smart_unreadable', '1 if the last read of the SMART log failed', error !== undefined),
  ];
  if (!log || error !== undefined) return flags;
  return [
    ...flags,
    ...OF_LOG.map(([path, type, unit, description, value]) => ({
      path: `${prefix}/${path}`,
      type,
      unit,
      description,
      value: Number(value(log)),
    })),
  ];
}
