import { existsSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';

import { TAG_SYSTEM } from '@daos/cart';
import type { Epoch, PoolTarget, Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { replaceFile, syncFolder } from '@daos/gurt';

import { POOL_TGT_ONLY_COPY } from '../../lease_rpc.js';
import { checkServer } from '../serve.js';
import type { PoolStorage } from '../shard/storage.js';
import type { PoolSystem } from '../system.js';

const TIMEOUT_MS = 30_000;

/**
 * A file beside the index of a faulty target's shard that has values which no other target has.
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

  /** The file's content, in decimal: the shard has every write up to this epoch. */
  get completeUntil(): Epoch | undefined {
    const text = this.exists ? readFileSync(this.path, 'utf8') : '';
    return /^\d+$/.test(text) ? BigInt(text) : undefined;
  }

  /** The target is still in service, so no write has succeeded without it. */
  async set(now: Epoch): Promise<void> {
    if (this.exists) await syncFolder(dirname(this.path));
    else await replaceFile(this.path, String(now));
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
    await system.alone(pool, () => new OnlyCopyMark(system.storage, pool, target).set(system.xs.hlc.get()));
    return { output: {} };
  });
}
