import { BioHealthResp, NvmeController } from '@daos/proto/ctl/smd';

import type { Ssd } from '../harness/ssd.js';
import { CriticalWarning, failureSigns, hasWarning, type SmartLog } from './smart_log.js';

const UINT64_MAX = 2n ** 64n - 1n;

/** What is known of an SSD's health. */
export interface SsdStatus {
  readonly ssd: Ssd;
  /** The last one that could be read: an SSD that stops responding keeps its warnings. */
  readonly log?: SmartLog | undefined;
  /** Why the last read failed. */
  readonly error?: string | undefined;
}

export function signsOf({ log }: SsdStatus): string[] {
  return log ? failureSigns(log) : [];
}

/** One for each controller, which may hold several devices of an engine. */
export function perController(statuses: readonly SsdStatus[]): SsdStatus[] {
  return [...new Map(statuses.map((status) => [status.ssd.controller.name, status])).values()];
}

export function controllerToWire({ address, model, serial, firmware, numaNode, namespaces }: Ssd['controller']): NvmeController {
  return NvmeController.fromPartial({
    model,
    serial,
    pciAddr: address,
    fwRev: firmware,
    socketId: numaNode,
    namespaces: namespaces.map(({ id, sizeBytes }) => ({ id, size: sizeBytes, ctrlrPciAddr: address })),
  });
}

/** The controller with its health. `counts`: the errors that the engine has counted. */
export function statusToWire(status: SsdStatus, counts?: BioHealthResp): NvmeController {
  const { ssd, log, error } = status;
  const signs = signsOf(status);
  const problems = [
    ...(signs.length > 0 ? [`the SSD reports ${signs.join(' and ')}`] : []),
    ...(error === undefined ? [] : [`the SMART log cannot be read: ${error}`]),
  ];
  return {
    ...controllerToWire(ssd.controller),
    healthStats: log && error === undefined ? BioHealthResp.fromPartial({ ...counts, ...logToWire(log) }) : counts,
    problem: problems.join('; ') || undefined,
  };
}

function logToWire(log: SmartLog): Partial<BioHealthResp> {
  const saturated = (count: bigint): bigint => (count < UINT64_MAX ? count : UINT64_MAX);
  return {
    temperature: log.temperatureKelvins,
    warnTempTime: log.warningTemperatureMinutes,
    critTempTime: log.criticalTemperatureMinutes,
    percentageUsed: log.usedPercent,
    availSpare: log.sparePercent,
    availSpareThreshold: log.spareThresholdPercent,
    ctrlBusyTime: saturated(log.busyMinutes),
    powerCycles: saturated(log.powerCycles),
    powerOnHours: saturated(log.powerOnHours),
    unsafeShutdowns: saturated(log.unsafeShutdowns),
    mediaErrs: saturated(log.mediaErrors),
    errLogEntries: saturated(log.errorLogEntries),
    tempWarn: hasWarning(log, CriticalWarning.TEMPERATURE),
    availSpareWarn: hasWarning(log, CriticalWarning.SPARE),
    devReliabilityWarn: hasWarning(log, CriticalWarning.RELIABILITY),
    readOnlyWarn: hasWarning(log, CriticalWarning.READ_ONLY),
    volatileMemWarn: hasWarning(log, CriticalWarning.VOLATILE_MEMORY),
  };
}
