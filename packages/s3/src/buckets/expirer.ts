import { isDaosError, objectIdEquals } from '@daos/common';
import { isDfsError } from '@daos/dfs';
import { canRemove, type KeyInfo, type User } from '@daos/dfs/keyspace';
import { errorMessage, getLogger } from '@daos/gurt';

import { forEachByKey } from '../by_key.js';
import { S3Error, toS3Error } from '../errors.js';
import { asciiJson } from '../observer.js';
import { Backlog } from './backlog.js';
import type { Bucket } from './bucket.js';
import type { Buckets } from './buckets.js';
import { enforcerOf, expiringKeys, type Enforcer, type ExpiringKey } from './expiring_keys.js';
import { isUploadExpired } from './lifecycle.js';

const log = getLogger('s3');

const PASSES_PER_DAY = 24;
const INTERVAL_MS_MIN = 1000;
const DELETES_IN_FLIGHT = 4;

/** What the log says of a removal. */
export interface ExpiryEvent {
  readonly operation: 'ExpireObject' | 'ExpireVersion' | 'ExpireUpload';
  readonly bucket: string;
  readonly key: string;
  readonly versionId?: string | undefined;
  readonly rule?: string;
  readonly size?: number;
  /** In a second event, if the removal has failed after all. */
  readonly error?: string;
}

/**
 * Applies lifecycle rules. Every gateway does so without coordination: a removal is conditional on the file
 * being exactly as it was judged, so it does not matter who gets there first.
 */
export class Expirer {
  /** By bucket, of its last pass, unless that has left nothing. */
  readonly backlogs = new Map<string, Backlog>();
  private readonly due = new Set<string>();
  private readonly timer: NodeJS.Timeout;
  private running: Promise<void> | undefined;
  private isClosed = false;

  constructor(
    private readonly buckets: Buckets,
    readonly dayMs: number,
    /** Awaited before each removal, so that none goes unrecorded. */
    private readonly record: (event: ExpiryEvent) => Promise<void>,
  ) {
    this.timer = setInterval(() => void this.visitAll(), Math.max(INTERVAL_MS_MIN, dayMs / PASSES_PER_DAY)).unref();
  }

  /** Never rejects. */
  async visitAll(): Promise<void> {
    const labels = await this.buckets.labels().catch(() => []);
    for (const label of new Set([...labels, ...this.backlogs.keys()])) this.visit(label);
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
      const backlog = new Backlog();
      await this.buckets
        .use(label, (bucket) => this.expire(label, bucket, backlog), { isPassing: true })
        .catch((error: unknown) => {
          // It is busy while a copy or a rollback writes it.
          const isServed = !isDaosError(error, 'BUSY') && !['NoSuchBucket', 'AccessDenied'].includes(toS3Error(error).code);
          if (isServed) backlog.add('error', `cannot be applied: ${errorMessage(error)}`);
        });
      this.report(label, backlog);
    }
  }

  /** The log gets only changes. */
  private report(label: string, backlog: Backlog): void {
    if (backlog.kinds !== this.backlogs.get(label)?.kinds) for (const line of backlog.lines(label)) log.error(line);
    if (backlog.isEmpty) this.backlogs.delete(label);
    else this.backlogs.set(label, backlog);
  }

  private async expire(label: string, bucket: Bucket, backlog: Backlog): Promise<void> {
    const { keyspace } = bucket;
    const { lifecycle } = await bucket.settings.get();
    if (!lifecycle) return;
    const enforcer = async (): Promise<Enforcer | undefined> => {
      const [{ lifecycle: current }, pool, container] = await Promise.all([
        bucket.settings.get(),
        this.buckets.policy.get(),
        bucket.policy.get(),
      ]);
      return !this.isClosed && current?.document === lifecycle.document ? enforcerOf(bucket, current, { pool, container }) : undefined;
    };
    const { user, obstacle } = (await enforcer()) ?? {};
    if (obstacle !== undefined) backlog.add('permission', `are not in force: ${obstacle}`);
    if (!user) return;
    const isInForce = async (): Promise<boolean> => !backlog.isHopeless && (await enforcer())?.user?.uid === user.uid;
    for (const upload of await keyspace.listUploads(user)) {
      if (!isUploadExpired(lifecycle.value, upload.key, upload.createdMs, Date.now(), this.dayMs) || !(await isInForce())) continue;
      await this.recorded({ operation: 'ExpireUpload', bucket: label, key: upload.key }, backlog, () => keyspace.abortUpload(upload));
    }
    const addsMarkers = (await keyspace.versioning()) !== undefined;
    for await (const page of expiringKeys(keyspace, lifecycle.value, this.dayMs)) {
      if (!(await isInForce())) break;
      const due = page.filter(({ timeMs }) => timeMs <= Date.now());
      await forEachByKey(
        due,
        ({ info }) => info.key,
        DELETES_IN_FLIGHT,
        async (key) => {
          const { info } = key;
          if (!canRemove(user, info)) {
            const reason = "only those of the bucket's owner apply to the files of all users";
            backlog.add('permission', `may not remove $count expired keys, such as ${asciiJson(info.key)}: ${reason}`);
          } else if (addsMarkers && !info.version && backlog.counts.space > 0) backlog.counts.space++;
          else if (await isInForce()) await this.remove(label, bucket, user, key, backlog);
        },
      );
    }
  }

  private remove(
    bucket: string,
    { keyspace }: Bucket,
    user: User,
    { info, rule, isNoncurrent }: ExpiringKey,
    backlog: Backlog,
  ): Promise<void> {
    const { key, size } = info;
    const versionId = info.version?.id;
    const operation = versionId === undefined ? 'ExpireObject' : 'ExpireVersion';
    return this.recorded({ operation, bucket, key, versionId, rule: rule.id, size }, backlog, () =>
      keyspace.remove(key, user, unchanged(info), { versionId, sparesLatest: isNoncurrent }),
    );
  }

  private async recorded(event: ExpiryEvent, backlog: Backlog, remove: () => Promise<unknown>): Promise<void> {
    await this.record(event);
    try {
      await remove();
      backlog.succeeded();
    } catch (error) {
      await this.record({ ...event, error: toS3Error(error).code });
      if (!isDfsError(error, 'ENOENT', 'EACCES', 'EBUSY') && !(error instanceof S3Error)) backlog.failed(event.key, error);
    }
  }
}

/** The condition of a removal. */
export function unchanged(judged: KeyInfo): (current: KeyInfo | undefined) => void {
  return (current) => {
    const isSame =
      current &&
      objectIdEquals(current.oid, judged.oid) &&
      current.annotation?.toString('latin1') === judged.annotation?.toString('latin1') &&
      (['epoch', 'ctimeNs'] as const).every((field) => current[field] === judged[field]) &&
      (judged.version !== undefined || current.pathCtimeNs === judged.pathCtimeNs);
    if (!isSame) throw new S3Error('PreconditionFailed', 'The object has changed since it was judged.');
  };
}
