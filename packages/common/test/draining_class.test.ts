import { ObjectType, generateOid, objectClassParse, objectIdClass } from '../src/index.js';

function groupsOf(name: string, targetCount: number, drainingCount: number): number {
  const space = { domainCount: 3, targetCount, drainingCount, redundancyFactor: 1 };
  const object = { user: { hi: 0n, lo: 1n }, type: ObjectType.ARRAY_BYTE, classId: objectClassParse(name)!.id, hints: 0 };
  return objectIdClass(generateOid({ ...object, ...space })).groupCount;
}

it('counts draining targets for whether a class fits, but not for its number of groups', () => {
  expect([groupsOf('EC_2P1GX', 2, 1), groupsOf('RP_2GX', 2, 8)]).toEqual([1, 1]);
  expect(() => groupsOf('EC_2P1GX', 2, 0)).toThrow('needs 3 targets');
});

it('fits one group of replicas into a pool that has its fault domains, however many targets are out', () => {
  expect([groupsOf('RP_2GX', 1, 0), groupsOf('RP_3G1', 2, 0)]).toEqual([1, 1]);
  expect(() => groupsOf('RP_4G1', 8, 0)).toThrow('needs 4 fault domains');
  expect(() => groupsOf('RP_2G2', 3, 0)).toThrow('needs 4 targets');
});
