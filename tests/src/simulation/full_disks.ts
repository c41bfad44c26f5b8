import { RankSet } from '@daos/control';
import type { dsPoolLookup } from '@daos/pool/ds';
import { InvariantError } from '@daos/simulation';

import type { Administrator } from './administrator.js';
import type { Cluster, Host } from './cluster.js';
import { POOL_UUID } from './control_plane.js';
import type { Newcomers } from './newcomers.js';

const POLL_MS = 2000;
/** After the other faults. It covers the restart of an engine that the system has excluded, a query that it loses, and an election. */
const RECOVERY_MS_MAX = 200_000;

/** The fault `fullDisk`. It outlasts the other faults, until the system has shown that it stops only writes. */
export class FullDisks {
  private readonly releases: (() => void)[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly admin: Administrator,
  ) {
    cluster.simulation.defineFault('fullDisk', (host) => void this.releases.push(...host.disks.map((disk) => disk.fill())));
  }

  /** For when the other faults have ended: every engine has to serve its pool, and a new program has to work. */
  async checkAndFree(newcomers: Newcomers): Promise<void> {
    if (this.releases.length === 0) return;
    const { simulation } = this.cluster;
    const deadlineMs = simulation.nowMs + RECOVERY_MS_MAX;
    for (let problems; (problems = await this.problems(newcomers).catch((error: unknown) => [String(error)])).length > 0;) {
      this.cluster.log(`full disks: ${problems.join('; ')}`);
      if (simulation.nowMs > deadlineMs) throw new InvariantError(`a full disk stops more than writes: ${problems.join('; ')}`);
      await this.admin.sleep(POLL_MS);
    }
    await newcomers.start().catch((error: unknown) => {
      throw new InvariantError(`a new program has failed on full disks: ${String(error)}`);
    });
    this.cluster.log('the disks have free space again');
    for (const release of this.releases.splice(0)) release();
  }

  /** Every rank has started the pool. Those in service have its map, and a lease, without which they would serve no shard. */
  private async problems(newcomers: Newcomers): Promise<string[]> {
    const { control, servers, settings } = this.cluster;
    if (control.readyRanks().length < servers.length) return ['an engine has not joined'];
    await this.admin.returnDevices();
    const { version, disabledRanks } = await this.admin.query();
    const behind = servers
      .slice(0, settings.ranks)
      .filter((host) => this.mapVersionOf(host) < version && !RankSet.parse(disabledRanks).has(host.id));
    if (behind.length === 0) await newcomers.readAllShards();
    return behind.map(({ name }) => `${name} has not adopted the pool map ${version}`);
  }

  /** Throws if the engine has not started the pool. */
  private mapVersionOf(host: Host): number {
    const running = this.cluster.engineOf(host);
    if (!running) return 0;
    const { engine, thread } = running;
    thread.enter();
    return thread.require<{ dsPoolLookup: typeof dsPoolLookup }>('@daos/pool/ds').dsPoolLookup(engine.xs, POOL_UUID).map?.version ?? 0;
  }
}
