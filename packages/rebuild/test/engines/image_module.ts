import { EPOCH_MAX, IodType, type Epoch, type UnitOid, type Uuid } from '@daos/common';
import { dsContHoldStill, dsContShard, type AggregationHold } from '@daos/container/ds';
import type { DtxParticipant, DtxTry } from '@daos/dtx/ds';
import { participantsEncode } from '@daos/dtx/internal';
import type { EngineModule } from '@daos/engine';
import { DtxHandle, vosShardExport, vosShardImport, vosShardObjects, type VosContainer, type VosExported } from '@daos/vos';

import { flavoursOf } from '../../src/ds/target/serve_reads.js';

interface Place {
  readonly pool: Uuid;
  readonly container: Uuid;
}

interface Prepare extends DtxTry {
  readonly oid: UnitOid;
  readonly dkey: Uint8Array;
  readonly participants: readonly DtxParticipant[];
  readonly commits: boolean;
}

const ALL = { lo: 0n, hi: EPOCH_MAX };

/** Takes a container's shard back in time, while its engine keeps running. */
export const imageModule: EngineModule = {
  name: 'image',
  id: 42,
  version: 1,
  startTarget(xs) {
    let image: { readonly oid: UnitOid; readonly part: VosExported }[] = [];
    let hold: AggregationHold | undefined;
    const operation = <A>(name: string, work: (vos: VosContainer, args: A & Place) => unknown): void =>
      xs.operation(`image.${name}`, (args: A & Place) => dsContShard(xs, args.pool, args.container, (vos) => work(vos, args)));
    operation('take', async (vos) => {
      image = [];
      for (const { oid } of vosShardObjects(vos, 10_000).items) {
        for (let part: VosExported | undefined; !part || part.next;) {
          part = await vosShardExport(vos, { oid, flavours: flavoursOf(oid.oid), epr: ALL, ...(part?.next && { anchor: part.next }) });
          image.push({ oid, part });
        }
      }
    });
    operation('restore', async (vos) => {
      await vos.discard(ALL);
      await Promise.all(image.map(({ oid, part }) => vosShardImport(vos, oid, part)));
    });
    operation('hold', async (_vos, { pool }) => void (hold ??= await dsContHoldStill(xs, pool)));
    operation('release', () => {
      hold?.end();
      hold = undefined;
    });
    operation('aggregated', (vos): Epoch => vos.query().hae);
    operation('undecided', (vos) => vos.query().dtxActive);
    operation<Prepare>('prepare', async (vos, { id, epoch, oid, dkey, participants, commits }) => {
      const handle = new DtxHandle({ id, epoch, modificationCount: 1, membership: participantsEncode(participants) });
      const iods = [{ akey: dkey, type: IodType.SINGLE, size: dkey.length, recxs: [] }];
      await vos.update({ oid, flavours: flavoursOf(oid.oid), epoch, flags: 0, dkey, iods, values: [dkey] }, handle);
      if (commits) await vos.dtxCommit([id]);
    });
    return {};
  },
};
