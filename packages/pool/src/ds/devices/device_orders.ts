import type { DeviceReport, LedState } from '@daos/bio';
import type { DeviceSpace } from '@daos/bio/internal';
import type { Uuid } from '@daos/common';
import type { Xstream } from '@daos/engine';

import type { PoolOnDevices } from '../shard/storage.js';

/** Names of operations of the system xstream: what administrators ask of an engine's devices. */
export const DeviceOrder = {
  LIST: 'bio.deviceList',
  SET_FAULTY: 'bio.deviceSetFaulty',
  POOLS: 'bio.devicePools',
  LED: 'bio.deviceLed',
} as const;

/** A device, and its path. */
export interface DeviceListing extends DeviceReport, DeviceSpace {
  readonly folder: string;
  readonly led: LedState;
  /** Why it is faulty, or why its space is unknown. */
  readonly problem?: string;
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

/** Size of a block device, or of the file system of a directory, in bytes; 0 for an unplugged device. */
export function dsDeviceSpace({ totalBytes, freeBytes }: DeviceListing): { readonly totalBytes: bigint; readonly availableBytes: bigint } {
  return { totalBytes: BigInt(totalBytes), availableBytes: BigInt(freeBytes) };
}

/** Pools that keep data files on this engine's devices, with the targets that do. */
export function dsDevicePools(xs: Xstream): Promise<PoolOnDevices[]> {
  return xs.onSystem(DeviceOrder.POOLS, undefined);
}
