import {
  faultDuplicateFabric,
  faultDuplicateLogFile,
  faultDuplicateMount,
  faultDuplicateScmDevice,
  faultHelperCounts,
  faultInsufficient,
  faultOverlappingDevices,
  faultScmClassDiffers,
  faultTargetCounts,
} from './config_faults.js';
import { SYSTEM_TAGS, type EngineConfig } from './engine_config.js';
import { blockDevicesOf, volumeDeviceOf } from './tiers.js';

/** Rules that hold between the engines of one server; the first violation is thrown, with the engines' indices. */
export function checkEnginesTogether(engines: readonly EngineConfig[]): void {
  const [first] = engines;
  if (!first) return;
  for (const [index, engine] of engines.entries()) {
    for (const seen of engines.slice(0, index)) checkPair(engine, seen);
    if (engines.some(({ data }) => data?.devices.includes(engine.scm.mount))) {
      throw faultInsufficient(`${engine.scm.mount} is both scm_mount and in bdev_list: each tier needs a directory of its own`);
    }
    const device = volumeDeviceOf(engine.scm);
    if (device !== undefined && engines.some(({ data }) => blockDevicesOf(data).includes(device))) {
      throw faultInsufficient(`${device} holds the metadata tier of engine ${index}, and is in the bdev_list of a data tier too`);
    }
    if (engine.scm.storageClass !== first.scm.storageClass) throw faultScmClassDiffers(index);
    if (engine.targets !== first.targets) throw faultTargetCounts(index, engine.targets, first.targets);
    if (engine.helpers !== first.helpers) throw faultHelperCounts(index, engine.helpers, first.helpers);
  }
}

function checkPair(engine: EngineConfig, seen: EngineConfig): void {
  if (engine.provider === seen.provider && engine.fabricInterface === seen.fabricInterface && portsOverlap(engine, seen)) {
    throw faultDuplicateFabric(engine.index, seen.index);
  }
  if (engine.logFile !== '' && engine.logFile === seen.logFile) {
    throw faultDuplicateLogFile(engine.index, seen.index);
  }
  if (engine.scm.mount === seen.scm.mount) throw faultDuplicateMount(engine.index, seen.index);
  const device = volumeDeviceOf(engine.scm);
  if (device !== undefined && device === volumeDeviceOf(seen.scm) && engine.scm.volume?.mount !== seen.scm.volume?.mount) {
    throw faultDuplicateScmDevice(engine.index, seen.index);
  }
  const seenDevices = new Set(seen.data?.addresses ?? seen.data?.devices);
  if ((engine.data?.addresses ?? engine.data?.devices)?.some((entry) => seenDevices.has(entry))) {
    throw faultOverlappingDevices(engine.index, seen.index);
  }
}

/** Every tag of an engine listens on a port of its own, counted up from `fabric_iface_port`. */
function portsOverlap(a: EngineConfig, b: EngineConfig): boolean {
  if (a.fabricPort === 0 || b.fabricPort === 0) return false;
  return a.fabricPort < b.fabricPort + SYSTEM_TAGS + b.targets && b.fabricPort < a.fabricPort + SYSTEM_TAGS + a.targets;
}
