import { ContProp, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjFetch, dcObjOpen, dcObjPunchDkey, dcObjUpdate, dcTxRun, type DcObject, type DcTx } from '@daos/object/dc';
import { dsPoolSvcExclude } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

const OBJECTS = 12;
const DKEY = Buffer.from('name');
const IOD = { akey: Buffer.from('entry'), type: IodType.SINGLE, size: 3, recxs: [] };

const write = (obj: DcObject, text: string, tx?: DcTx) => dcObjUpdate(obj, DKEY, [IOD], [Buffer.from(text)], { tx });
const read = async (obj: DcObject, tx?: DcTx) =>
  String(Buffer.from((await dcObjFetch(obj, DKEY, [IOD], [Buffer.alloc(IOD.size)], { tx }))[0]?.data ?? []));

describe('a rebuild', () => {
  const engines = new Engines();
  beforeAll(() => engines.start(3), 180_000);
  afterAll(() => engines.stop(), 180_000);

  // A destination checks no reads, so it has fewer steps in such a transaction than its source.
  it('keeps a dkey that a transaction has read, punched and written before its object was copied', async () => {
    const pool = await engines.connect();
    const props = [ContProp.REDUN_LVL, ContProp.REDUN_FAC].map((number) => ({ number, value: 1n }));
    const container = await dcContCreate(pool, { props });
    const cont = await dcContOpen(pool, container, { flags: ContOpenFlag.RW });
    const objects = Array.from({ length: OBJECTS }, (_, i) => {
      const oid = objectIdEncode({ hi: 0n, lo: BigInt(i + 1) }, ObjectType.MULTI_HASHED, objectClassByName('RP_2G1')!.redundancy, 1);
      return dcObjOpen(cont, oid, { writable: true });
    });
    for (const obj of objects) await write(obj, 'old');
    await engines.stopRank(2);
    const { mapVersion } = await dsPoolSvcExclude(engines.engine(0).xs, engines.svc, [{ rank: 2 }]);
    const replace = (obj: DcObject) =>
      dcTxRun(cont, async (tx) => {
        await read(obj, tx);
        await dcObjPunchDkey(obj, DKEY, { tx });
        await write(obj, 'new', tx);
      });
    await engines.run(RebuildOp.REBUILD, mapVersion, [], { beforeStart: async () => void (await Promise.all(objects.map(replace))) });
    await engines.finish();
    // Some objects now have only the copy that the rebuild has made.
    await engines.stopRank(1);
    expect(await Promise.all(objects.map((obj) => read(obj)))).toEqual(objects.map(() => 'new'));
  }, 180_000);
});
