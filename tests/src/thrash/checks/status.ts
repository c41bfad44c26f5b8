// Compares `daos_local status` with what the thrasher has done to the disks.

import { errorMessage, fileSystemSpaceSync } from '@daos/gurt';

import type { LocalStatus } from '../../local/local_service.js';
import { Violation } from '../model/violation.js';
import type { Bay } from '../system/disk_host.js';
import type { World } from '../world.js';

const NOTICE_MS_MAX = 90_000;
const REBUILD_MS_MAX = 300_000;
/** Each `status` is a process. */
export const STATUS_PAUSE_MS = 3000;
/** Aggregation goes on between two looks at a disk. */
const FREE_BYTES_SLACK = 64 * 2 ** 20;

export function statusText({ code, state, disks, failures_tolerated: tolerated, next }: LocalStatus): string {
  return `status exits with ${code}: ${state}, ${disks.map((disk) => `${disk.path} ${disk.state}`).join(', ')}; tolerates ${tolerated}; next: ${next}`;
}

/** The second pool has a container without redundancy. */
export function toleratedBy({ configuration }: World): number {
  return configuration.hasSecondPool ? 0 : 1;
}

/** On a healthy and idle system. */
export async function checkAllReported(world: World): Promise<void> {
  const { host } = world;
  const status = await host.service.status();
  const isRight = ({ path }: Bay): boolean => {
    const [disk, { freeBytes, totalBytes }] = [status.disks.find((one) => one.path === path), fileSystemSpaceSync(path)];
    return disk?.state === 'ok' && disk.total_bytes === totalBytes && Math.abs(Number(disk.free_bytes) - freeBytes) < FREE_BYTES_SLACK;
  };
  const isWhole = status.code === 0 && status.failures_tolerated === toleratedBy(world) && status.next === null;
  if (!isWhole || status.disks.length !== host.bays.length || !host.bays.every(isRight))
    throw new Violation('wrong health', `all ${host.bays.length} disks work, but status is ${JSON.stringify(status)}`);
}

/** A disk that is gone has a remedy, and the other of two may not fail. */
export function checkLossReported(world: World, bay: Bay): Promise<void> {
  return checkReported(
    world,
    bay,
    /missing|failed|down/,
    ({ next, disks, failures_tolerated: tolerated }) => next !== null && (tolerated === 0 || disks.length > 2),
  );
}

/** Without a command, the other disks get the data and the votes of one that is gone. */
export async function checkToleratedAgain(world: World, { path }: Bay): Promise<void> {
  const look = async (): Promise<void> => {
    await world.sleep(STATUS_PAUSE_MS);
    await world.host.restartDead();
    const status = await world.host.service.status();
    if (status.failures_tolerated === 0) throw new Error(statusText(status));
  };
  await world.eventually(REBUILD_MS_MAX, look).catch((error: unknown) => {
    throw new Violation('no recovery', `the redundancy is not restored without ${path}: ${errorMessage(error)}`);
  });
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
