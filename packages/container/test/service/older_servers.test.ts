import { DaosError, uuidGenerate } from '@daos/common';
import type { DcPool } from '@daos/pool/dc';

import { dcContOpen } from '../../src/dc/index.js';
import { CONT_OPEN, CONT_OPEN_BYLABEL, CONT_OPEN_CELLS } from '../../src/rpc.js';

const OPENED = {
  info: { uuid: uuidGenerate(), label: 'c', latestSnapshot: 0n, snapshotCount: 0, handleCount: 1, openTime: 1n, modifyTime: 1n },
  capas: 3,
  redundancyFactor: 0,
  redundancyLevel: 1,
  objectVersion: 2,
};

describe('a container of servers that know no erasure code', () => {
  it.each([
    ['its UUID', OPENED.info.uuid, CONT_OPEN],
    ['its label', 'c', CONT_OPEN_BYLABEL],
  ])('is opened by %s, and has no cells', async (_what, name, known) => {
    const asked: unknown[] = [];
    const call = (rpc: unknown): Promise<unknown> => {
      asked.push(rpc);
      return rpc === known ? Promise.resolve({ body: OPENED }) : Promise.reject(new DaosError('UNREG'));
    };
    const cont = await dcContOpen({ call } as unknown as DcPool, name);
    expect(asked).toEqual([CONT_OPEN_CELLS, known]);
    expect(cont).toMatchObject({ uuid: OPENED.info.uuid, label: 'c', cellRecords: undefined });
  });
});
