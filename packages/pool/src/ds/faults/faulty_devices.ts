import { TAG_SYSTEM } from '@daos/cart';
import { isDaosError, type PoolTarget, type Uuid } from '@daos/common';

import { POOL_TGT_FAULTY_DEVICES } from '../../lease_rpc.js';
import { onlyCopyMarks } from '../devices/only_copy.js';
import { checkServer } from '../serve.js';
import type { PoolSystem } from '../system.js';

export interface FaultyDevice {
  readonly rank: number;
  readonly uuid: Uuid;
  /** By index on the rank. */
  readonly targets: readonly number[];
  readonly reason: string;
}

const TIMEOUT_MS = 15_000;
const SKIP_AFTER_MS = 3000;

export function serveFaultyDevices(system: PoolSystem): void {
  const {
    caller,
    storage: { devices },
  } = system;
  caller.handle(POOL_TGT_FAULTY_DEVICES, (request) => {
    checkServer(POOL_TGT_FAULTY_DEVICES.name, request);
    const faulty = devices.assigned.flatMap((uuid) => {
      const reason = devices.faultOf(uuid);
      if (reason === undefined) return [];
      const targets = devices.targetsOf(uuid);
      const isOnlyCopy = onlyCopyMarks(system.storage, system.poolIds(), targets).length > 0;
      return { uuid, targets, reason: isOnlyCopy ? `${reason}; it has the only copy of some writes, so return it to service` : reason };
    });
    return { output: { devices: faulty } };
  });
}

/** Asks some ranks. With `skipsSilent`, one that fails to reply names none. */
export async function faultyDevicesOf(
  { caller }: PoolSystem,
  ranks: readonly number[],
  { skipsSilent = false }: { readonly skipsSilent?: boolean } = {},
): Promise<FaultyDevice[]> {
  const ask = async (rank: number): Promise<FaultyDevice[]> => {
    try {
      const { output } = await caller.call(
        { rank, tag: TAG_SYSTEM },
        POOL_TGT_FAULTY_DEVICES,
        {},
        { timeoutMs: skipsSilent ? SKIP_AFTER_MS : TIMEOUT_MS },
      );
      return output.devices.map((device) => ({ ...device, rank }));
    } catch (error) {
      if (skipsSilent && isDaosError(error)) return [];
      throw error;
    }
  };
  return (await Promise.all(ranks.map(ask))).flat();
}

export function deviceUnder(devices: readonly FaultyDevice[], { rank, index }: PoolTarget): FaultyDevice | undefined {
  return devices.find((device) => device.rank === rank && device.targets.includes(index));
}
