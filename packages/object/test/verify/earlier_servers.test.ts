import { DaosError, EPOCH_MAX, IodType, ObjectType } from '@daos/common';

import { dcObjUpdate, dcObjVerify, type DcObject } from '../../src/dc/index.js';
import { EcSystem } from '../ec/ec_system.js';

const IOD = { akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] };

describe('the verification of replicas on servers without a verifier', () => {
  let system: EcSystem;
  let obj: DcObject;
  let beforeListing: () => Promise<unknown>;
  const put = (dkey: string) => dcObjUpdate(obj, Buffer.from(dkey), [IOD], [Buffer.of(1)]);

  beforeAll(async () => void (system = await EcSystem.start(3)));
  beforeEach(async () => {
    obj = system.open('RP_2G1', 4, ObjectType.MULTI_HASHED);
    beforeListing = () => Promise.resolve();
    system.targets.onCall = async (name) => {
      if (name === 'OBJ_VERIFY') throw new DaosError('UNREG');
      if (name === 'OBJ_DKEY_ENUMERATE') await beforeListing();
    };
    await put('old');
  });
  afterAll(() => system.stop());

  it('raises no alarm if a dkey is added between the listings of the replicas', async () => {
    let listings = 0;
    beforeListing = async () => {
      if (++listings % 2 === 1) return;
      await new Promise((resolve) => setImmediate(resolve));
      await put(`new ${listings}`);
    };
    await dcObjVerify(obj);
    // Two passes. A listing that meets an undecided write is repeated.
    expect(listings).toBeGreaterThanOrEqual(4);
  });

  it('reports a replica that lacks a dkey', async () => {
    await system.settled();
    await system.targets.at(system.targets.indexOf(obj.placesOf(0)[1]!)).container.discard({ lo: 0n, hi: EPOCH_MAX });
    await expect(dcObjVerify(obj)).rejects.toThrow(/DER_MISMATCH.*different dkeys$/);
  });
});
