import { SSD_WARNING } from '@daos/control';
import { NvmeDevState, type SmdDevice } from '@daos/proto/ctl/smd';

import { CriticalWarning, hasWarning } from './smart_log.js';
import { signsOf, type SsdStatus } from './status.js';

/** Bounds the reason of a rank, which the system database stores. */
const WARNINGS_MAX = 4;

/** The engine that uses an SSD. */
export interface SsdOwner {
  readonly rank: number;
  /** Of its server, for `--host`. */
  readonly host: string;
  /** Undefined: the engine did not respond. */
  readonly devices: readonly SmdDevice[] | undefined;
}

/** Names the failing SSDs of an engine, each with the reason and the commands that replace it without losing data. */
export function ssdWarnings(failing: readonly SsdStatus[], owner: SsdOwner): string {
  const metadata = failing.find(({ ssd }) => ssd.path === undefined);
  // The replacement of the rank also moves the data of its other devices.
  const named = metadata ? [metadata] : failing.slice(0, WARNINGS_MAX);
  return named.map((status) => warningOf(status, owner)).join('; ');
}

function warningOf(status: SsdStatus, owner: SsdOwner): string {
  const { controller, path } = status.ssd;
  const signs = signsOf(status);
  const isOnlyHot = signs.length === 1 && status.log !== undefined && hasWarning(status.log, CriticalWarning.TEMPERATURE);
  const subject = `${SSD_WARNING}${controller.address} (serial ${controller.serial}) of rank ${owner.rank}`;
  const remedy = path === undefined ? metadataRemedy(owner) : dataRemedy(path, owner);
  return `${subject} reports ${signs.join(' and ')}; ${isOnlyHot ? 'check its cooling, and if the warning stays, ' : ''}${remedy}`;
}

function metadataRemedy({ rank }: SsdOwner): string {
  return `replace the rank, whose metadata it holds, with a newly formatted one: dmg system replace --rank=${rank} --with=NEW --wait`;
}

function dataRemedy(path: string, { rank, host, devices }: SsdOwner): string {
  const listed = devices?.filter(({ ctrlr }) => ctrlr?.pciAddr === path);
  const device = listed?.find(({ tgtIds }) => tgtIds.length > 0);
  if (listed && !device) return 'exchange it: it holds no data';
  const [uuid, targets] = device ? [device.uuid, device.tgtIds.join()] : ['UUID', 'TARGETS'];
  const exchange = `exchange it, and run: dmg storage replace nvme --host ${host} --old-uuid ${uuid} --new-uuid NEW`;
  if (device?.ctrlr?.devState === NvmeDevState.EVICTED) return exchange;
  return (
    `drain it in each pool: dmg pool drain --ranks=${rank} --target-idx=${targets} POOL; ` +
    `after the rebuilds, run: dmg storage set nvme-faulty --host ${host} --uuid ${uuid}; then ${exchange}`
  );
}
