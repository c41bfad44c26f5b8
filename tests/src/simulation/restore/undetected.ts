// Restores that the ranks do not detect before they serve.
import type { PoolRollback, RollbackOptions, dsPoolAcceptRollback } from '@daos/pool/internal';
import { InvariantError } from '@daos/simulation';

import { Administrator } from '../administrator.js';
import type { Cluster, Host } from '../cluster.js';
import { imageOf } from '../devices/data_disks.js';
import { POOL_UUID } from '../control_plane.js';
import { Application } from './application.js';

const WITNESSED_MS = 5000;
const POLL_MS = 500;
const RUN_MS_MAX = 600_000;

/** All servers but one go back to one moment. The seed's remainder by 3 selects the case. */
export async function runUndetectedRestore(cluster: Cluster): Promise<Application['counts']> {
  const run = async (): Promise<Application['counts']> => {
    const admin = new Administrator(cluster);
    await admin.createPool();
    const application = await Application.start(cluster);
    await admin.sleep(WITNESSED_MS);
    const name = (['closeImages', 'lateRank', 'excludedRank'] as const)[cluster.simulation.seed % 3] ?? 'closeImages';
    await new UndetectedRestore(cluster, admin, application)[name]();
    return application.counts;
  };
  return cluster.simulation.complete('the restore', RUN_MS_MAX, run());
}

class UndetectedRestore {
  private readonly newest: Host;
  private progress: ReturnType<Application['progress']>[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly admin: Administrator,
    private readonly application: Application,
  ) {
    this.newest = cluster.servers[1] as Host;
  }

  /** The images are too close for the marks to tell. */
  async closeImages(): Promise<void> {
    await this.restoreOthers(0);
    this.newest.release();
    await this.accept(true);
    await this.check(false);
  }

  /** The newest rank starts when the others serve, and its data is kept. */
  async lateRank(): Promise<void> {
    await this.restoreOthers(WITNESSED_MS);
    await this.untilServing(this.cluster.servers.length - 1);
    this.newest.release();
    await this.accept(false);
    await this.check(false);
  }

  /** It starts when they have excluded it, and stays out, also after a restart of all. */
  async excludedRank(): Promise<void> {
    const { admin, newest, cluster } = this;
    await this.restoreOthers(WITNESSED_MS);
    while (!(await admin.query().catch(() => undefined))?.disabledTargets) await admin.sleep(POLL_MS);
    await admin.sleep(WITNESSED_MS);
    newest.release();
    await this.expectDiverged();
    for (const host of cluster.servers) host.hold();
    for (const host of cluster.servers) host.release();
    await this.expectDiverged();
    await this.check(true);
    if ((await this.command({ dryRun: true })).ranks.some(({ state }) => state !== 'current'))
      throw new InvariantError('a rank is not current');
  }

  private async expectDiverged(): Promise<void> {
    await this.admin.sleep(6 * WITNESSED_MS);
    const { ranks } = await this.command({ dryRun: true });
    const problems = (await this.admin.query()).health?.problems.map(({ text }) => text).join('; ') ?? '';
    if (ranks[this.newest.id]?.state !== 'diverged' || !problems.includes('writes that the pool has lost'))
      throw new InvariantError(`the newest rank is not held back: ${JSON.stringify(ranks)}; ${problems}`);
  }

  /** Leaves the newest server stopped. */
  private async restoreOthers(afterMs: number): Promise<void> {
    const { cluster, application, newest } = this;
    const images = new Map(cluster.servers.filter((host) => host !== newest).map((host) => [host, imageOf(host)]));
    const imaged = application.progress();
    await application.work();
    await this.admin.sleep(afterMs);
    this.progress = cluster.servers.slice(0, cluster.settings.ranks).map((host) => (host === newest ? application.progress() : imaged));
    for (const host of cluster.servers) host.hold();
    for (const [host, restore] of images) {
      restore();
      host.release();
    }
  }

  private async untilServing(count: number): Promise<void> {
    const { cluster, admin } = this;
    while (cluster.servers.filter((host) => cluster.engineOf(host)?.engine).length < count) await admin.sleep(POLL_MS);
    await admin.sleep(WITNESSED_MS);
  }

  private async accept(force: boolean): Promise<void> {
    await this.untilServing(this.cluster.servers.length);
    this.cluster.log(`detected: ${(await this.command({ dryRun: true })).state}`);
    while ((await this.command({ force })).state !== 'current') await this.admin.sleep(POLL_MS);
  }

  private async check(hasMapChanged: boolean): Promise<void> {
    await this.admin.afterRestore();
    await this.application.check({ progress: this.progress, behind: this.progress.length - 1, hasMapChanged });
  }

  private command(options: Partial<RollbackOptions>): Promise<PoolRollback> {
    const { engine, thread } = this.cluster.engineOf(this.newest) ?? {};
    if (!engine || !thread) throw new InvariantError(`${this.newest.name} has not started`);
    const pool = thread.require<{ dsPoolAcceptRollback: typeof dsPoolAcceptRollback }>('@daos/pool/internal');
    return thread.run(() => pool.dsPoolAcceptRollback(engine.xs, POOL_UUID, { dryRun: false, absentRanks: [], ...options }));
  }
}
