import { existsSync } from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { dirname } from 'node:path';

import { TAG_SYSTEM } from '@daos/cart';
import type { PoolTarget, Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { syncFolder } from '@daos/gurt';

import { POOL_TGT_ONLY_COPY } from '../../lease_rpc.js';
import { checkServer } from '../serve.js';
import type { PoolStorage } from '../shard/storage.js';
import type { PoolSystem } from '../system.js';

const TIMEOUT_MS = 30_000;

/**
 * An empty file beside the index of a faulty target's shard that has values which no other target has.
 * 1. A target that misses such a value has the mark set before its rebuild ends, and so before the faulty target is excluded.
 * 2. While it exists, the device is not replaced by another one, and a reintegration keeps the shard's replicas.
 * 3. It is cleared when the target serves again. An administrator deletes it to give the values up.
 */
export class OnlyCopyMark {
  readonly path: string;

  constructor(storage: PoolStorage, pool: Uuid, target: number) {
    this.path = `${storage.shard(pool, target).dir}.only-copy`;
  }

  get exists(): boolean {
    return existsSync(this.path);
  }

  async set(): Promise<void> {
    await (await open(this.path, 'w')).close();
    await syncFolder(dirname(this.path));
  }

  async clear(): Promise<void> {
    if (!this.exists) return;
    await rm(this.path, { force: true });
    await syncFolder(dirname(this.path));
  }
}

/** The marks that exist. */
export function onlyCopyMarks(storage: PoolStorage, pools: readonly Uuid[], targets: readonly number[]): OnlyCopyMark[] {
  return pools.flatMap((pool) => targets.map((target) => new OnlyCopyMark(storage, pool, target))).filter((mark) => mark.exists);
}

export async function reportOnlyCopy(xs: TargetXstream, pool: Uuid, { rank, index: target }: PoolTarget): Promise<void> {
  await xs.cart.call({ rank, tag: TAG_SYSTEM }, POOL_TGT_ONLY_COPY, { pool, target }, { timeoutMs: TIMEOUT_MS });
}

export function serveOnlyCopies(system: PoolSystem): void {
  system.caller.handle(POOL_TGT_ONLY_COPY, async (request) => {
    checkServer(POOL_TGT_ONLY_COPY.name, request);
    const { pool, target } = request.input;
    system.lookup(pool);
    await new OnlyCopyMark(system.storage, pool, target).set();
    return { output: {} };
  });
}
