import { existsSync, statfsSync } from 'node:fs';

import type { DeviceReport, LedState } from '@daos/bio';
import type { Uuid } from '@daos/common';
import type { Xstream } from '@daos/engine';

import { PoolStorage } from '../shard/storage.js';

/** Names of operations of the system xstream: what administrators ask of an engine's devices. */
export const DeviceOrder = {
  LIST: 'bio.deviceList',
  SET_FAULTY: 'bio.deviceSetFaulty',
  LED: 'bio.deviceLed',
} as const;

/** A device, and the folder that it is. */
export interface DeviceListing extends DeviceReport {
  readonly folder: string;
  readonly led: LedState;
}

/** `identifyMinutes`: blinks for so long, 0 for ever. `reset`: ends that. Neither: only tells the state. */
export interface LedOrder {
  readonly device: Uuid;
  readonly identifyMinutes?: number;
  readonly reset?: boolean;
}

/** All devices of this engine. */
export function dsDeviceList(xs: Xstream): Promise<DeviceListing[]> {
  return xs.onSystem<undefined, DeviceListing[]>(DeviceOrder.LIST, undefined);
}

/** Takes a device out of service until it is replaced. DER_NONEXIST for one that is not in use. */
export function dsDeviceSetFaulty(xs: Xstream, device: Uuid): Promise<void> {
  return xs.onSystem(DeviceOrder.SET_FAULTY, device);
}

/** Switches a device's light, where it has one. DER_NONEXIST for an unknown device. */
export function dsDeviceLed(xs: Xstream, order: LedOrder): Promise<LedState> {
  return xs.onSystem(DeviceOrder.LED, order);
}

/** Size of the file system that a device's folder is on, in bytes; 0 for an unplugged device. */
export function dsDeviceSpace({ folder }: DeviceListing): { readonly totalBytes: bigint; readonly availableBytes: bigint } {
  if (folder === '') return { totalBytes: 0n, availableBytes: 0n };
  const { blocks, bavail, bsize } = statfsSync(folder, { bigint: true });
  return { totalBytes: blocks * bsize, availableBytes: bavail * bsize };
}

/** Pools that keep data files on this engine's devices, with the targets that do. */
export async function dsDevicePools(xs: Xstream): Promise<{ readonly pool: Uuid; readonly targets: readonly number[] }[]> {
  const storage = new PoolStorage(xs.engine);
  const targets = Array.from({ length: xs.engine.targetCount }, (_, target) => target);
  const pools = await storage.list();
  return pools
    .map((pool) => {
      const holds = (target: number): boolean => existsSync(storage.shard(pool, target).dataPath ?? '');
      return { pool, targets: targets.filter(holds) };
    })
    .filter((found) => found.targets.length > 0);
}
