import { IodType } from '@daos/common';
import { dsContShard, dsContSuspect } from '@daos/container/ds';
import { ReqType } from '@daos/engine';
import { checkServer } from '@daos/pool/ds';
import { vosShardExport } from '@daos/vos';

import { OBJ_HISTORY_READ, OBJ_VALUE_READ } from '../../rpc.js';
import type { WithShard } from '../ec/encode/serve.js';
import { objectOf, type ObjTarget } from '../target.js';

/** Has the scrubber verify what reads find damaged, and serves other targets that repair values. */
export function startRepairs(target: ObjTarget): void {
  const { xs } = target;
  serveRepairs(target, (pool, container, work) => dsContShard(xs, pool, container, work));
  target.onSuspect = (head, dkey) => {
    const { unit: oid, flavours } = objectOf(head, head);
    dsContSuspect(xs, head, { oid, flavours, dkey });
  };
}

/** Only engines of 0.7.0 call OBJ_VALUE_READ. */
export function serveRepairs({ xs }: ObjTarget, withShard: WithShard): void {
  xs.handle(
    OBJ_VALUE_READ,
    async (request) => {
      checkServer(OBJ_VALUE_READ.name, request);
      const { pool, container, epoch, dkey, akey, recx } = request.input;
      const { unit: oid, flavours } = objectOf(request.input, request.input);
      const [idx, nr = 0n] = recx;
      const type = idx === undefined ? IodType.SINGLE : IodType.ARRAY;
      const iods = [{ akey, type, size: 0, recxs: idx === undefined ? [] : [{ idx, nr }] }];
      const [found] = await withShard(pool, container, async (vos) => {
        const list = await vos.fetch({ oid, flavours, epoch, flags: 0, dkey, iods });
        // views end with this turn
        return list.map(({ pieces }) => pieces.map((piece) => ({ nr: piece.recx.nr, data: Buffer.from(piece.data) })));
      });
      const records = (found ?? []).reduce((sum, piece) => sum + piece.nr, 0n);
      return { output: { isWhole: records === (idx === undefined ? 1n : nr) }, data: (found ?? []).map(({ data }) => data) };
    },
    { type: ReqType.SCRUB, pool: ({ pool }) => pool },
  );
  xs.handle(
    OBJ_HISTORY_READ,
    async (request) => {
      checkServer(OBJ_HISTORY_READ.name, request);
      const { pool, container, dkey, lo, hi, withoutData, bytesMax, anchor } = request.input;
      const { unit: oid, flavours } = objectOf(request.input, request.input);
      const wanted = {
        oid,
        flavours,
        epr: { lo, hi },
        withoutData,
        dkeys: [dkey],
        bytesMax,
        marksUnreadable: true,
        ...(anchor && { anchor }),
      };
      const { rows, data, next } = await withShard(pool, container, (vos) => vosShardExport(vos, wanted));
      const all = [rows, ...data];
      return { output: { sizes: all.map(({ length }) => length), next }, data: all };
    },
    { type: ReqType.SCRUB, pool: ({ pool }) => pool },
  );
}
