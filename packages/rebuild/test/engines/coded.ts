import { ContProp, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen, type DcCont } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjOpen, type DcObject } from '@daos/object/dc';
import type { DcPool } from '@daos/pool/dc';
import { dsPoolSvcExclude } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import type { Engines } from './engines.js';

/** A container whose objects may lose one engine, with cells of this size. */
export async function codedContainer(pool: DcPool, cellBytes: number): Promise<DcCont> {
  const props = [
    { number: ContProp.REDUN_LVL, value: 1n },
    { number: ContProp.REDUN_FAC, value: 1n },
    { number: ContProp.EC_CELL_SZ, value: BigInt(cellBytes) },
  ];
  return dcContOpen(pool, await dcContCreate(pool, { props }), { flags: ContOpenFlag.RW });
}

export function codedObject(cont: DcCont, lo: number): DcObject {
  const { redundancy, groupCount } = objectClassByName('EC_2P1G1') ?? { redundancy: 0, groupCount: 0 };
  return dcObjOpen(cont, objectIdEncode({ hi: 0n, lo: BigInt(lo) }, ObjectType.MULTI_HASHED, redundancy, groupCount), { writable: true });
}

/** A stop can leave a transaction of the background encoder in doubt, which only the exclusion decides. */
export async function stopAndExclude(engines: Engines, pool: DcPool, rank: number): Promise<number> {
  await engines.stopRank(rank);
  const { mapVersion } = await dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank }]);
  await pool.query({ bits: 0, timeoutMs: 60_000 });
  return mapVersion;
}

/** An engine ends for good; `check` is called when it is missing, and again when the others have all data. */
export async function loseEngine(
  engines: Engines,
  pool: DcPool,
  rank: number,
  check: () => Promise<void>,
): Promise<Awaited<ReturnType<Engines['run']>>> {
  const mapVersion = await stopAndExclude(engines, pool, rank);
  await check();
  const progress = await engines.run(RebuildOp.REBUILD, mapVersion);
  await engines.finish();
  await pool.query({ bits: 0, timeoutMs: 60_000 });
  await check();
  return progress;
}
