import { DaosError, IodType } from '@daos/common';

import { dcObjFetch, dcObjUpdate } from '../src/dc/index.js';
import { ScriptedCont } from './fake/scripted_cont.js';

const KEY = Buffer.from('key');
const IODS = [{ akey: KEY, type: IodType.SINGLE, size: 1, recxs: [] }];

/** Targets refuse the first map with an I/O error, and any later one for good. */
function objectBehindFaultyTargets(className: string, newestMap: number) {
  const scripted = new ScriptedCont(({ head }) => new DaosError(head.mapVersion === 1 ? 'NVME_IO' : 'NO_PERM'));
  scripted.cont.pool.refreshMap = async () => {
    scripted.changeMap(newestMap);
    return scripted.map;
  };
  Object.assign(scripted.cont, { cellRecords: 4096 });
  return scripted.open(className);
}

describe.each(['S1', 'RP_2G1', 'EC_2P1G1'])('a client of a faulty target of %s', (className) => {
  it('reads and writes again under the map that has excluded it', async () => {
    await expect(dcObjFetch(objectBehindFaultyTargets(className, 2), KEY, IODS)).rejects.toMatchObject({ der: 'NO_PERM' });
    const write = dcObjUpdate(objectBehindFaultyTargets(className, 2), KEY, IODS, [Buffer.of(1)], { timeoutMs: 9000 });
    await expect(write).rejects.toMatchObject({ der: 'NO_PERM' });
  });

  it('fails a read if there is no such map', async () => {
    await expect(dcObjFetch(objectBehindFaultyTargets(className, 1), KEY, IODS)).rejects.toMatchObject({ der: 'NVME_IO' });
  });
});
