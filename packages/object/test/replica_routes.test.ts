import { DaosError, type DerName } from '@daos/common';
import type { ShardPlace } from '@daos/placement';

import { leaderOf, LeaderRoute, ReadRoute, SilentRanks, type ReplicaSource } from '../src/dc/replicas.js';

/** A replica on the rank and shard of that number. */
function replica(rank: number, change: Partial<ShardPlace> = {}): ShardPlace {
  return { shard: rank, rank, target: 1, targetId: 10 * rank, failSeq: 1, rebuilding: false, reintegrating: false, ...change };
}

function sourceOf(replicas: readonly ShardPlace[], isFresh = false): ReplicaSource {
  return { subject: 'object 1.2', replicas, silentRanks: new SilentRanks(), isFresh };
}

const error = (der: DerName): DaosError => new DaosError(der);

describe('the leader of a group', () => {
  it('is chosen by the hash of the dkey, so that all replicas lead some', () => {
    const replicas = [replica(0), replica(1), replica(2)];
    expect([0n, 1n, 2n, 3n].map((hash) => leaderOf(sourceOf(replicas), hash).rank)).toEqual([0, 1, 2, 0]);
  });

  it('is one that has served longest, and is not being filled', () => {
    const replicas = [
      replica(0, { failSeq: 7 }),
      replica(1, { rebuilding: true }),
      replica(2),
      replica(3, { reintegrating: true }),
      replica(4, { shard: -1 }),
    ];
    expect([0n, 1n, 2n, 3n, 4n].map((hash) => leaderOf(sourceOf(replicas), hash).rank)).toEqual([2, 2, 2, 2, 2]);
    expect(() => leaderOf(sourceOf([replica(0, { rebuilding: true })]), 0n)).toThrow(/DER_IO.*object 1\.2/);
  });

  it('gets modifications, and hears who else makes them: also replicas that are being filled', () => {
    const replicas = [replica(0), replica(1), replica(2, { rebuilding: true }), replica(3, { shard: -1 })];
    const route = new LeaderRoute({ subject: 'object 1.2', placesOf: () => replicas }, 0, 1n);
    expect(route.address()).toEqual({ shard: 1, endpoint: { rank: 1, tag: 3 } });
    expect(route.participants).toEqual([1, 1, 1, 0, 1, 0, 2, 1, 2]);
  });
});

describe('a read', () => {
  const ranks = (route: ReadRoute, errors: readonly DerName[]): number[] => {
    const asked = [route.address().endpoint.rank];
    for (const der of errors) {
      if (!route.turnsFrom(error(der))) break;
      asked.push(route.address().endpoint.rank);
    }
    return asked;
  };

  it('goes to each replica once when one after the other fails, and then fails itself', () => {
    const route = new ReadRoute(() => sourceOf([replica(0), replica(1), replica(2)]), 0n);
    expect(ranks(route, ['CSUM', 'UNREACH', 'NVME_IO', 'CSUM']).sort()).toEqual([0, 1, 2]);
  });

  it('is not sent on for an answer that any replica would give', () => {
    const route = new ReadRoute(() => sourceOf([replica(0), replica(1)]), 0n);
    expect(ranks(route, ['NONEXIST'])).toHaveLength(1);
  });

  it('goes to the leader when a modification is not decided where it went, and waits there', () => {
    const route = new ReadRoute(() => sourceOf([replica(0), replica(1), replica(2)]), 2n);
    route.address();
    expect(route.turnsFrom(error('INPROGRESS'))).toBe(true);
    expect(route.address().endpoint.rank).toBe(2);
    expect(route.turnsFrom(error('INPROGRESS'))).toBe(false);
    expect(route.address().endpoint.rank).toBe(2);
  });

  it('goes to the leader right after a write through the same handle', () => {
    for (let i = 0; i < 20; i++) {
      expect(new ReadRoute(() => sourceOf([replica(0), replica(1), replica(2)], true), 1n).address().endpoint.rank).toBe(1);
    }
  });

  it('does not begin with a rank that did not answer the one before', () => {
    const source = sourceOf([replica(0), replica(1)]);
    source.silentRanks.add(0);
    for (let i = 0; i < 20; i++) expect(new ReadRoute(() => source, 0n).address().endpoint.rank).toBe(1);
  });

  it('can be followed by a message to the same replica', () => {
    const route = new ReadRoute(() => sourceOf([replica(0), replica(1), replica(2)]), 0n);
    const address = route.address();
    expect(route.same().address()).toEqual(address);
  });
});
