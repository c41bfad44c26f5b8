import { SMD_TARGETS_MAX } from '@daos/bio';
import { ENGINE_TARGETS_MAX } from '@daos/common';

import { faultInsufficient } from './config_faults.js';
import { checkLogMask } from './log_mask.js';
import type { EngineSection, ServerFile } from './schema.js';
import { completeTiers, type Tiers } from './tiers.js';

/** Tags 0 and 1 of an engine come before its targets' ports. */
export const SYSTEM_TAGS = 2;

export interface Affinity {
  /** Of all threads. */
  readonly cpus: readonly number[];
  /** Empty if the targets have no cores of their own. */
  readonly targetCpus: readonly (readonly number[])[];
}

/** One engine as it will be started: inherited values filled in, storage understood. */
export interface EngineConfig extends Tiers {
  readonly index: number;
  readonly targets: number;
  readonly helpers: number;
  readonly firstCore: number | undefined;
  readonly pinnedNumaNode: number | undefined;
  /** What those two mean on this host. */
  readonly affinity?: Affinity | undefined;
  readonly provider: string;
  readonly fabricInterface: string;
  readonly fabricPort: number;
  readonly crtTimeoutSeconds: number | undefined;
  readonly disableSrx: boolean;
  readonly bypassHealthCheck: boolean;
  readonly logFile: string;
  readonly logMask: string;
  readonly modules: string;
  readonly env: readonly string[];
  readonly envPassThrough: readonly string[];
  /** When the device of the data tier is faulty; undefined: the engine decides. */
  readonly autoFaulty: EngineSection['bdev_auto_faulty'];
}

/** Completes and checks one engine section. Throws a fault whose text names the engine and the key. */
export function completeEngine(file: ServerFile, section: EngineSection, index: number): EngineConfig {
  const bad = complaintAbout(index);
  const provider = section.provider ?? file.provider ?? '';
  const fabricInterface = section.fabric_iface ?? file.fabric_iface ?? '';
  const fabricPort = section.fabric_iface_port ?? file.fabric_iface_port;
  if (fabricInterface === '') throw bad('fabric_iface not set');
  if (fabricPort === undefined) throw bad('fabric_iface_port not set');
  if (fabricPort < 0) throw bad('fabric_iface_port cannot be negative');
  if (section.targets < 0) throw bad('target count must not be negative');
  if (section.targets === 0) throw bad('target count must be nonzero');
  if (section.targets > ENGINE_TARGETS_MAX) throw bad(`targets is ${section.targets}, but an engine has at most ${ENGINE_TARGETS_MAX}`);
  if (fabricPort + SYSTEM_TAGS + section.targets > 65_536) {
    throw bad(`fabric_iface_port ${fabricPort} leaves no ports for ${section.targets} targets`);
  }
  if (section.nr_xs_helpers < 0) throw bad('helper stream count must not be negative');
  if ((section.first_core ?? 0) < 0) throw bad('first_core must not be negative');
  checkLogMask(section.log_mask, bad);
  const tiers = tiersOf(file, index);
  const { data } = tiers;
  if (data?.storageClass === 'kdev' && section.targets > data.devices.length * SMD_TARGETS_MAX) {
    throw bad(`a block device serves at most ${SMD_TARGETS_MAX} targets: lower targets, or extend bdev_list`);
  }
  return {
    index,
    targets: section.targets,
    helpers: section.nr_xs_helpers,
    firstCore: section.first_core,
    pinnedNumaNode: section.pinned_numa_node,
    provider,
    fabricInterface,
    fabricPort,
    crtTimeoutSeconds: section.crt_timeout ?? file.crt_timeout,
    disableSrx: section.disable_srx ?? file.disable_srx ?? false,
    bypassHealthCheck: section.bypass_health_chk ?? file.bypass_health_chk ?? false,
    logFile: section.log_file,
    logMask: section.log_mask,
    modules: section.modules,
    autoFaulty: section.bdev_auto_faulty,
    env: [...(file.mirror_services ? ['DAOS_MIRROR_SERVICES=1'] : []), ...section.env_vars],
    envPassThrough: section.env_pass_through,
    ...tiers,
  };
}

/** The storage of one engine, without the checks of its other settings. */
export function tiersOf(file: ServerFile, index: number): Tiers {
  return completeTiers(file, index, complaintAbout(index));
}

/** After a reboot, an engine's block device may be at the path of another of `all`. */
export function withOtherDevices(engine: EngineConfig, all: readonly EngineConfig[]): EngineConfig {
  if (engine.data?.storageClass !== 'kdev') return engine;
  const otherDevices = all.flatMap(({ index, data }) => (index !== engine.index && data?.storageClass === 'kdev' ? data.devices : []));
  return { ...engine, data: { ...engine.data, otherDevices } };
}

function complaintAbout(index: number): (text: string) => Error {
  return (text) => faultInsufficient(`I/O Engine ${index}: ${text}`);
}
