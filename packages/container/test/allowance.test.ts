import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { Allowance, type QuotaCharge } from '../src/ds/quota/allowance.js';
import { ReclaimLag } from '../src/ds/quota/reclaim_lag.js';

const [KIB, MIB] = [1024, 1024 * 1024];
const OVERWRITE = { addsUse: () => false, canWait: () => true };

/** Targets that store what their allowances admit, and a service that sums that. */
class Pool {
  fetches = 0;
  isReachable = true;
  isReclaiming = false;
  previous = { usedBytes: 0, retainedBytes: 0 };
  readonly lag = { isBehind: false };
  readonly targets: { usage: { writtenBytes: number; usedBytes: number; retainedBytes: number }; allowance: Allowance }[];

  constructor(
    public quotaBytes: number,
    targetCount: number,
    totalQuotaBytes = 0,
  ) {
    this.targets = Array.from({ length: targetCount }, () => {
      const usage = { writtenBytes: 0, usedBytes: 0, retainedBytes: 0 };
      const fetchState = async () => {
        this.fetches++;
        const { usedBytes, retainedBytes, isReclaiming, quotaBytes: quota } = this;
        await new Promise(setImmediate);
        for (const target of this.targets) target.allowance.notified(quota, totalQuotaBytes);
        for (const { allowance: other } of this.targets) other.observed({ ...this.previous, quotaBytes: quota, totalQuotaBytes });
        this.previous = { usedBytes, retainedBytes };
        if (!this.isReachable) throw new Error('unreachable');
        return { usedBytes, retainedBytes, quotaBytes: quota, totalQuotaBytes, isReclaiming, targetCount, cellRecords: 0 };
      };
      const allowance = new Allowance('c', { usage, fetchState, lag: this.lag });
      if (quotaBytes > 0) allowance.notified();
      return { usage, allowance };
    });
  }

  get usedBytes(): number {
    return this.targets.reduce((sum, { usage }) => sum + usage.usedBytes, 0);
  }

  get retainedBytes(): number {
    return this.targets.reduce((sum, { usage }) => sum + usage.retainedBytes, 0);
  }

  /** `ok`, or the DER name. */
  async write(index: number, bytes: number, kind: Partial<QuotaCharge> = {}, grows = true): Promise<string> {
    const target = this.targets[index]!;
    const charge = { bytes, isEssential: false, isGranted: false, ...kind };
    await target.allowance.prepare(charge);
    const refusal = target.allowance.refusal(charge);
    if (refusal) return refusal.catch(({ der }: { der: string }) => der);
    if (grows) target.usage.writtenBytes += bytes;
    target.usage[grows ? 'usedBytes' : 'retainedBytes'] += bytes;
    return 'ok';
  }

  async fill(index: number, kind: Partial<QuotaCharge> = {}, bytes = 64 * KIB): Promise<void> {
    while ((await this.write(index, bytes, kind)) !== 'QUOTA_LIMIT');
  }
}

describe('allowances', () => {
  it.each(seedsOf('allowance', 10))('refuse no write below the quota, and bound the overshoot (seed %d)', async (seed) => {
    const random = seededRandom(seed);
    const pool = new Pool((1 + random.below(500)) * MIB, 1 + random.below(16));
    const { length } = pool.targets;
    // all take their largest slices and keep them, while one fills the container
    for (let index = 0; index < length; index++) await pool.write(index, 1);
    await pool.fill(random.below(length));
    expect(pool.usedBytes).toBeGreaterThanOrEqual(pool.quotaBytes);
    await Promise.all(pool.targets.flatMap((_, index) => [pool.fill(index), pool.fill(index)]));
    expect(pool.usedBytes - pool.quotaBytes).toBeLessThanOrEqual(Math.max(pool.quotaBytes / 40, length * 512 * KIB) + length * 64 * KIB);
  });

  it('ask once per half slice and not per write, and never without a quota', async () => {
    const [limited, unlimited] = [new Pool(4096 * MIB, 4), new Pool(0, 4)];
    for (let n = 0; n < 10_000; n++) {
      await Promise.all([limited.write(0, 4 * KIB), unlimited.write(0, 4 * KIB)]);
      if (n % 100 === 0) await new Promise(setImmediate);
    }
    // 40 MB in slices of 25.6 MiB
    expect([limited.fetches, unlimited.fetches, limited.usedBytes]).toEqual([4, 0, 40_000 * KIB]);
  });

  it('follow a quota that is raised, lowered or removed', async () => {
    const pool = new Pool(8 * MIB, 1);
    await pool.fill(0);
    const outcomes = [];
    for (const quotaBytes of [64 * MIB, MIB, 0]) {
      pool.targets[0]!.allowance.notified((pool.quotaBytes = quotaBytes));
      outcomes.push(await pool.write(0, KIB));
    }
    expect(outcomes).toEqual(['ok', 'QUOTA_LIMIT', 'ok']);
  });

  it('admit at the quota what adds no use, without asking', async () => {
    const pool = new Pool(8 * MIB, 1);
    await pool.fill(0);
    const { fetches } = pool;
    for (let n = 0; n < 100; n++) expect(await pool.write(0, MIB, OVERWRITE, false)).toBe('ok');
    expect([pool.fetches, await pool.write(0, 1)]).toEqual([fetches, 'QUOTA_LIMIT']);
  });

  it('stop overwrites at the total quota, and make them wait while old versions are being reclaimed', async () => {
    const pool = new Pool(8 * MIB, 1, 24 * MIB);
    await pool.fill(0);
    for (let n = 0; n < 1000; n++) await pool.write(0, 64 * KIB, OVERWRITE, false);
    expect(Math.floor((pool.usedBytes + pool.retainedBytes) / MIB)).toBe(24);
    const overwrite = (canWait = true) => pool.write(0, KIB, { ...OVERWRITE, canWait: () => canWait }, false);
    expect([await overwrite(), await pool.write(0, 100, { isEssential: true }, false)]).toEqual(['QUOTA_LIMIT', 'ok']);
    pool.isReclaiming = true;
    expect([await overwrite(), await overwrite(false)]).toEqual(['UPDATE_AGAIN', 'QUOTA_LIMIT']);
    pool.targets[0]!.usage.retainedBytes = 0;
    expect(await overwrite()).toBe('ok');
  });

  it.each([6, 12])('let a stream of large writes pass without a wait, with 400 MiB on %d targets', async (targetCount) => {
    const pool = new Pool(400 * MIB, targetCount);
    for (let n = 0; n < 8; n++) await pool.write(0, MIB);
    expect(pool.fetches).toBe(2);
  });

  it('grant a client as much on 128 targets as on 6', async () => {
    for (const pool of [new Pool(64 * MIB, 6), new Pool(64 * MIB, 128)]) {
      await pool.write(0, 1);
      expect(pool.targets[0]!.allowance.grant('holder', 32 * MIB, 0)).toBe(2 * MIB);
    }
  });

  it('make a container without limits wait while it outruns reclamation, but for what cannot wait', async () => {
    const pool = new Pool(0, 1);
    const { allowance } = pool.targets[0]!;
    pool.lag.isBehind = true;
    const kinds = [{}, { isGranted: true }, { isEssential: true }, { canWait: () => false }];
    expect(await Promise.all(kinds.map((kind) => pool.write(0, KIB, { ...OVERWRITE, ...kind })))).toEqual([
      'UPDATE_AGAIN',
      'ok',
      'ok',
      'ok',
    ]);
    expect([allowance.isLimited, allowance.grant('holder', MIB, 0), pool.fetches]).toEqual([true, 0, 0]);
  });

  it('make writers retry while the service does not reply', async () => {
    const pool = new Pool(8 * MIB, 1);
    pool.isReachable = false;
    expect(await pool.write(0, KIB)).toBe('UPDATE_AGAIN');
  });

  it('admit any number of removals that add nothing, and few that only pretend to remove', async () => {
    const pool = new Pool(8 * MIB, 1);
    await pool.fill(0);
    const { usedBytes } = pool;
    const outcomes = new Set<string>();
    for (let n = 0; n < 20_000; n++) outcomes.add(await pool.write(0, 100, { isEssential: true }, false));
    expect([...outcomes]).toEqual(['ok']);
    await pool.fill(0, { isEssential: true }, 8 * KIB);
    expect(pool.usedBytes - usedBytes).toBeLessThanOrEqual(3 * MIB);
  });

  it('admit what frees space after amendments have spent their reserve, and little that only claims to', async () => {
    const pool = new Pool(8 * MIB, 1);
    await pool.fill(0);
    await pool.fill(0, { isEssential: true }, 8 * KIB);
    const outcomes = new Set<string>();
    for (let n = 0; n < 200; n++) outcomes.add(await pool.write(0, 200 * KIB, { isFreeing: true }, false));
    expect([...outcomes]).toEqual(['ok']);
    await pool.fill(0, { isFreeing: true }, 8 * KIB);
    expect(pool.usedBytes).toBeLessThanOrEqual(30 * MIB);
  });

  it('admit what frees space after a rollback has multiplied the use', async () => {
    const pool = new Pool(8 * MIB, 1);
    await pool.fill(0);
    const { usage } = pool.targets[0]!;
    usage.usedBytes += 500 * MIB;
    const outcomes = new Set<string>();
    for (let n = 0; n < 1000; n++) {
      outcomes.add(await pool.write(0, 8 * KIB, { isFreeing: true }));
      usage.usedBytes -= 100 * KIB;
    }
    expect([...outcomes]).toEqual(['ok']);
  });

  it('admit what a client has acknowledged under a grant, and no more than that', async () => {
    const pool = new Pool(1024 * MIB, 1);
    const { allowance } = pool.targets[0]!;
    await pool.write(0, 1);
    const granted = allowance.grant('holder', 32 * MIB, 0);
    await pool.fill(0);
    const { usedBytes } = pool;
    expect(allowance.grant('holder', 32 * MIB, granted)).toBe(0);
    await pool.fill(0, { isGranted: true });
    expect(granted).toBeGreaterThan(MIB);
    expect(Math.ceil(granted / (64 * KIB)) * 64 * KIB).toBe(pool.usedBytes - usedBytes);
  });
});

it.each([
  [400, 300, true, true],
  [100, 300, true, false],
  [600, 400, true, false],
  [400, 300, false, false],
])('with a backlog of %d MiB, %d of 1000 free, reclaimable: %s, a container waits: %s', (backlog, free, isReclaimable, waits) => {
  const lag = new ReclaimLag({
    usage: { supersededBytes: (above) => (above === 7n ? backlog : 1000) * MIB },
    tiers: () => [{ totalBytes: 1000 * MIB, freeBytes: free * MIB, systemBytes: 0 }],
    reclaimedTo: () => 7n,
    reclaim: () => isReclaimable,
  });
  expect(lag.isBehind).toBe(waits);
});
