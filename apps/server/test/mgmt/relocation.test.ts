import { JoinReq } from '@daos/proto/mgmt/svc';

import { fabricSecretOf, makeFabricSecret } from '../../src/system/fabric_secret.js';
import { planJoin } from '../../src/system/join.js';
import { isRelocated, localFabricUri, settleLocation } from '../../src/system/relocation.js';
import { SystemDb } from '../../src/system/system_db.js';
import { makeMember } from './records.js';

/** As 0.3.0 stores it. */
const RECORDED = { 'mgmt.replicas': 'a:1,b:1,c:1' };
const MEMBER = { ...makeMember(0), address: '10.0.0.1:1', fabricUri: 'ofi+tcp://10.0.0.1:2' };

async function database(attributes: Record<string, string>): Promise<SystemDb> {
  const db: SystemDb = new SystemDb(async (entry) => db.apply(entry));
  await db.commit(makeFabricSecret);
  await db.addMember(MEMBER);
  await db.setAttributes(attributes);
  return db;
}

it.each([
  ['new addresses behind the same names', false, RECORDED, 'a:1,b:1,c:1', '10.0.0.9:1'],
  ['a new replica', false, RECORDED, 'a:1,b:1,d:1', '10.0.0.9:1'],
  ['other names for the same hosts', false, RECORDED, 'a.x:1,b.x:1,c.x:1', '10.0.0.1:1'],
  ['an upgrade at a new address', false, {}, 'a:1,b:1,c:1', '10.0.0.9:1'],
  ['other hosts', true, RECORDED, 'd:1,e:1,f:1', '10.0.0.9:1'],
  ['other ports', true, RECORDED, 'a:7,b:7,c:7', '10.0.0.1:7'],
  ['an older database on another port', true, {}, '10.0.0.1:7', '10.0.0.1:7'],
])('%s: relocated is %s', async (_name, expected, attributes, replicas, ownAddress) => {
  expect(isRelocated((await database(attributes)).state, { replicas: replicas.split(','), ownAddress })).toBe(expected);
});

it('a relocated system drops its addresses and its secret, once, and admits its ranks from other hosts', async () => {
  const db = await database(RECORDED);
  const secret = fabricSecretOf(db.state);
  const location = { replicas: ['d:1'], ownAddress: '10.0.0.9:1' };
  expect([await settleLocation(db, location), await settleLocation(db, location)]).toEqual([true, false]);
  expect(fabricSecretOf(db.state)).not.toEqual(secret);
  expect(db.state.members).toMatchObject([{ state: 'Stopped', address: '255.255.255.255:1', fabricUri: 'ofi+tcp://255.255.255.255:2' }]);
  const request = JoinReq.fromPartial({ uuid: MEMBER.uuid, rank: 0, uri: 'ofi+tcp://10.0.0.9:2', srvFaultDomain: '/d' });
  expect(planJoin(db.state, request, location.ownAddress, false).rank).toBe(0);
});

it('a local engine keeps only a local URI', () => {
  expect(['x://127.0.0.1:2', 'x://203.0.113.77:2'].map(localFabricUri)).toEqual(['x://127.0.0.1:2', 'x://255.255.255.255:2']);
});

it('replaced storage, as 0.3.0 records it, takes its rank back', async () => {
  const db = await database({});
  const uuid = '11111111-2222-4333-8444-555555555555';
  await db.updateMember(0, () => JSON.parse(`{"replacedUuid":"${uuid}"}`) as object);
  const request = JoinReq.fromPartial({ uuid, rank: 0, uri: MEMBER.fabricUri, srvFaultDomain: MEMBER.faultDomain });
  expect(planJoin(db.state, request, MEMBER.address, false).change).toMatchObject({ member: { uuid, replacedUuid: undefined } });
});
