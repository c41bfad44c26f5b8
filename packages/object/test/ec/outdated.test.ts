import { IodType } from '@daos/common';
import { vosShardExport, type VosContainer } from '@daos/vos';

import { outdatedDkeys } from '../../src/ds/ec/restore/outdated.js';
import type { ReadOutline } from '../../src/ds/ec/restore/outlines.js';
import { EcSystem } from './ec_system.js';

const EPOCH = 10n;

describe('the comparison of a returning shard with its stand-in', () => {
  let system: EcSystem;
  beforeAll(async () => void (system = await EcSystem.start(2)));
  afterAll(() => system.stop());

  it.each([
    [100, []],
    [9000, ['d']],
  ])('compares a dkey of %i equal extents only within its limit', async (count, replaced) => {
    const { oid, flavours } = system.open('EC_2P1G1', 2);
    const unit = { oid, shard: 0, layoutVersion: 0 };
    const { container } = system.targets.at(0);
    const recxs = Array.from({ length: count }, (_, i) => ({ idx: BigInt(2 * i), nr: 1n }));
    const iods = [{ akey: Buffer.from('a'), type: IodType.ARRAY, size: 1, recxs }];
    await container.update({ oid: unit, flavours, epoch: 1n, flags: 0, dkey: Buffer.from('d'), iods, values: [Buffer.alloc(count)] });
    const own: ReadOutline = (request) => vosShardExport(container, { ...request, oid: unit, flavours });
    const found: string[] = [];
    for await (const dkeys of outdatedDkeys({ unit, cellRecords: 2, snapshots: [], aggregatedTo: 0n, epoch: EPOCH, own, current: own }))
      found.push(...dkeys.map((dkey) => Buffer.from(dkey).toString()));
    expect(found).toEqual(replaced);
  });

  it('replaces a dkey of many akeys and punches without comparing it', async () => {
    const { oid, flavours } = system.open('EC_2P1G1', 2);
    const where = { oid: { oid, shard: 0, layoutVersion: 0 }, flavours };
    const { container } = system.targets.at(0);
    const writes = Array.from({ length: 200 }, (_, i) => {
      const [dkey, akey, epoch] = [Buffer.from('d'), Buffer.from(String(i)), BigInt(2 * i + 1)];
      const iods = [{ akey, type: IodType.SINGLE, size: 1, recxs: [] }];
      return [
        container.update({ ...where, epoch, flags: 0, dkey, iods, values: [Buffer.alloc(1)] }),
        container.punch({ ...where, epoch: epoch + 1n, flags: 0, dkey, akeys: [akey] }),
      ];
    });
    await Promise.all(writes.flat());
    const own: ReadOutline = (request) => vosShardExport(container, { ...request, ...where });
    const outdated = outdatedDkeys({ unit: where.oid, cellRecords: 2, snapshots: [], aggregatedTo: 0n, epoch: 400n, own, current: own });
    expect((await outdated.next()).value).toHaveLength(1);
  });

  it.each([
    ['another dkey before the stand-in is read', 'new', 1],
    ['the same dkey after the stand-in was read', 'deleted', 2],
  ])('finds a dkey that the group has deleted, although a client writes %s', async (_, written, atRead) => {
    const { oid, flavours } = system.open('EC_2P1G1', 2);
    const unit = { oid, shard: 0, layoutVersion: 0 };
    const [own, standIn] = [system.targets.at(0).container, system.targets.at(1).container];
    const iods = [{ akey: Buffer.from('a'), type: IodType.SINGLE, size: 1, recxs: [] }];
    const put = (shard: VosContainer, dkey: string, epoch: bigint) =>
      shard.update({ oid: unit, flavours, epoch, flags: 0, dkey: Buffer.from(dkey), iods, values: [Buffer.alloc(1)] });
    await put(own, 'deleted', 1n);
    for (const shard of [own, standIn]) await put(shard, 'kept', 2n);
    let reads = 0;
    const outdated = outdatedDkeys({
      ...{ unit, cellRecords: 2, snapshots: [], aggregatedTo: 0n, epoch: EPOCH },
      own: (request) => vosShardExport(own, { ...request, oid: unit, flavours }),
      async current(request) {
        if (++reads === atRead) for (const shard of [own, standIn]) await put(shard, written, EPOCH + 1n);
        return vosShardExport(standIn, { ...request, oid: unit, flavours });
      },
    });
    const found: string[] = [];
    for await (const dkeys of outdated) found.push(...dkeys.map((dkey) => Buffer.from(dkey).toString()));
    expect(found).toEqual(['deleted']);
  });
});
