import { hash } from 'node:crypto';

import type { S3Version } from '../../s3_versions.js';
import { Violation } from './violation.js';

/** A version of a key that only S3 changes. */
interface Acknowledged {
  readonly key: string;
  /** It has existed without interruption since then, unless a deletion was sent. */
  sinceMs: number;
  /** Its time is infinite until it is acknowledged. */
  deletion?: { atMs: number } | undefined;
}

/** What the version history may hold. */
export class Versions {
  /** Of all that were written or read, by key and ID. */
  private readonly digests = new Map<string, string>();
  private readonly acknowledged = new Map<string, Acknowledged>();
  /** A rollback of this round may have undone what has happened since. */
  private doubtedMs = Infinity;

  constructor(private readonly nowMs: () => number) {}

  /** An ID never returns other bytes. That of a null version is not an identity. */
  saw(key: string, id: string, data: Uint8Array): void {
    const [name, digest] = [`${key}?versionId=${id}`, hash('md5', data)];
    if (id === 'null') return;
    if ((this.digests.get(name) ?? digest) !== digest) throw new Violation('wrong data', `${name} has returned other bytes`);
    this.digests.set(name, digest);
  }

  added(key: string, id: string): void {
    this.acknowledged.set(id, { key, sinceMs: this.nowMs() });
  }

  /** Returns the function that records its success. */
  deleting(id: string): () => void {
    const deletion = { atMs: Infinity };
    const version = this.acknowledged.get(id);
    if (version) version.deletion = deletion;
    return () => void (deletion.atMs = this.nowMs());
  }

  rollingBack(toMs: number): void {
    this.doubtedMs = Math.min(this.doubtedMs, toMs);
  }

  /** For a copy that was begun at that time. */
  expectIn(subject: string, listed: readonly S3Version[], atMs: number): void {
    const ids = new Set(listed.map(({ id }) => id));
    for (const [id, { key, sinceMs, deletion }] of this.acknowledged) {
      if (deletion || sinceMs >= Math.min(atMs, this.doubtedMs) || ids.has(id)) continue;
      throw new Violation('wrong data', `${subject} has lost the version ${id} of ${key}`);
    }
  }

  /** On an idle system. What was in doubt is then known. */
  settle(listed: readonly S3Version[]): void {
    this.expectIn('home', listed, Infinity);
    const ids = new Set(listed.map(({ id }) => id));
    for (const [id, version] of this.acknowledged) {
      const { key, sinceMs, deletion } = version;
      const isCertain = (deletion?.atMs ?? sinceMs) < this.doubtedMs;
      if (isCertain && deletion && ids.has(id)) throw new Violation('wrong data', `the deleted version ${id} of ${key} has returned`);
      if (isCertain) continue;
      version.sinceMs = this.nowMs();
      version.deletion = ids.has(id) ? undefined : { atMs: this.nowMs() };
    }
    this.doubtedMs = Infinity;
  }
}
