import { uuidGenerate, uuidToBytes } from '@daos/common';

import { ContainerRows, type ContainerRow } from '../../src/layout/container_rows.js';
import { IndexKey } from '../../src/layout/index_key.js';
import { Space } from '../../src/layout/spaces.js';
import { MemoryUmem } from '../extent/memory_umem.js';

const UUID = uuidGenerate();
const ROW: ContainerRow = { no: 7, hae: 1n << 60n, objectCount: 5, globalStable: 9n, dtxNewestForgotten: (1n << 64n) - 1n };
const KEY = new IndexKey().space(Space.CONTAINER).raw(uuidToBytes(UUID));

let umem: MemoryUmem;
let rows: ContainerRows;

beforeEach(() => {
  umem = new MemoryUmem();
  rows = new ContainerRows(umem);
  rows.put(UUID, ROW);
});

function cut(length: number): void {
  umem.put(KEY, (umem.get(KEY) ?? new Uint8Array(0)).slice(0, length));
}

describe('the row of a container', () => {
  it('is read as it was written', () => {
    expect(rows.get(UUID)).toEqual(ROW);
    expect(rows.list()).toEqual([UUID]);
    expect(rows.get(uuidGenerate())).toBeUndefined();
  });

  it('of an earlier program lacks its last fields: they are 0', () => {
    cut(28);
    expect(rows.get(UUID)).toEqual({ ...ROW, dtxNewestForgotten: 0n });
    cut(6);
    expect(rows.get(UUID)).toEqual({ no: 7, hae: 0n, objectCount: 0, globalStable: 0n, dtxNewestForgotten: 0n });
  });

  it.each([0, 5, 7, 27, 29, 35])('of %d bytes is damaged: DER_DF_INVAL', (length) => {
    cut(length);
    expect(() => rows.get(UUID)).toThrow('DER_DF_INVAL');
  });
});
