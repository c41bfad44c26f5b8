// Compares `daos_local status` with what the thrasher has done to the disks.

import { errorMessage, fileSystemSpaceSync } from '@daos/gurt';

import type { LocalStatus } from '../../local/local_service.js';
import { Violation } from '../model/violation.js';
import type { Bay } from '../system/disk_host.js';
import type { World } from '../world.js';

const NOTICE_MS_MAX = 90_000;
/** Each `status` is a process. */
export const STATUS_PAUSE_MS = 3000;
/** Aggregation goes on between two looks at a disk. */
const FREE_BYTES_SLACK = 64 * 2 ** 20;

export function statusText({ code, state, disks, failures_tolerated: tolerated, next }: LocalStatus): string {
  return `status exits with ${code}: ${state}, ${disks.map((disk) => `${disk.path} ${disk.state}`).join(', ')}; tolerates ${tolerated}; next: ${next}`;
}

/** On a healthy and idle system. */
export async function checkAllReported({ host }: World): Promise<void> {
  const status = await host.service.status();
  const isRight = ({ path }: Bay): boolean => {
    const [disk, { freeBytes, totalBytes }] = [status.disks.find((one) => one.path === path), fileSystemSpaceSync(path)];
    return disk?.state === 'ok' && disk.total_bytes === totalBytes && Math.abs(Number(disk.free_bytes) - freeBytes) < FREE_BYTES_SLACK;
  };
  const isWhole = status.code === 0 && status.failures_tolerated === 1 && status.next === null;
  if (!isWhole || status.disks.length !== host.bays.length || !host.bays.every(isRight))
    throw new Violation('wrong health', `all ${host.bays.length} disks work, but status is ${JSON.stringify(status)}`);
}

/** A disk that is gone has a remedy, and with up to three disks no other may fail. */
export function checkLossReported(world: World, bay: Bay): Promise<void> {
  return checkReported(
    world,
    bay,
    /missing|failed|down/,
    ({ next, disks, failures_tolerated: tolerated }) => next !== null && (tolerated === 0 || disks.length > 3),
  );
}

export async function checkReported(world: World, { path }: Bay, state: RegExp, holds?: (status: LocalStatus) => boolean): Promise<void> {
  const look = async (): Promise<void> => {
    await world.sleep(STATUS_PAUSE_MS);
    const status = await world.host.service.status();
    const isNamed = status.disks.some((disk) => disk.path === path && state.test(disk.state));
    if (status.code === 0 || !isNamed || holds?.(status) === false) throw new Error(statusText(status));
    world.log(statusText(status));
  };
  await world
    .eventually(NOTICE_MS_MAX, look)
    .catch((error: unknown) => world.report(new Violation('wrong health', `${path} is ${state.source}, but ${errorMessage(error)}`)));
}
