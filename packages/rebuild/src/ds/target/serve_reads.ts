import { DaosError, isDaosError, objectTypeFlavours, type Epoch, type ObjectId, type Uuid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import { dsDtx } from '@daos/dtx/ds';
import { ReqType, type Xstream } from '@daos/engine';
import { POOL_CHILDREN, checkServer, dsPoolChildLookup } from '@daos/pool/ds';
import {
  vosShardDigests,
  vosShardExport,
  vosShardMaxWrite,
  vosShardSince,
  type KeyFlavours,
  type VosContainer,
  type VosExported,
  type VosLoan,
  type VosShardExport,
} from '@daos/vos';

import {
  REBUILD_DIGESTS,
  REBUILD_MISSING,
  REBUILD_READ,
  REBUILD_READ_DOUBTS,
  REBUILD_READ_INDEX,
  REBUILD_READ_OUTLINE,
  type ReadPart,
  type WantedPart,
} from '../../rpc.js';
import type { RunId } from '../run_id.js';
import { REPLY_BYTES_MAX } from './shard_reads.js';

/** Parts are read for so long at a time; then whatever has arrived meanwhile gets its turn. */
const SLICE_MS = 1;
/** A reply continues large objects for at most so many additional slices. */
const SLICES_MAX = 64;
const UNDECIDED = new DaosError('INPROGRESS').status;

type Doubts = Pick<VosShardExport, 'isInDoubt'>;

/** Serves other targets that fill shards with what this one has. `checkRun` returns a run's epoch, or throws if this target is not in it. */
export function serveReads(xs: Xstream, checkRun: (pool: Uuid, run: RunId) => Epoch): void {
  for (const rpc of [REBUILD_READ, REBUILD_READ_DOUBTS, REBUILD_READ_INDEX, REBUILD_READ_OUTLINE]) serveParts(xs, rpc, checkRun);
  xs.handle(
    REBUILD_DIGESTS,
    async (request) => {
      checkServer(REBUILD_DIGESTS.name, request);
      const { pool, run, container, oidHi, oidLo, shard, layoutVersion, hi, from } = request.input;
      checkRun(pool, run);
      const oid = { hi: oidHi, lo: oidLo };
      const range = { oid: { oid, shard, layoutVersion }, flavours: flavoursOf(oid), epr: { lo: 0n, hi }, ...(from && { from }) };
      const { object, dkeys, next } = await dsContShard(xs, pool, container, (vos) =>
        vosShardDigests(vos, { ...range, ...doubtsOf(xs, pool, container) }),
      );
      return { output: { object, dkeys: [...dkeys], next } };
    },
    { type: ReqType.MIGRATE, pool: ({ pool }) => pool },
  );
  xs.handle(REBUILD_MISSING, async (request) => {
    checkServer(REBUILD_MISSING.name, request);
    const { pool, run, container, shards } = request.input;
    const epoch = checkRun(pool, run);
    // nothing was ever written to it here
    if (!dsPoolChildLookup(xs, pool).vos.containerList().includes(container)) return { output: { isMissing: shards.map(() => true) } };
    const isMissing = await dsContShard(xs, pool, container, (vos) =>
      shards.map(({ oidHi, oidLo, shard, layoutVersion }) => {
        const unit = { oid: { hi: oidHi, lo: oidLo }, shard, layoutVersion };
        // the scan does not list an object that was created after the run's epoch
        return vosShardMaxWrite(vos, unit) === 0n || vosShardSince(vos, unit) > epoch;
      }),
    );
    return { output: { isMissing } };
  });
}

function serveParts(xs: Xstream, rpc: typeof REBUILD_READ, checkRun: (pool: Uuid, run: RunId) => Epoch): void {
  xs.handle(
    rpc,
    async (request) => {
      checkServer(rpc.name, request);
      const { pool, run, container, parts: wanted } = request.input;
      const isIndexOnly = rpc === REBUILD_READ_INDEX;
      if (isIndexOnly) checkDetached(xs, pool);
      checkRun(pool, run);
      const parts: ReadPart[] = [];
      const data: Uint8Array[] = [];
      const loans: VosLoan[] = [];
      const giveBack = (): void => {
        for (const loan of loans) loan.release();
      };
      const turns = xs.sched.request({ type: ReqType.MIGRATE, pool });
      const reading = dsContShard(xs, pool, container, async (vos) => {
        const reader = new ReplyReader(
          vos,
          loans,
          () => turns.yield(),
          rpc === REBUILD_READ ? {} : { ...doubtsOf(xs, pool, container), isIndexOnly, isOutline: rpc === REBUILD_READ_OUTLINE },
        );
        for (const part of wanted) {
          const read = await reader.read(part);
          parts.push(read.part);
          data.push(...read.data);
          if (reader.isFull) break;
        }
      });
      try {
        await reading;
      } catch (error) {
        giveBack();
        throw error;
      } finally {
        turns.end();
      }
      // nobody may have this container open, who would see to what is undecided there
      if (parts.some(({ status }) => status === UNDECIDED)) dsDtx(xs).opened({ pool, container });
      return { output: { parts }, data, onSent: giveBack };
    },
    { type: ReqType.MIGRATE, pool: ({ pool }) => pool },
  );
}

function checkDetached(xs: Xstream, pool: Uuid): void {
  const children = xs.tls(POOL_CHILDREN);
  if (!children.hasFaultyDevice) throw new DaosError('NVME_IO', `target ${xs.target} cannot read its data, but its device is not faulty`);
  if (!children.isDetached(pool)) throw new DaosError('STALE', `the device of target ${xs.target} has failed: the run must restart`);
}

function doubtsOf(xs: Xstream, pool: Uuid, container: Uuid): Doubts {
  return { isInDoubt: (dtx) => dsDtx(xs).isInDoubt({ pool, container }, dtx) };
}

/** Reads the parts of one reply, in slices between which other work gets its turn. */
class ReplyReader {
  private bytes = 0;
  private slicesLeft = SLICES_MAX;
  private turnBeganMs = performance.now();

  constructor(
    private readonly vos: VosContainer,
    private readonly loans: VosLoan[],
    private readonly nextTurn: () => Promise<unknown>,
    private readonly options: Pick<VosShardExport, 'isInDoubt' | 'isIndexOnly' | 'isOutline'>,
  ) {}

  get isFull(): boolean {
    return this.bytes >= REPLY_BYTES_MAX;
  }

  /** The first part of an object is one slice, which is all that most objects and all probes need. Later parts join many slices. */
  async read(wanted: WantedPart): Promise<{ part: ReadPart; data: Uint8Array[] }> {
    try {
      const slices = [await this.slice(wanted, wanted.anchor)];
      let next = slices[0]?.next;
      for (; wanted.anchor && next && !this.isFull && this.slicesLeft > 0; this.slicesLeft--) {
        const slice = await this.slice(wanted, next);
        slices.push(slice);
        next = slice.next;
      }
      const data = [Buffer.concat(slices.map(({ rows }) => rows)), ...slices.flatMap((slice) => slice.data)];
      return { part: { status: 0, message: '', sizes: data.map(({ length }) => length), next }, data };
    } catch (error) {
      if (!isDaosError(error)) throw error;
      return { part: { status: error.status, message: error.detail, sizes: [], next: undefined }, data: [] };
    }
  }

  private async slice(wanted: WantedPart, anchor: Uint8Array | undefined): Promise<VosExported> {
    if (performance.now() - this.turnBeganMs > SLICE_MS) {
      await this.nextTurn();
      this.turnBeganMs = performance.now();
    }
    const { oidHi, oidLo, shard, layoutVersion, lo, hi, withoutData, verifies, dkeys } = wanted;
    const oid = { hi: oidHi, lo: oidLo };
    const slice = await vosShardExport(this.vos, {
      oid: { oid, shard, layoutVersion },
      flavours: flavoursOf(oid),
      epr: { lo, hi },
      withoutData,
      verifies,
      loans: this.loans,
      bytesMax: REPLY_BYTES_MAX - this.bytes,
      ...this.options,
      ...(dkeys && { dkeys }),
      ...(anchor && { anchor }),
    });
    this.bytes += slice.data.reduce((bytes, { length }) => bytes + length, slice.rows.length);
    return slice;
  }
}

/** How keys of an object compare; an unknown type has hashed ones. */
export function flavoursOf({ hi }: ObjectId): KeyFlavours {
  return objectTypeFlavours(Number(hi >> 56n)) ?? { dkey: 'hashed', akey: 'hashed' };
}
