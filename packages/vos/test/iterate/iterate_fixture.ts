import { VosIterType, type VosContainer, type VosIterEntry } from '../../src/index.js';
import { MIB, TestPool } from '../fixture.js';

const { COUUID, OBJ, DKEY, AKEY, SINGLE, RECX, DTX } = VosIterType;

/** Gives the calling file a pool, and each of its tests a new container in it. */
export function containerPerTest(take: (container: VosContainer, test: TestPool) => void): void {
  let test: TestPool;
  let container: VosContainer;

  beforeAll(async () => {
    test = await TestPool.create({ scmBytes: 64 * MIB, nvmeBytes: 16 * MIB });
  });
  beforeEach(async () => {
    container = await test.newContainer();
    take(container, test);
  });
  afterEach(() => container.close());
  afterAll(() => test.destroy());
}

/** An entry as short text. */
export function nameOf(entry: VosIterEntry): string {
  switch (entry.type) {
    case COUUID:
      return entry.uuid;
    case OBJ:
      return `o${entry.oid.oid.lo}`;
    case DKEY:
    case AKEY:
      return Buffer.from(entry.key).toString();
    case SINGLE:
      return `@${entry.epoch}`;
    case RECX:
      return `${entry.recx.idx}+${entry.recx.nr}@${entry.epoch}`;
    case DTX:
      return `tx${entry.epoch}`;
  }
}
