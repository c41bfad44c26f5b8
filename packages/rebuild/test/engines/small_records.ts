import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjOpen, dcObjUpdate, dcObjUpdateMany, type DcObject } from '@daos/object/dc';
import { dsPoolSvcDrain } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import type { Engines } from './engines.js';

const VALUE = Buffer.alloc(64, 'v');
const IODS = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: VALUE.length, recxs: [] }];
const DRAINED = 2;

/** What the destination spent on a run. */
export interface SmallRecordsCost {
  readonly records: number;
  readonly seconds: number;
  /** For the copy. */
  readonly rpcs: number;
  /** RPCs for its verification. */
  readonly summaries: number;
  readonly flushes: number;
}

/** Drains one replica of an object with so many keys from three engines, while `writers` clients write to other objects without pause. */
export async function moveSmallRecords(engines: Engines, keys: number, writers: number): Promise<SmallRecordsCost> {
  const pool = await engines.connect();
  const container = await dcContCreate(pool, { props: [{ number: ContProp.REDUN_LVL, value: 1n }] });
  const cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
  const redundancy = objectClassByName('RP_2G1')?.redundancy ?? 0;
  const objects = Array.from({ length: 32 }, (_, i) =>
    dcObjOpen(cont, objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, redundancy, 1), { writable: true }),
  );
  const isOn = (obj: DcObject, rank: number): boolean => obj.placesOf(0).some((place) => place.rank === rank);
  const [moved, staying] = [objects.find((obj) => isOn(obj, DRAINED)), objects.find((obj) => !isOn(obj, DRAINED))];
  if (!moved || !staying) throw new Error('no suitable objects were found');
  const destination = isOn(moved, 0) ? 1 : 0;
  await dcObjUpdateMany(
    moved,
    Array.from({ length: keys }, (_, i) => ({ dkey: Buffer.from(`key ${i}`), iods: IODS, values: [VALUE] })),
  );

  const { mapVersion } = await dsPoolSvcDrain(engines.engine(0).xs, engines.svc, [{ rank: DRAINED }]);
  let isOver = false;
  const writing = Array.from({ length: writers }, async (_, no) => {
    while (!isOver) await dcObjUpdate(staying, Buffer.from(`writer ${no}`), IODS, [VALUE]);
  });
  const before = await engines.costs(destination, 0);
  const startMs = performance.now();
  const { records } = await engines.run(RebuildOp.REBUILD, mapVersion).finally(() => (isOver = true));
  const seconds = (performance.now() - startMs) / 1000;
  const after = await engines.costs(destination, 0);
  await Promise.all(writing);
  const summaries = after.summaries - before.summaries;
  return {
    records: Number(records),
    seconds,
    rpcs: after.rpcs - before.rpcs - summaries,
    summaries,
    flushes: after.flushes - before.flushes,
  };
}
