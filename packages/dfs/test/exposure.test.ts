import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { exposedMode, exposureOfAll, exposureOfCopy, mayOwn } from '../src/keyspace/exposure.js';
import { Access, permits, type Permissions } from '../src/rules/access.js';

const [FILE, DIRECTORY] = [0o100000, 0o040000];
const IDS = [1, 2, 3];
/** Every user with every set of groups, and one whom nothing names. */
const USERS = [...IDS, 9].flatMap((uid) =>
  Array.from({ length: 8 }, (_, set) => ({ uid, gid: 9, gids: [9, ...IDS.filter((_id, i) => set & (1 << i))] })),
);

function entry(random: Random, type: number): Permissions {
  const id = () => IDS[random.below(3)]!;
  const acl = Buffer.alloc(4 + 6 * 8);
  acl.writeUInt32LE(2);
  for (let i = 0; i < 6; i++) acl.set([1 << i, 0, random.below(8), 0, id()], 4 + 8 * i);
  return {
    inode: { mode: type | random.below(0o1000) | random.below(0o1000), uid: id(), gid: id() },
    acl: random.below(3) === 0 ? acl : undefined,
  };
}

describe('a copy', () => {
  it.each(seedsOf('exposure', 2))('never gains readers: DAOS_SEED=%d', (seed) => {
    const random = seededRandom(seed);
    let shared = 0;
    for (let round = 0; round < 1000; round++) {
      const sources = Array.from({ length: 1 + random.below(2) }, () => ({
        file: entry(random, FILE),
        above: Array.from({ length: random.below(3) }, () => entry(random, DIRECTORY)),
      }));
      const exposure = exposureOfAll(
        undefined,
        sources.map(({ file, above }) => exposureOfCopy(file, above)),
      );
      const { inode, acl } = entry(random, FILE);
      const copy = { inode: { ...inode, mode: exposedMode({ inode, acl }, exposure) }, acl };
      const readers = USERS.filter((user) => (user.uid === inode.uid ? mayOwn(user.uid, exposure) : permits(user, copy, Access.READ)));
      const gained = readers.filter(
        (user) =>
          !sources.every(
            ({ file, above }) => permits(user, file, Access.READ) && above.every((each) => permits(user, each, Access.SEARCH)),
          ),
      );
      expect({ round, gained }).toEqual({ round, gained: [] });
      if (readers.some(({ uid }) => uid !== inode.uid)) shared++;
    }
    expect(shared).toBeGreaterThan(50);
  });

  it('stays readable for its group only if that is the group of the source', () => {
    const file = (mode: number, gid: number) => ({ inode: { mode: FILE | mode, uid: 1, gid }, acl: undefined });
    expect([5, 6].map((gid) => exposedMode(file(0o644, gid), exposureOfCopy(file(0o640, 5))) & 0o777)).toEqual([0o640, 0o600]);
  });
});
