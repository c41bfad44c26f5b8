import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { Allowance, type QuotaCharge } from '../src/ds/quota/allowance.js';
import { QuotaVerdict } from '../src/types.js';

const [KIB, MIB] = [1024, 1024 * 1024];

/** Targets that store what their allowances admit, and a service that sums that. */
class Pool {
  fetches = 0;
  isReachable = true;
  readonly targets: { usage: { writtenBytes: number }; usedBytes: number; allowance: Allowance }[];

  constructor(
    public quotaBytes: number,
    targetCount: number,
  ) {
    this.targets = Array.from({ length: targetCount }, (_, index) => {
      const usage = { writtenBytes: 0 };
      const fetchState = async () => {
        this.fetches++;
        const { usedBytes, quotaBytes: quota } = this;
        await new Promise(setImmediate);
        for (const target of this.targets) target.allowance.notified(quota);
        if (!this.isReachable) throw new Error('unreachable');
        return {
          verdict: quota === 0 || usedBytes < quota ? QuotaVerdict.OPEN : QuotaVerdict.FULL,
          usedBytes,
          quotaBytes: quota,
          targetCount,
        };
      };
      const allowance = new Allowance('c', { usage, fetchState, count: async () => this.targets[index]!.usedBytes });
      if (quotaBytes > 0) allowance.notified();
      return { usage, usedBytes: 0, allowance };
    });
  }

  get usedBytes(): number {
    return this.targets.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
  }

  /** `ok`, or the DER name. */
  async write(index: number, bytes: number, kind: Partial<QuotaCharge> = {}, grows = true): Promise<string> {
    const target = this.targets[index]!;
    const charge = { bytes, isEssential: false, isGranted: false, ...kind };
    await target.allowance.prepare(charge);
    const refusal = target.allowance.refusal(charge);
    if (refusal) return refusal.catch(({ der }: { der: string }) => der);
    target.usage.writtenBytes += bytes;
    if (grows) target.usedBytes += bytes;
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
