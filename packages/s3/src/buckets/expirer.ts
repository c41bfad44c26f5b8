import { randomUUID } from 'node:crypto';

import { objectIdEquals } from '@daos/common';
import { isDfsError } from '@daos/dfs';
import type { KeyInfo, ListResult } from '@daos/dfs/keyspace';
import { errorMessage, forEachLimit, getLogger } from '@daos/gurt';

import { mayUsePool } from '../access/access.js';
import type { Identity } from '../access/identity.js';
import { S3Error, toS3Error } from '../errors.js';
import { recordOf } from '../object_record.js';
import type { Bucket } from './bucket.js';
import type { Buckets } from './buckets.js';
import { expiryOf, isUploadExpired, type LifecycleRule } from './lifecycle.js';

const log = getLogger('s3');

const PASSES_PER_DAY = 24;
const INTERVAL_MS_MIN = 1000;
const PAGE_KEYS = 256;
const DELETES_IN_FLIGHT = 4;

/**
 * Applies lifecycle rules, as the user who has set them. Every gateway does so without coordination: a removal is conditional on the file
 * being exactly as it was judged, so it does not matter who gets there first.
 */
export class Expirer {
  private readonly due = new Set<string>();
  private readonly timer: NodeJS.Timeout;
  private running: Promise<void> | undefined;
  private isClosed = false;

  constructor(
    private readonly buckets: Buckets,
    readonly dayMs: number,
  ) {
    this.timer = setInterval(() => void this.visitAll(), Math.max(INTERVAL_MS_MIN, dayMs / PASSES_PER_DAY)).unref();
  }

  /** Never rejects. */
  async visitAll(): Promise<void> {
    for (const label of await this.buckets.labels().catch(() => [])) this.visit(label);
  }

  /** Soon, and one bucket at a time. */
  visit(label: string): void {
    this.due.add(label);
    this.running ??= this.run().finally(() => (this.running = undefined));
  }

  async close(): Promise<void> {
    this.isClosed = true;
    clearInterval(this.timer);
    await this.running;
  }

  private async run(): Promise<void> {
    for (const label of this.due) {
      this.due.delete(label);
      if (this.isClosed) return;
      await this.buckets
        .use(label, (bucket) => this.expire(label, bucket), { isPassing: true })
        .catch((error: unknown) => {
          const isServed = !['NoSuchBucket', 'AccessDenied'].includes(toS3Error(error).code);
          if (isServed) log.warn(`applying the lifecycle rules of bucket ${label}: ${errorMessage(error)}`);
        });
    }
  }

  private async expire(label: string, bucket: Bucket): Promise<void> {
    const { keyspace } = bucket;
    const { lifecycle } = await bucket.settings.get();
    if (!lifecycle) return;
    const { value: rules, grantor, document } = lifecycle;
    const isInForce = async (user: Identity): Promise<boolean> =>
      !this.isClosed &&
      (await bucket.settings.get()).lifecycle?.document === document &&
      mayUsePool(await this.buckets.policy.get(), user) &&
      (await bucket.allows(user, 'write'));
    if (!grantor || !keyspace.isWritable || !(await isInForce(grantor))) {
      return log.warn(`the lifecycle rules of bucket ${label} are not applied: a user who may write to it must set them again`);
    }
    const listing = randomUUID();
    let refused = 0;
    const unlessRefused = (error: unknown): undefined => {
      if (isDfsError(error, 'EACCES')) refused++;
      else if (!isDfsError(error, 'ENOENT') && !(error instanceof S3Error)) throw error;
    };
    for (const upload of await keyspace.listUploads(grantor)) {
      if (!isUploadExpired(rules, upload.key, upload.createdMs, Date.now(), this.dayMs) || !(await isInForce(grantor))) continue;
      await keyspace.abortUpload(upload).catch(unlessRefused);
    }
    for (const prefix of prefixesOf(rules)) {
      for (let after: string | undefined = ''; after !== undefined && (await isInForce(grantor));) {
        const page: ListResult | undefined = await keyspace
          .list(grantor, { prefix, delimiter: '', after, limit: PAGE_KEYS, listing })
          .catch(unlessRefused);
        const expired = page?.keys.filter(
          (info) => (expiryOf(rules, info, recordOf(info).tags, this.dayMs)?.timeMs ?? Infinity) <= Date.now(),
        );
        await forEachLimit(expired ?? [], DELETES_IN_FLIGHT, async (judged) => {
          if (await isInForce(grantor)) await keyspace.remove(judged.key, grantor, unchanged(judged)).catch(unlessRefused);
        });
        after = page?.next;
      }
    }
    if (refused > 0) log.warn(`lifecycle rules of bucket ${label}: user ${grantor.user} may not remove ${refused} expired keys`);
  }
}

/** The condition of a removal. */
export function unchanged(judged: KeyInfo): (current: KeyInfo | undefined) => void {
  return (current) => {
    const isSame =
      current && objectIdEquals(current.oid, judged.oid) && current.epoch === judged.epoch && current.ctimeNs === judged.ctimeNs;
    if (!isSame) throw new S3Error('PreconditionFailed', 'The object has changed since it was judged.');
  };
}

/** No key is listed twice. */
function prefixesOf(rules: readonly LifecycleRule[]): string[] {
  const prefixes: string[] = [];
  for (const prefix of rules.flatMap((rule) => (rule.isEnabled && (rule.days ?? rule.dateMs) !== undefined ? [rule.prefix] : [])).sort()) {
    if (!prefixes.slice(-1).some((last) => prefix.startsWith(last))) prefixes.push(prefix);
  }
  return prefixes;
}
