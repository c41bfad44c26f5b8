import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { EPOCH_MAX, MapOp, poolMapBuild, poolMapUpdate, uuidGenerate, type PoolMap } from '@daos/common';
import { StorageHistory } from '@daos/rdb';

import { Divergence } from '../../src/ds/restore/divergence.js';
import { ImageRecord, placementOf } from '../../src/ds/restore/image_record.js';
import {
  keptReplica,
  mapOf,
  needsAcceptance,
  planRestore,
  suspectedRanks,
  tornContainers,
  type Survey,
} from '../../src/ds/restore/plan.js';
import { PlanFile } from '../../src/ds/restore/plan_file.js';
import type { RankImage } from '../../src/restore_rpc.js';

const MAP = poolMapBuild({ ranks: [0, 1, 2], targetsPerRank: 1 });
const EXCLUDED = poolMapUpdate(MAP, MapOp.EXCLUDE, [2]).map;
const REBUILT = poolMapUpdate(EXCLUDED, MapOp.FINISH_REBUILD, [2]).map;
const at = (seconds: number): bigint => BigInt(seconds) * 16_000_000_000n;
const knowing = (map: PoolMap) => ({ mapVersion: map.version, servedVersion: map.version, placement: placementOf(map) });

function current(seconds: number, changes: Partial<RankImage> = {}): RankImage {
  const flags = { isVerified: true, isRolledBack: false, isFenced: false, isFilling: false, isDiverged: false, startedFrom: EPOCH_MAX };
  return { ...flags, ...knowing(MAP), servedUntil: at(seconds), witnessed: [], term: 3, log: { term: 3, index: seconds }, ...changes };
}
const old = (seconds: number, changes: Partial<RankImage> = {}) => current(seconds, { isRolledBack: true, ...changes });
const surveyOf = (images: RankImage[], map = MAP): Survey => ({ map, images: new Map(images.entries()) });
const momentsOf = (survey: Survey) => planRestore(survey).ranks.map(({ moment }) => moment);

/** The redundancy factors with which a container is torn. */
function torn(survey: Survey, modifiedSeconds: number, lostObjects = 0, closed: { writerClosedAt?: bigint } = {}): number[] {
  return [0, 1, 2].filter((tolerance) => {
    const uuid = uuidGenerate();
    const state = { uuid, label: 'c', redundancyFactor: tolerance, redundancyLevel: 1, tolerance, healthyVersion: 1, unclean: undefined };
    return (
      tornContainers(planRestore(survey), [{ ...state, ...closed }], [{ uuid, lastModified: at(modifiedSeconds), lostObjects }]).length > 0
    );
  });
}

describe('the plan of a restore', () => {
  const staggered = surveyOf([old(100), old(200), current(300)]);

  it('is needed unless only an excluded minority is rolled back', () => {
    expect(needsAcceptance(surveyOf([current(9), current(9), current(9)]))).toBe(false);
    expect(needsAcceptance(surveyOf([current(9), current(9), old(5)], EXCLUDED))).toBe(false);
    expect(needsAcceptance(surveyOf([current(9), current(9), old(5)]))).toBe(true);
    expect(needsAcceptance(surveyOf([current(9), current(9, { log: undefined }), old(5)], EXCLUDED))).toBe(true);
  });

  it('is needed while a rank in service lacks the pool, and excludes it', () => {
    const survey = { ...surveyOf([current(9), current(9)]), emptyRanks: [2] };
    expect(needsAcceptance(survey)).toBe(true);
    expect(needsAcceptance({ ...survey, map: mapOf(planRestore(survey)) })).toBe(false);
  });

  it('is needed after an acceptance that ended before its plan was stored', () => {
    expect(needsAcceptance(surveyOf([current(9), current(9, { isFenced: true }), current(9)]))).toBe(true);
  });

  it('keeps the replica with the highest last term, and then the longest log', () => {
    expect(keptReplica(staggered)).toBe(2);
    expect(keptReplica(surveyOf([old(100), old(200, { log: { term: 4, index: 1 } }), current(300)]))).toBe(1);
    expect(() => keptReplica(surveyOf([current(1, { log: undefined })]))).toThrow('no running rank has a replica');
  });

  it('trusts a rank that stopped early only if the newest image has witnessed it', () => {
    expect(momentsOf(surveyOf([old(100), current(200), current(300)]))).toEqual([at(100), EPOCH_MAX, EPOCH_MAX]);
    expect(momentsOf(surveyOf([old(100), current(200), current(300, { log: undefined })]))).toEqual([at(100), at(200), EPOCH_MAX]);
  });

  it('calls a container torn if more ranks lack its last modification than it tolerates', () => {
    expect([50, 150, 250, 301].map((seconds) => torn(staggered, seconds))).toEqual([[], [0], [0, 1], [0, 1]]);
    expect(torn(staggered, 50, 1)).toEqual([0, 1, 2]);
  });

  it('calls a container torn that had a writer after too many images, although no image has its writes', () => {
    expect([60, 150, 250].map((seconds) => torn(staggered, 50, 0, { writerClosedAt: at(seconds) }))).toEqual([[], [0], [0, 1]]);
  });

  it('does not count on an image from before a rebuild, or of a rank that was being filled', () => {
    expect(torn(surveyOf([old(100), current(300, knowing(REBUILT))], REBUILT), 50)).toEqual([0]);
    // Such images may have no trace of the container at all.
    expect(torn(surveyOf([old(100), old(200), current(300, knowing(REBUILT))], REBUILT), 0)).toEqual([0, 1, 2]);
    const filling = surveyOf([old(100), old(200, { isFilling: true, servedVersion: 0 }), current(300)]);
    expect(momentsOf(filling)).toEqual([at(100), 0n, EPOCH_MAX]);
  });

  it('if forced, merges undetected images, and counts on each but the newest only up to its start', () => {
    const close = surveyOf([100, 101, 102].map((seconds) => current(300, { startedFrom: at(seconds) })));
    const forced = { ...close, force: true };
    expect([close, forced, { ...surveyOf([current(9), current(9)]), force: true }].map(needsAcceptance)).toEqual([false, true, false]);
    expect(momentsOf(forced)).toEqual([EPOCH_MAX, EPOCH_MAX, EPOCH_MAX]);
    expect([torn(forced, 50), torn(forced, 102)]).toEqual([[], [0, 1]]);
  });

  it('if forced, does not hold a writer against the newest image, although others have served for longer', () => {
    const images = [300, 300, 290].map((seconds, rank) => old(seconds, { startedFrom: at(100 + rank) }));
    expect(torn({ ...surveyOf(images), force: true }, 102, 0, { writerClosedAt: at(310) })).toEqual([0, 1]);
  });

  it('if forced, does not take a rank that is being refilled for the newest', () => {
    const map = poolMapUpdate(REBUILT, MapOp.REINT, [2]).map;
    const images = [101, 102].map((seconds) => current(300, { ...knowing(map), startedFrom: at(seconds) }));
    const survey = { ...surveyOf([...images, current(0, { ...knowing(map), isFilling: true })], map), force: true };
    expect([...suspectedRanks(survey).keys()]).toEqual([0]);
  });

  it('excludes an absent rank', () => {
    const survey = surveyOf([old(100), current(200)]);
    expect(mapOf(planRestore(survey)).disabledRanks()).toEqual([2]);
    expect(torn(survey, 150)).toEqual([0, 1]);
  });

  it('undoes an exclusion only if no serving rank has seen it', () => {
    const disabled = (second: RankImage) => mapOf(planRestore(surveyOf([old(100), second, current(300, knowing(EXCLUDED))], EXCLUDED)));
    expect(disabled(old(200)).disabledRanks()).toEqual([]);
    expect(disabled(current(400, knowing(EXCLUDED))).disabledRanks()).toEqual([2]);
  });

  it('is stored as version 0.3.0 stores it', async () => {
    const frozen = Buffer.from('94ce000186a3ce000186a1c4036d6170919302cf000000218711a000cf0000001dcd650000', 'hex');
    const plan = { term: 100_003, mapVersion: 100_001, map: Buffer.from('map'), ranks: [{ rank: 2, moment: at(9), completeUntil: at(8) }] };
    const directory = await mkdtemp(join(tmpdir(), 'daos-plan-'));
    try {
      const file = new PlanFile(directory);
      await writeFile(join(directory, 'restore_v1'), frozen);
      const read = (await file.read())!;
      expect({ ...read, map: Buffer.from(read.map) }).toEqual(plan);
      await file.remove();
      expect(await file.read()).toBeUndefined();
      await file.write(plan);
      expect(await readFile(join(directory, 'restore_v1'))).toEqual(frozen);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});

it('the record of an image, as version 0.3.0 stores it, changes only when the rank is known to be current', () => {
  const peers = new Map([
    [1, at(7)],
    [0xffff_ffff, 0x1_8000_0005n],
  ]);
  const record = new ImageRecord(new StorageHistory({ write: async () => undefined }, { own: at(9), peers }, () => at(10)), 1);
  record.follow(REBUILT);
  expect(record.read()).toEqual({ servedUntil: at(7), servedVersion: 1, isFilling: true, placement: 5 });
  record.advance(at(10));
  expect(record.read()).toEqual({ servedUntil: at(10), servedVersion: REBUILT.version, isFilling: false, placement: 1508027275 });
});

it('a divergence, as version 0.4.0 stores it, ends with the data, whatever late replies say', () => {
  const peers = new Map([
    [0, at(7)],
    [0xffff_fffe, 1n],
  ]);
  const divergence = new Divergence(new StorageHistory({ write: async () => undefined }, { own: at(9), peers }, () => at(10)));
  expect(divergence.isDiverged).toBe(true);
  divergence.clear();
  expect([divergence.reportedBy(0), divergence.isDiverged]).toEqual([false, false]);
});

it.each([
  ['goes back to its image', MAP, 7],
  ['keeps its time if it has served under another map', EXCLUDED, 20],
])('a rank that detects its rollback after it has served %s', (_name, map, seconds) => {
  const history = new StorageHistory({ write: async () => undefined }, { own: at(7), peers: new Map() }, () => at(10));
  new ImageRecord(history, 1).follow(MAP);
  const record = new ImageRecord(history, 1);
  record.follow(map);
  record.advance(at(20));
  record.rewind();
  expect([record.read().servedUntil, record.hasServedWithout(2, map)]).toEqual([at(seconds), map === EXCLUDED]);
});
