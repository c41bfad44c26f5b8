import { isIP } from 'node:net';
import { setTimeout } from 'node:timers/promises';

import type { Pool } from '@daos/client';
import { DaosError, isDaosError, isLabel } from '@daos/common';
import { isIncompleteLabel } from '@daos/common/internal';
import { isDfsError } from '@daos/dfs';
import type { CacheBudget } from '@daos/dfs/keyspace';
import { errorMessage, getLogger } from '@daos/gurt';

import type { Grants } from '../access/grants.js';
import { KEYS_CONTAINER } from '../access/keys.js';
import { POLICY_PROPS, Policy } from '../access/policy.js';
import { S3Error } from '../errors.js';
import { Expiring } from '../expiring.js';
import { Bucket } from './bucket.js';

const log = getLogger('s3');

/** An open handle keeps `daos container destroy` and the checker from running. */
const IDLE_MS = 10_000;
const IDLE_CHECK_MS = 2000;
const SWEEP_INTERVAL_MS = 5 * 60_000;
/** A container that is being created has no file system for a moment. */
const MOUNT_WAITS_MS = [20, 100, 400, 1000];

interface Slot {
  readonly label: string;
  readonly bucket: Promise<Bucket>;
  users: number;
  /** -Infinity: it was only opened in passing. */
  usedMs: number;
}

export interface UseOptions {
  /** Asked when the container turns out to have been replaced: whether `work` can run again. */
  readonly canRepeat?: () => boolean;
  /** Does not keep the container open. */
  readonly isPassing?: boolean;
}

/** The buckets of a pool. Each is open while it is in use, or holds files of a client that may have died. */
export class Buckets {
  readonly policy = new Expiring(async () => new Policy('pool', await this.pool.getProps(POLICY_PROPS)));
  private readonly slots = new Map<string, Slot>();
  private readonly timers = [
    setInterval(() => this.retireIdle(), IDLE_CHECK_MS).unref(),
    setInterval(() => void this.sweep(), SWEEP_INTERVAL_MS).unref(),
  ];
  private isClosed = false;

  constructor(
    readonly pool: Pool,
    private readonly grants: Grants,
    private readonly cache?: CacheBudget,
  ) {}

  /** Of the containers that may be buckets, in order. */
  async labels(): Promise<string[]> {
    return (await this.pool.contList()).flatMap(({ label }) => (label !== undefined && isBucketLabel(label) ? [label] : [])).sort();
  }

  /** NoSuchBucket unless a POSIX container has the label. */
  async use<T>(label: string, work: (bucket: Bucket) => Promise<T>, options: UseOptions = {}): Promise<T> {
    const slot = this.slots.get(label) ?? this.open(label);
    slot.users++;
    try {
      const bucket = await slot.bucket;
      try {
        if (!(await bucket.isCurrent(label))) throw new DaosError('NO_HDL', `the label or the ACL of container ${label} has changed`);
        return await work(bucket);
      } catch (error) {
        if (!isDaosError(error, 'NO_HDL', 'NONEXIST', 'CONT_NONEXIST', 'CONT_DESTROYING')) throw error;
        this.evict(slot);
        // Opening it again reports a bucket that is gone as such.
        const canRepeat = options.canRepeat?.() === true;
        if (!canRepeat && !(await this.labels()).includes(label)) throw noSuchBucket(label);
        if (!canRepeat) throw error;
        return await this.use(label, work);
      }
    } finally {
      if (!options.isPassing) slot.usedMs = performance.now();
      if (slot.users === 1 && options.isPassing && slot.usedMs === -Infinity) await this.retire(slot);
      this.release(slot);
    }
  }

  /** For the user of a bucket that has destroyed its container. */
  forget(label: string): void {
    const slot = this.slots.get(label);
    if (slot?.users) this.evict(slot);
  }

  /** Visits every bucket, to free what dead gateways have left. Never rejects. */
  async sweep(): Promise<void> {
    for (const label of await this.labels().catch(() => [])) {
      if (this.isClosed) return;
      await this.use(label, ({ keyspace }) => keyspace.sweep(), { isPassing: true }).catch((error: unknown) => {
        log.debug(`sweeping bucket ${label}: ${errorMessage(error)}`);
      });
    }
  }

  async close(): Promise<void> {
    this.isClosed = true;
    for (const timer of this.timers) clearInterval(timer);
    const slots = [...this.slots.values()];
    this.slots.clear();
    await Promise.all(slots.filter(({ users }) => users === 0).map(closeSlot));
  }

  private open(label: string): Slot {
    const slot: Slot = { label, bucket: openBucket(this.pool, label, this.grants, this.cache), users: 0, usedMs: -Infinity };
    this.slots.set(label, slot);
    slot.bucket.catch(() => this.evict(slot));
    return slot;
  }

  /** The caller is a user of the slot, and its last user closes it. */
  private evict(slot: Slot): void {
    if (this.slots.get(slot.label) === slot) this.slots.delete(slot.label);
  }

  private release(slot: Slot): void {
    if (--slot.users === 0 && this.slots.get(slot.label) !== slot) void closeSlot(slot);
  }

  private retireIdle(): void {
    for (const slot of this.slots.values()) {
      if (slot.users > 0 || performance.now() - slot.usedMs < IDLE_MS) continue;
      slot.users++;
      void this.retire(slot).then(() => this.release(slot));
    }
  }

  private async retire(slot: Slot): Promise<void> {
    const hasUnnamedFiles = await slot.bucket.then(({ keyspace }) => keyspace.sweep()).catch(() => false);
    if (hasUnnamedFiles) slot.usedMs = performance.now();
    else if (slot.users === 1 && performance.now() - slot.usedMs >= IDLE_MS) this.evict(slot);
  }
}

/** S3's rules, for a new bucket. */
export function checkBucketName(name: string): void {
  if (isIncompleteLabel(name)) throw new S3Error('InvalidBucketName', 'The name is reserved for a container that is being copied.');
  if (/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(name) && !/\.[.-]|-\./.test(name) && !isIP(name) && isLabel(name)) return;
  const rule = 'A bucket name has 3 to 63 lowercase letters, digits, dots and hyphens, and is neither an IP address nor a UUID.';
  throw new S3Error('InvalidBucketName', rule);
}

export function isBucketLabel(label: string): boolean {
  return isLabel(label) && /^[A-Za-z0-9][\w.-]*$/.test(label) && label !== KEYS_CONTAINER && !isIncompleteLabel(label);
}

function noSuchBucket(label: string): S3Error {
  return new S3Error('NoSuchBucket', `The pool has no POSIX container with the label "${label}".`);
}

async function openBucket(pool: Pool, label: string, grants: Grants, cache: CacheBudget | undefined): Promise<Bucket> {
  if (!isBucketLabel(label)) throw noSuchBucket(label);
  for (let tries = 0; ; tries++) {
    try {
      return await Bucket.open(pool, label, grants, cache);
    } catch (error) {
      if (isDaosError(error, 'NONEXIST', 'CONT_DESTROYING') || isDfsError(error, 'EINVAL')) throw noSuchBucket(label);
      const waitMs = MOUNT_WAITS_MS[tries];
      if (!isDfsError(error, 'EIO', 'ENOENT')) throw error;
      if (waitMs === undefined) throw new S3Error('InternalError', `Container ${label} cannot be mounted: ${error.detail}.`);
      await setTimeout(waitMs);
    }
  }
}

async function closeSlot({ label, bucket }: Slot): Promise<void> {
  await bucket.then((open) => open.close()).catch((error: unknown) => log.debug(`closing bucket ${label}: ${errorMessage(error)}`));
}
