import { ContProp, DaosError, IodType, ObjectType, objectClassByName, objectIdEncode } from '@daos/common';
import { dcContCreate, dcContOpen } from '@daos/container/dc';
import { ContOpenFlag } from '@daos/container/rpc';
import { dcObjFetch, dcObjOpen, dcObjUpdate } from '@daos/object/dc';
import { dsPoolSvcDrain } from '@daos/pool/ds';

import { RebuildOp } from '../../src/rpc.js';
import { Engines } from './engines.js';

const KEY = Buffer.from('key');
const VALUE = Buffer.alloc(100_000, 'value');
const IOD = { akey: KEY, type: IodType.SINGLE, size: VALUE.length, recxs: [] };

describe.each(['with', 'without'])('an only copy %s checksums that is damaged on its way to another rank', (kind) => {
  let engines: Engines;
  beforeEach(() => (engines = new Engines()).start(2));
  afterEach(() => engines.stop());

  /** Drains rank 1, while so many of the replies to rank 0 have a flipped bit. */
  async function drain(damaged: number): Promise<{ outcome: string; areIntact: boolean[] }> {
    const pool = await engines.connect();
    const props = [{ number: ContProp.REDUN_LVL, value: 1n }, ...(kind === 'with' ? [] : [{ number: ContProp.CSUM, value: 0n }])];
    const cont = await dcContOpen(pool, await dcContCreate(pool, { props }), { flags: ContOpenFlag.RW });
    const { redundancy, groupCount } = objectClassByName('S1')!;
    const objects = [1n, 2n, 3n, 4n, 5n, 6n].map((lo) =>
      dcObjOpen(cont, objectIdEncode({ hi: 0n, lo }, ObjectType.MULTI_HASHED, redundancy, groupCount), { writable: true }),
    );
    for (const obj of objects) await dcObjUpdate(obj, KEY, [IOD], [VALUE]);
    const { xs } = engines.engine(0);
    await xs.onTarget(0, 'probe.damageReads', damaged);
    const { mapVersion } = await dsPoolSvcDrain(xs, engines.svc, [{ rank: 1 }]);
    const finish = () => engines.finish().then(() => 'drained');
    const outcome = await engines.run(RebuildOp.REBUILD, mapVersion).then(finish, String);
    expect(await xs.onTarget(0, 'probe.damageReads', 0)).toBeLessThan(damaged);
    await pool.query({ bits: 0, timeoutMs: 60_000 });
    const found = await Promise.all(objects.map((obj) => dcObjFetch(obj, KEY, [IOD])));
    return { outcome, areIntact: found.map(([value]) => VALUE.equals(value!.data)) };
  }

  it('is copied again before the old rank leaves', async () => {
    expect(await drain(1)).toEqual({ outcome: 'drained', areIntact: Array(6).fill(true) });
  });

  it('is repaired, or stays on the old rank, if every copy is wrong', async () => {
    const outcome = kind === 'with' ? 'drained' : `Error: the run failed with ${new DaosError('MISMATCH').status}`;
    expect(await drain(1000)).toEqual({ outcome, areIntact: Array(6).fill(true) });
  });
});
