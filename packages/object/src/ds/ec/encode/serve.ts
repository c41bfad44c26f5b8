import type { RpcReply } from '@daos/cart';
import { dsContShard } from '@daos/container/ds';
import { DaosError, type Epoch, type Recx, type Uuid } from '@daos/common';
import { ReqType } from '@daos/engine';
import { checkServer, dsPoolChildLookup } from '@daos/pool/ds';
import { checkAttached } from '@daos/pool/internal';
import { DtxHandle, type VosContainer } from '@daos/vos';

import { OBJ_EC_AGGREGATE, OBJ_EC_CELLS, type ObjCodedArray } from '../../../rpc.js';
import { objectOf, type ObjTarget } from '../../target.js';
import { readCells, type ArrayPlace } from './read_cells.js';
import { restateCells, shardsOf, sumsOf, type ShardCell } from './shard_cells.js';

/** Works with a container's shard on this target. See `dsContShard`. */
export type WithShard = <T>(pool: Uuid, container: Uuid, work: (vos: VosContainer) => T | Promise<T>) => Promise<T>;

/** Serves the target that encodes stripes of which this one has cells. */
export function serveEncoding(target: ObjTarget, withShard?: WithShard): void {
  const { xs } = target;
  const work: WithShard =
    withShard ??
    ((pool, container, what) => {
      const child = dsPoolChildLookup(xs, pool);
      checkAttached(child, xs.target);
      // Parity of cells from different moments would make their mixture look like one write.
      child.lease.checkCurrent();
      return dsContShard(xs, pool, container, what);
    });
  xs.handle(
    OBJ_EC_CELLS,
    async (request) => {
      checkServer(OBJ_EC_CELLS.name, request);
      const { input } = request;
      const { pool, container, dtiClient, dtiHlc, epoch, shard } = input;
      const nr = BigInt(input.cellRecords);
      const wanted = input.cells.map((idx) => ({ at: { idx, nr }, own: { idx, nr } }));
      const dtx = new DtxHandle({ id: { uuid: dtiClient, hlc: dtiHlc }, epoch, modificationCount: 0, isLeader: false });
      const found = await work(pool, container, (vos) => readCells(vos, arrayOf(input, shard), wanted, dtx));
      if (!found) return { output: { size: 0, epochs: [], checksumType: 0, checksumChunk: 0, checksums: [] } };
      const { size, cells } = found;
      const form = cells[0]?.checksums;
      const checksums = cells.flatMap((cell) => cell.checksums?.bytes ?? []);
      const epochs = cells.map((cell) => cell.epoch);
      const output = { size, epochs, checksumType: form?.type ?? 0, checksumChunk: form?.chunkBytes ?? 0, checksums };
      return { output, data: cells.map(({ bytes }) => bytes) };
    },
    { type: ReqType.GC, pool: ({ pool }) => pool },
  );
  xs.handle(OBJ_EC_AGGREGATE, async (request): Promise<RpcReply<object>> => {
    checkServer(OBJ_EC_AGGREGATE.name, request);
    const { input } = request;
    const { pool, container, dtiClient, dtiHlc, epoch, isResent, size, mapVersion: version } = input;
    const { participants } = target.lists.of(input.participants);
    if (participants[0]?.rank !== request.srcRank)
      throw new DaosError('PROTO', 'received an encoded stripe from a target that is not the leader');
    const cells = cellsOf(input.cells, size, input.checksumType, input.checksumChunk, await request.data());
    const array = arrayOf(input, 0);
    const phase = target.writes.begin();
    try {
      await work(pool, container, (vos) =>
        target.dtx.prepare({
          id: { uuid: dtiClient, hlc: dtiHlc },
          place: { pool, container },
          participants,
          version,
          epoch,
          isResent,
          modificationCount: shardsOf(cells).length,
          make: (dtx) => restateCells(vos, array, size, cells, dtx),
        }),
      );
    } finally {
      target.writes.end(phase);
    }
    return { output: {} };
  });
}

function arrayOf({ oid, layoutVersion, dkey, akey }: ObjCodedArray, shard: number): ArrayPlace {
  const { unit, flavours } = objectOf({ oid, shard }, { layoutVersion });
  return { oid: unit, flavours, dkey, akey };
}

interface WireCell extends Recx {
  readonly shard: number;
  readonly epoch: Epoch;
  readonly checksums?: Uint8Array | undefined;
}

/** DER_IO_INVAL when the bytes are not those of the cells. */
function cellsOf(wire: readonly WireCell[], size: number, type: number, chunkBytes: number, data: Uint8Array): ShardCell[] {
  let at = 0;
  const cells = wire.map(({ shard, idx, nr, epoch, checksums }): ShardCell => {
    const bytes = data.subarray(at, (at += size * Number(nr)));
    return { shard, recx: { idx, nr }, epoch, bytes, checksums: sumsOf(type, chunkBytes, checksums) };
  });
  if (at !== data.length) throw new DaosError('IO_INVAL', `cells describe ${at} bytes, ${data.length} were sent`);
  return cells;
}
