import { incompleteLabel } from '@daos/archive/internal';
import type { Pool } from '@daos/client';
import { isDaosError, type Uuid } from '@daos/common';
import { Semaphore, errorMessage, getLogger } from '@daos/gurt';
import { z } from 'zod';

import { volumeUuid, type VolumeId } from '../../ids.js';
import { unlessMissing } from '../../status.js';
import type { System } from '../system.js';
import type { CopySpace } from './copy_space.js';
import { copyVolume, destroyCloneSnapshot, type CopyRequest } from './copy_volume.js';

/** Each has up to 64 MiB in flight, and two keep the controller's thread busy. */
const RUNNING_MAX = 2;
/** A pool attribute with the UUID of a copy exists while that may have left something. The name carries the version of the format. */
const INTENT_PREFIX = 'csi:copy.v1.';
/** An incomplete container that is open may belong to the controller of another cluster, but not for this long. */
const ABANDONED_MS = 7 * 24 * 3_600_000;
const log = getLogger('misc');

const intentSchema = z.object({
  source: z.object({ pool: z.string(), container: z.string(), snapshot: z.string().exactOptional() }),
  beganMs: z.number(),
});

/** Runs the copies of volumes in the order of their requests, and removes what a crash has left of earlier ones. */
export class Copies {
  private readonly slots = new Semaphore(RUNNING_MAX);
  private readonly spaces = new Set<CopySpace>();
  private readonly running = new Set<Uuid>();
  private readonly sweeping = new Map<Uuid, Promise<void>>();

  constructor(private readonly system: System) {}

  run(pool: Pool, request: CopyRequest): Promise<void> {
    const [uuid, { source }] = [volumeUuid(request.record.name), request];
    return this.slots.run(async () => {
      this.running.add(uuid);
      try {
        await this.sweeping.get(uuid);
        await pool.setAttrs({ [INTENT_PREFIX + uuid]: JSON.stringify({ source, beganMs: Date.now() }) });
        await copyVolume(this.system, pool, request, this.spaces);
      } finally {
        await this.cleanUp(pool, uuid, source);
        this.running.delete(uuid);
      }
    });
  }

  /** Never rejects: the intent then stays for the next sweep. */
  async cleanUp(pool: Pool, uuid: Uuid, source: VolumeId, force = true): Promise<void> {
    try {
      await unlessMissing(pool.contDestroy(incompleteLabel(uuid), { force }));
      if (!('snapshot' in source)) await destroyCloneSnapshot(this.system, source, uuid);
      await unlessMissing(pool.delAttrs([INTENT_PREFIX + uuid]));
    } catch (error) {
      log.warn(`cannot clean up after the copy ${uuid} yet: ${errorMessage(error)}`);
    }
  }

  /** Cleans up after the copies that are not running here, in all pools that the controller may write to. */
  async sweep(): Promise<void> {
    for (const name of await this.system.pools()) {
      await this.sweepPool(name).catch((error: unknown) => {
        if (!isDaosError(error, 'NO_PERM', 'NONEXIST'))
          log.warn(`cannot look for interrupted copies in pool ${name}: ${errorMessage(error)}`);
      });
    }
  }

  private async sweepPool(name: string): Promise<void> {
    await using pool = await this.system.connect(name);
    for (const attribute of (await pool.listAttrs()).filter((text) => text.startsWith(INTENT_PREFIX))) {
      const uuid = attribute.slice(INTENT_PREFIX.length);
      const [bytes] = (await unlessMissing(pool.getAttrs([attribute]))) ?? [];
      if (!bytes || this.running.has(uuid)) continue;
      const { source, beganMs } = intentSchema.parse(JSON.parse(Buffer.from(bytes).toString()));
      const cleaning = this.cleanUp(pool, uuid, source, Date.now() - beganMs > ABANDONED_MS);
      this.sweeping.set(uuid, cleaning);
      await cleaning;
      this.sweeping.delete(uuid);
    }
  }
}
