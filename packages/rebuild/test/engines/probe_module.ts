import { createHash } from 'node:crypto';

import { DaosError, EPOCH_MAX, IodType, isDaosError, type Epoch, type UnitOid } from '@daos/common';
import { dsContShard } from '@daos/container/ds';
import type { EngineModule } from '@daos/engine';
import { telemetry } from '@daos/gurt';
import { OBJ_SUMMARIZE } from '@daos/object/internal';
import { OBJ_HISTORY_READ } from '@daos/object/rpc';
import { POOL_CHILDREN, dsPoolChildLookup, type PoolChildren } from '@daos/pool/ds';
import { vosShardExport, vosShardImport, vosShardObjects, type VosContainer } from '@daos/vos';

import { flavoursOf } from '../../src/ds/target/serve_reads.js';
import { REBUILD_READ } from '../../src/rpc.js';

export interface ProbeShard {
  readonly pool: string;
  readonly container: string;
  readonly oid: UnitOid;
  readonly epochs: readonly Epoch[];
}

export type RepairFault = 'time out' | 'are damaged';

const DAMAGED_BYTES_MIN = 50_000;
const LIMIT = 10_000;
/** Where arrays are looked at: near their beginning and end. */
const LOOKED_AT = [
  { idx: 0n, nr: 1n << 40n },
  { idx: (1n << 63n) - (1n << 40n), nr: 1n << 40n },
];

/** Tells what a target has, whoever may read it. */
export const probeModule: EngineModule = {
  name: 'probe',
  id: 41,
  version: 1,
  startTarget(xs) {
    let place: Parameters<PoolChildren['resume']>[0]['places'][number] | undefined;
    xs.operation('probe.shard', ({ pool, container, oid, epochs }: ProbeShard) =>
      dsContShard(xs, pool, container, async (vos) => {
        const seen: string[] = [];
        for (const epoch of epochs) seen.push(...(await contentOf(vos, oid, epoch)));
        return seen;
      }),
    );
    // as a disk that returns other bytes than it was given
    xs.operation('probe.damage', ({ pool, container, oid }: Omit<ProbeShard, 'epochs'>) =>
      dsContShard(xs, pool, container, async (vos) => {
        const all = { lo: 0n, hi: EPOCH_MAX };
        const part = await vosShardExport(vos, { oid, flavours: flavoursOf(oid.oid), epr: all });
        for (const value of part.data) value.reverse();
        await vos.discard(all, oid);
        await vosShardImport(vos, oid, part);
      }),
    );
    xs.operation('probe.objects', async ({ pool, container }: Pick<ProbeShard, 'pool' | 'container'>): Promise<UnitOid[]> => {
      try {
        return await dsContShard(xs, pool, container, (vos) => vosShardObjects(vos, LIMIT).items.map(({ oid }) => oid));
      } catch (error) {
        if (isDaosError(error, 'NONEXIST')) return [];
        throw error;
      }
    });
    // as a repair and a layout upgrade do
    xs.operation('probe.rewrite', (pool: string) => xs.tls(POOL_CHILDREN).rewrite(pool, () => Promise.resolve()));
    // as the replacement of a device does
    xs.operation('probe.resume', async (pool: string) => {
      const children = xs.tls(POOL_CHILDREN);
      place ??= await children.rewrite(pool, (found) => Promise.resolve(found));
      await children.resume({ pool, places: [place] });
    });
    let [summaries, held] = [0, Promise.resolve()];
    let release = (): void => undefined;
    const call = xs.cart.call.bind(xs.cart);
    let readsToDamage = 0;
    const damaged = <T extends { data: Uint8Array }>(reply: T, fromEnd = DAMAGED_BYTES_MIN): T => {
      if (reply.data.length > DAMAGED_BYTES_MIN && readsToDamage-- > 0) reply.data[reply.data.length - fromEnd]! ^= 1;
      return reply;
    };
    // as faulty memory does; returns how many of the replies that were asked for before are left
    xs.operation('probe.damageReads', (count: number) => {
      const left = readsToDamage;
      readsToDamage = count;
      return left;
    });
    let repairFaults: RepairFault[] = [];
    xs.operation('probe.failRepairReads', (faults: RepairFault[]) => void (repairFaults = [...faults]));
    xs.cart.call = (to, rpc, ...rest) => {
      const fault = rpc.name === OBJ_HISTORY_READ.name && repairFaults.shift();
      if (fault === 'time out') return Promise.reject(new DaosError('TIMEDOUT'));
      if (fault) return call(to, rpc, ...rest).then((reply) => damaged(reply, DAMAGED_BYTES_MIN - repairFaults.length));
      if (readsToDamage > 0 && rpc.name === REBUILD_READ.name) return call(to, rpc, ...rest).then(damaged);
      if (rpc.name !== OBJ_SUMMARIZE.name) return call(to, rpc, ...rest);
      summaries++;
      return held.then(() => call(to, rpc, ...rest));
    };
    xs.operation('probe.holdSummaries', (holds: boolean) =>
      holds ? void (held = new Promise((resolve) => (release = resolve))) : release(),
    );
    xs.operation('probe.scrubMetrics', (pool: string) =>
      Object.fromEntries(telemetry.snapshot(`pool/${pool}/scrubber`).map(({ path, value }) => [path.split('/scrubber/')[1], value])),
    );
    xs.operation('probe.costs', (pool: string) => ({
      summaries,
      rpcs: telemetry.snapshot('net').find(({ path }) => path.includes('/CM_RPC_SENT/'))?.value,
      flushes: telemetry.snapshot(`pool/${pool}/vos_wal/wal_sz`)[0]?.stats?.sampleSize,
    }));
    xs.operation('probe.containers', (pool: string) => dsPoolChildLookup(xs, pool).vos.containerList());
    return {};
  },
};

async function contentOf(vos: VosContainer, oid: UnitOid, epoch: Epoch): Promise<string[]> {
  const flavours = flavoursOf(oid.oid);
  const where = { oid, flavours, epr: { lo: 0n, hi: epoch }, limit: LIMIT };
  const seen: string[] = [];
  for (const dkey of vos.listDkeys(where).items) {
    for (const akey of vos.listAkeys({ ...where, dkey }).items) {
      const iods = [IodType.SINGLE, IodType.ARRAY].map((type) => ({
        akey,
        type,
        size: 0,
        recxs: type === IodType.ARRAY ? LOOKED_AT : [],
      }));
      const found = await vos.fetch({ oid, flavours, epoch, flags: 0, dkey, iods });
      const pieces = found.flatMap((one) =>
        one.pieces.map(({ recx, epoch: at, data }) => `${recx.idx}+${recx.nr}@${at} ${createHash('sha1').update(data).digest('hex')}`),
      );
      seen.push(`@${epoch} ${Buffer.from(dkey).toString('hex')} ${Buffer.from(akey).toString('hex')} ${pieces.join()}`);
    }
  }
  return seen.sort();
}
