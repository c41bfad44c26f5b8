import { integerKey, type Container, type DaosObject, type ObjectCreateOptions } from '@daos/client';
import { DaosError, generateOid, objectClassByName, poolMapBuild, type ObjectId } from '@daos/common';
import { DcObject, NearIds, withBoundMark } from '@daos/object/dc';

import { FileSystem } from '../src/file_system.js';
import type { Superblock } from '../src/layout.js';

const FIRST_CHUNK = integerKey(1n);
const UUID = '01234567-89ab-4def-8123-456712345778';
const MIB = 1 << 20;
const SMALL = { bytes: 4000 };

/** The placement of a pool, without its servers. */
class Pool {
  entries = 0;
  listings = 0;
  queries = 0;
  /** The headroom of a target that is as full as the others. */
  slack = { dataBytes: 2 ** 36, indexBytes: 2 ** 32 };
  /** Bytes of first chunks, by target. */
  readonly used: number[];
  private lo = 0n;
  readonly cont: DcObject['cont'];

  constructor(
    ranks: number,
    targetsPerRank: number,
    private readonly redundancyFactor = 0,
  ) {
    const map = poolMapBuild({ ranks: Array.from({ length: ranks }, (_, rank) => rank), targetsPerRank });
    this.used = map.targets.map(() => 0);
    const call = async (): Promise<unknown> => {
      this.queries++;
      const dataBytes = this.used.map((_, target) => Math.max(0, this.slack.dataBytes - this.excessOf(target)));
      return { body: { dataBytes, indexBytes: this.used.map(() => this.slack.indexBytes) } };
    };
    this.cont = {
      uuid: UUID,
      cellRecords: 4096,
      pool: { map, system: {}, call },
      redundancyFactor,
      redundancyLevel: 1,
      objectVersion: 2,
    } as unknown as DcObject['cont'];
  }

  excessOf(target: number): number {
    return this.used[target]! - this.used.reduce((a, b) => a + b) / this.used.length;
  }

  client(): FileSystem {
    const { cont, redundancyFactor } = this;
    const listDkeys = (_: unknown, { limit }: { limit: number }) => {
      this.listings++;
      return Promise.resolve({ items: Array(Math.min(limit, this.entries)) });
    };
    const container = {
      allocFileOids: () => Promise.resolve(withBoundMark(UUID, ++this.lo)),
      nearIds: () => new NearIds(cont),
      objOpen: () => ({ listDkeys }),
      generateOid: (user: ObjectId, type: number, create: ObjectCreateOptions) => {
        const classId = objectClassByName(String(create.class))?.id ?? 0;
        return generateOid({ user, type, classId, redundancyFactor, ...cont.pool.map.space(1) });
      },
    };
    const superblock = { hints: '', fileClass: 0, directoryClass: 0, chunkSize: 1 << 20 } as Superblock;
    return new FileSystem(container as unknown as Container, superblock, true, { oid: { hi: 0n, lo: 0n } } as DaosObject);
  }

  /** Creates files in a directory, by default a new one. */
  async create(fs: FileSystem, count: number, kind: { bytes?: number; className?: string; name?: Buffer }, directory?: ObjectId) {
    const parent = { objectClass: 0, oid: directory ?? (await newDirectory(fs)) };
    const holder = new DcObject(this.cont, parent.oid, false);
    const files = [];
    for (let i = 0; i < count; i++) {
      const name = kind.name ?? Buffer.from(`f${this.entries++}`);
      const file = new DcObject(this.cont, await fs.newOid(parent, { isFile: true, name, ...kind }), false);
      const targets = file.placesOf(file.groupOf(FIRST_CHUNK)).map(({ targetId }) => targetId);
      for (const target of targets) this.used[target]! += kind.bytes || MIB;
      const isNear = holder.placesOf(0).every(({ targetId }) => targets.includes(targetId));
      files.push({ oid: file.oid, targets, isNear, isOnLeader: targets.includes(holder.leaderOf(name).targetId) });
    }
    return files;
  }
}

const newDirectory = (fs: FileSystem) => fs.newOid({ objectClass: 0 }, { isFile: false });
const nearOf = (files: { isNear: boolean }[]) => files.filter(({ isNear }) => isNear).length;

describe('the first chunk of a new file', () => {
  it.each([
    [1, 2, 0, 'SX'],
    [2, 8, 0, 'SX'],
    [3, 2, 1, 'RP_2GX'],
    [4, 2, 2, 'RP_3GX'],
  ])('is on the targets of its entry: %d ranks of %d targets, rd_fac %d', async (ranks, targets, factor, className) => {
    const pool = new Pool(ranks, targets, factor);
    const files = await pool.create(pool.client(), 200, { ...SMALL, className });
    expect(nearOf(files)).toBeGreaterThan(195);
    expect([new Set(files.map(({ oid }) => oid.hi)).size, pool.listings, pool.queries]).toEqual([200, 0, 1]);
  });

  it.each([
    [0, 'SX'],
    [1, 'RP_2GX'],
    [1, 'EC_2P1GX'],
  ])('is on the leader of its entry among 1,024 targets: rd_fac %d, %s', async (factor, className) => {
    const pool = new Pool(64, 16, factor);
    const fs = pool.client();
    const files = [];
    for (let i = 0; i < 50; i++) files.push(...(await pool.create(fs, 10, { ...SMALL, className })));
    expect(files.filter(({ isOnLeader }) => isOnLeader).length).toBeGreaterThan(480);
    expect(new Set(files.map(({ oid }) => oid.hi)).size).toBe(files.length);
  });

  it('is searched for among at most 96 IDs on average, however large its pool and directory', async () => {
    const pool = new Pool(128, 16);
    const fs = pool.client();
    const [oid, first] = [await newDirectory(fs), await fs.newOid({ objectClass: 0 }, { isFile: true })];
    const ids = new NearIds(pool.cont);
    let hi = 0n;
    for (let i = 0; i < 500; i++) ids.choose(first, { oid, dkey: Buffer.from('f') }, () => ({ hi: ++hi, lo: first.lo }));
    expect(hi).toBeLessThanOrEqual(32_768 + 500 * 96);
  });

  it.each([[{ bytes: 100_000 }], [{ className: 'S1' }], [{ className: 'S4' }]])('is anywhere if it may fill a target: %j', async (kind) => {
    const pool = new Pool(2, 8);
    expect(nearOf(await pool.create(pool.client(), 100, kind))).toBeLessThan(30);
  });

  it.each([
    [SMALL, 2048],
    [{}, 128],
  ])('is spread evenly once its directory has its share: %j, %d files', async (kind, share) => {
    const pool = new Pool(2, 4);
    const files = await pool.create(pool.client(), share + 8000, kind);
    expect(nearOf(files.slice(0, share))).toBe(share);
    for (let target = 0; target < 8; target++) {
      expect(Math.abs(files.slice(share).filter(({ targets }) => targets[0] === target).length - 1000)).toBeLessThan(200);
    }
  });

  it.each([1, 20, 400])('keeps to that share when many clients create %d files each', async (each) => {
    const pool = new Pool(2, 4);
    const directory = await newDirectory(pool.client());
    let near = 0;
    while (pool.entries < 2000) near += nearOf(await pool.create(pool.client(), each, {}, directory));
    expect(near).toBeLessThan(2000 / 8 + 2 * 128);
  });

  it('is with its entry in a small directory of another client, for a few listings', async () => {
    const pool = new Pool(2, 4);
    expect(nearOf(await pool.create(pool.client(), 500, SMALL, await newDirectory(pool.client())))).toBeGreaterThan(490);
    expect(pool.listings).toBe(7);
  });
});

describe('files that are written under one name and moved away', () => {
  const name = Buffer.from('part');

  describe.each([
    ['S1', 0],
    ['SX', 0],
    ['RP_2G1', 1],
  ])('in a directory of class %s', (className, factor) => {
    it.each([
      [400, 1, 1, {}],
      [10, 1, 100, {}],
      [1, 1, 1000, {}],
      [10, 1, 100, { bytes: 0 }],
      [6, 1, 1000, { bytes: 60_000 }],
      ...(className === 'SX' ? [] : [[1, 32, 30, {}] as [number, number, number, object]]),
    ])('fill no target: %d rounds of %d clients with %d files each, %j', async (rounds, clients, files, kind) => {
      const pool = new Pool(4, 2, factor);
      pool.slack.dataBytes = 12 * MIB;
      const directory = await pool.client().newOid({ objectClass: 0 }, { isFile: false, className });
      const job = (): Promise<unknown> => pool.create(pool.client(), files, { ...kind, name }, directory);
      for (let i = 0; i < rounds; i++) await Promise.all(Array.from({ length: clients }, job));
      // Chance alone has a standard deviation of up to 14 MiB.
      expect(pool.excessOf(new DcObject(pool.cont, directory, false).leaderOf(name).targetId)).toBeLessThan(90 * MIB);
      expect(pool.queries).toBeLessThanOrEqual(1 + rounds * clients * (1 + files / 64));
    });
  });

  it('spread when the index of the target is fuller than the others', async () => {
    const pool = new Pool(2, 8);
    pool.slack.indexBytes = 0;
    expect(nearOf(await pool.create(pool.client(), 100, SMALL))).toBeLessThan(30);
  });

  it('spread when the servers do not report their space', async () => {
    const pool = new Pool(2, 8);
    pool.cont.pool.call = () => Promise.reject(new DaosError('TIMEDOUT'));
    expect(nearOf(await pool.create(pool.client(), 100, SMALL))).toBeLessThan(30);
  });
});
