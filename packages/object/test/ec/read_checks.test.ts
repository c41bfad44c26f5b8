import { IodType, type Iod } from '@daos/common';

import { dcObjFetch, dcObjUpdate, dcTxRun } from '../../src/dc/index.js';
import { EcSystem } from './ec_system.js';

const DKEY = Buffer.from('dkey');
const IOD: Iod = { akey: Buffer.from('akey'), type: IodType.SINGLE, size: 1, recxs: [] };

it('every member checks what a transaction has read, since an excluded parity shard has no vote', async () => {
  const system = await EcSystem.start(3);
  try {
    const obj = system.open('EC_2P1G1', 4);
    let prepares = 0;
    system.targets.onCall = (name) => void (name.endsWith('CPD') && prepares++);
    await dcTxRun(obj.cont, async (tx) => {
      await dcObjFetch(obj, DKEY, [IOD], [], { tx });
      // Only cell 0 and the parity shard store it.
      await dcObjUpdate(obj, DKEY, [IOD], [Buffer.of(1)], { tx });
    });
    expect(prepares).toBe(3);
  } finally {
    await system.stop();
  }
});
