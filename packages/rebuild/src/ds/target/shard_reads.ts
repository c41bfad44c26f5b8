import { targetTag } from '@daos/cart';
import { DaosError, type UnitOid, type Uuid } from '@daos/common';
import type { TargetXstream } from '@daos/engine';
import { assert } from '@daos/gurt';
import type { ShardPlace } from '@daos/placement';
import type { VosExported, VosShardExport } from '@daos/vos';

import { REBUILD_READ, REBUILD_READ_DOUBTS } from '../../rpc.js';
import type { RunId } from '../run_id.js';
import type { ClientWatch } from './client_watch.js';
import { ReplyMemory, type LentReply } from './reply_memory.js';

const MIB = 1024 * 1024;
/** Parts that are asked for together. */
const PARTS_MAX = 64;
/** Answers that are on their way from one target. */
const CALLS_MAX = 2;
const TIMEOUT_MS = 30_000;
/** An answer ends when it has so many bytes; its last part may go beyond. */
export const REPLY_BYTES_MAX = MIB;
/** Answers that are on their way, at their largest, and parts that are not written yet. */
const HELD_BYTES_MAX = 8 * MIB;
/** Beside clients: more would keep what they write waiting at the disk. */
const HELD_BYTES_MAX_BESIDE = MIB;
/** Beside clients a part counts for three times as long again as it took to be written: meanwhile the disk is theirs. At most so long. */
const REST_PER_WORK = 3;
const REST_MS_MAX = 500;

interface Asked {
  readonly oid: UnitOid;
  readonly request: VosShardExport;
  readonly resolve: (part: VosExported) => void;
  readonly reject: (error: unknown) => void;
}

interface Queue {
  readonly source: ShardPlace;
  readonly container: Uuid;
  readonly isLent: boolean;
  asked: Asked[];
  calls: number;
}

/**
 * Reads parts of objects from other targets. Those that are wanted at one time from one container travel together. However many are wanted, the
 * memory for them is bounded: each part counts until `written` is called for it.
 */
export class ShardReads {
  private readonly queues = new Map<string, Queue>();
  private heldBytes = 0;
  /** Containers in which a read has met an undecided transaction. */
  private readonly undecided = new Set<Uuid>();
  /** When parts came that are not written yet. */
  private readonly cameAtMs = new WeakMap<VosExported, number>();
  private readonly memory = new ReplyMemory();
  /** Whose values lie in memory that is used again. */
  private readonly lent = new WeakMap<VosExported, LentReply>();

  constructor(
    private readonly xs: TargetXstream,
    private readonly pool: Uuid,
    private readonly run: RunId,
    private readonly clients: Pick<ClientWatch, 'isPresent'>,
    /** For all reads. Default: the oldest one that will do. */
    private readonly rpc?: typeof REBUILD_READ,
  ) {}

  /** What `vosShardExport` answers there, or the call. With `isLent` nobody may refer to values of the part after `written`. */
  read(source: ShardPlace, container: Uuid, oid: UnitOid, request: VosShardExport, isLent = false): Promise<VosExported> {
    const key = `${source.targetId} ${container} ${isLent}`;
    const queue = this.queues.get(key) ?? { source, container, isLent, asked: [], calls: 0 };
    this.queues.set(key, queue);
    return new Promise((resolve, reject) => {
      queue.asked.push({ oid, request, resolve, reject });
      // others of the same turn come along
      if (queue.asked.length === 1) setImmediate(() => this.send(key, queue));
    });
  }

  /** Whether parts of a container may have writes of transactions in doubt. */
  mayHaveDoubts(container: Uuid): boolean {
    return this.undecided.has(container);
  }

  /** A part that `read` gave is not needed any more. */
  written(part: VosExported): void {
    this.lent.get(part)?.release();
    this.lent.delete(part);
    const bytes = bytesOf(part);
    const cameAtMs = this.cameAtMs.get(part);
    if (cameAtMs === undefined || !this.clients.isPresent) return this.release(bytes);
    setTimeout(() => this.release(bytes), Math.min(REST_PER_WORK * (performance.now() - cameAtMs), REST_MS_MAX));
  }

  private release(bytes: number): void {
    this.heldBytes -= bytes;
    assert(this.heldBytes >= 0, 'each part is released once');
    if (this.hasRoom) for (const [key, queue] of [...this.queues]) this.send(key, queue);
  }

  private get hasRoom(): boolean {
    return this.heldBytes + REPLY_BYTES_MAX <= (this.clients.isPresent ? HELD_BYTES_MAX_BESIDE : HELD_BYTES_MAX);
  }

  private send(key: string, queue: Queue): void {
    while (queue.asked.length > 0 && queue.calls < CALLS_MAX && this.hasRoom) {
      const asked = queue.asked.splice(0, PARTS_MAX);
      queue.calls++;
      this.heldBytes += REPLY_BYTES_MAX;
      void this.call(queue, asked).then((unanswered) => {
        queue.calls--;
        queue.asked.unshift(...unanswered);
        this.release(REPLY_BYTES_MAX);
        this.send(key, queue);
      });
    }
    // a deferred call may come after the queue has ended, and another has its key
    if (queue.asked.length === 0 && queue.calls === 0 && this.queues.get(key) === queue) this.queues.delete(key);
  }

  /** Resolves with what was not answered. */
  private async call({ source, container, isLent }: Queue, asked: readonly Asked[]): Promise<readonly Asked[]> {
    const parts = asked.map(
      ({ oid: { oid, shard, layoutVersion }, request: { epr, withoutData = false, verifies = false, dkeys, anchor } }) => ({
        oidHi: oid.hi,
        oidLo: oid.lo,
        shard,
        layoutVersion,
        ...epr,
        withoutData,
        verifies,
        dkeys: dkeys && [...dkeys],
        anchor,
      }),
    );
    const rpc = this.rpc ?? (this.mayHaveDoubts(container) ? REBUILD_READ_DOUBTS : REBUILD_READ);
    const lent = isLent ? this.memory.lend() : undefined;
    try {
      const to = { rank: source.rank, tag: targetTag(source.target) };
      const { output, data } = await this.xs.cart.call(
        to,
        rpc,
        { pool: this.pool, run: this.run, container, parts },
        { timeoutMs: TIMEOUT_MS, sink: lent?.sink },
      );
      if (output.parts.length === 0)
        throw new DaosError('PROTO', `rank ${source.rank} returned none of the ${asked.length} requested parts`);
      let at = 0;
      output.parts.forEach(({ status, message, sizes, next }, i) => {
        const [rows = new Uint8Array(0), ...values] = sizes.map((size) => data.subarray(at, (at += size)));
        if (status !== 0) {
          const error = DaosError.fromStatus(status, message);
          if (error.der === 'INPROGRESS') this.undecided.add(container);
          asked[i]?.reject(error);
          return;
        }
        // keys are kept as they come
        const part = { rows: lent ? Buffer.from(rows) : rows, data: values, records: 0, bytes: 0, ...(next && { next }) };
        if (lent) {
          lent.use();
          this.lent.set(part, lent);
        }
        this.heldBytes += bytesOf(part);
        this.cameAtMs.set(part, performance.now());
        asked[i]?.resolve(part);
      });
      return asked.slice(output.parts.length);
    } catch (error) {
      for (const { reject } of asked) reject(error);
      return [];
    } finally {
      lent?.release();
    }
  }
}

function bytesOf({ rows, data }: VosExported): number {
  return data.reduce((bytes, value) => bytes + value.length, rows.length);
}
