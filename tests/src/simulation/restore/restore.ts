import type { dsPoolAcceptRollback } from '@daos/pool/internal';

import { Administrator } from '../administrator.js';
import type { Cluster, Host } from '../cluster.js';
import { imageOf } from '../devices/data_disks.js';
import { POOL_UUID } from '../control_plane.js';
import { pick } from '../workloads/workload.js';
import { Application } from './application.js';

/** Between two moments: enough to be detected, or also for aggregation. */
const GAPS_MS = [5000, 5000, 45_000];
/** An image is taken this long at most after modifications have begun, so it catches transactions in every phase. */
const IMAGE_DELAY_MS_MAX = 80;
const POLL_MS = 500;
const CALL_MS_MAX = 60_000;
const RUN_MS_MAX = 1_500_000;

interface Image {
  readonly restore: () => void;
  readonly moment: number;
  readonly progress: ReturnType<Application['progress']>;
}

/** Images any subset of the servers at different moments, restores them, accepts the rollback despite crashes, and checks the data. */
export async function runRestore(cluster: Cluster): Promise<Application['counts']> {
  return cluster.simulation.complete('the restore', RUN_MS_MAX, new Restore(cluster).run());
}

class Restore {
  private readonly admin: Administrator;
  private readonly images = new Map<Host, Image>();
  private hasMapChanged = false;

  constructor(private readonly cluster: Cluster) {
    this.admin = new Administrator(cluster);
  }

  async run(): Promise<Application['counts']> {
    const { cluster, admin, images } = this;
    await admin.createPool();
    const application = await Application.start(cluster);
    await this.takeImages(application);
    await this.pause();
    await application.work();
    await this.pause();
    const ranks = cluster.servers.slice(0, this.hasMapChanged ? undefined : cluster.settings.ranks);
    const progress = ranks.map((host) => images.get(host)?.progress ?? application.progress());
    const moments = ranks.map((host) => images.get(host)?.moment ?? Infinity);
    this.restoreImages();
    await this.accept();
    await admin.afterRestore();
    const behind = moments.filter((moment) => moment < Math.max(...moments)).length;
    const unhealthy = await application.check({ progress, behind, hasMapChanged: this.hasMapChanged });
    cluster.log(`RESTORED: ${behind} ranks were behind, and ${unhealthy} containers are unhealthy`);
    await admin.untilEmpty();
    return application.counts;
  }

  private async takeImages(application: Application): Promise<void> {
    const { servers, simulation } = this.cluster;
    const { random } = simulation;
    const spared = pick(random, [0, 0, 2]);
    const momentOf = servers.map(() => random.below(servers.length + spared));
    const [isCold, changesMap] = [random.below(4) === 0, random.below(4) === 0];
    for (const moment of servers.keys()) {
      const hosts = servers.filter(({ id }) => momentOf[id] === moment);
      if (hosts.length === 0) continue;
      const copy = (host: Host): void => {
        this.cluster.log(`IMAGE of ${host.name}`);
        this.images.set(host, { restore: imageOf(host), moment, progress: application.progress() });
      };
      await this.pause();
      const working = application.work();
      await this.admin.sleep(IMAGE_DELAY_MS_MAX * random.next() ** 2);
      if (isCold) await this.whileStopped(hosts, () => hosts.forEach(copy));
      else hosts.forEach(copy);
      await working;
      if (changesMap) await this.changeMap();
    }
  }

  private async whileStopped(hosts: readonly Host[], work: () => void): Promise<void> {
    this.hasMapChanged = true;
    await Promise.all(hosts.map((host) => new Promise<void>((stopped) => this.cluster.stop(host, stopped))));
    work();
    for (const host of hosts) host.release();
  }

  private async changeMap(): Promise<void> {
    const { settings, simulation } = this.cluster;
    const [how, rank] = [pick(simulation.random, ['exclude', 'drain', 'add'] as const), simulation.random.below(settings.ranks)];
    this.hasMapChanged = true;
    if (how !== 'add') await this.admin.remove(rank, how);
    else await (settings.hasSpare ? this.admin.extend(settings.ranks) : this.admin.reintegrate(rank));
  }

  /** The other servers lose power too, or keep running. */
  private restoreImages(): void {
    const { servers, simulation, control } = this.cluster;
    this.cluster.log('RESTORE');
    for (const host of simulation.random.below(2) === 0 ? servers : this.images.keys()) {
      host.hold();
      this.images.get(host)?.restore();
      host.release();
    }
    if (this.images.size === servers.length) control.poolService = { ranks: [...servers.keys()], term: 0n };
  }

  /** Repeats the command until the pool is current. */
  private async accept(): Promise<void> {
    const { cluster, admin } = this;
    const { random } = cluster.simulation;
    await admin.sleep(pick(random, [0, 2000, 30_000]));
    for (let crashes = pick(random, [0, 0, 1, 3]); ; await admin.sleep(POLL_MS)) {
      const isReady = cluster.control.readyRanks().length === cluster.servers.length;
      const command = Promise.race([this.command(pick(random, cluster.servers)).catch(String), admin.sleep(CALL_MS_MAX)]);
      const isCrashing = isReady && crashes-- > 0;
      if (isCrashing) await this.crashSoon();
      const state = await command;
      cluster.log(`dmg system accept-rollback: ${state}`);
      if (state === 'current' && !isCrashing) return;
    }
  }

  private async crashSoon(): Promise<void> {
    const { servers, simulation } = this.cluster;
    await this.admin.sleep(POLL_MS * simulation.random.next() ** 2);
    const host = pick(simulation.random, servers);
    this.cluster.log(`FAULT crash ${host.name}`);
    host.hold();
    host.release();
  }

  private async command(host: Host): Promise<string> {
    const { engine, thread } = this.cluster.engineOf(host) ?? {};
    if (!engine || !thread) return `${host.name} is starting`;
    const pool = thread.require<{ dsPoolAcceptRollback: typeof dsPoolAcceptRollback }>('@daos/pool/internal');
    const { state, problem } = await thread.run(() => pool.dsPoolAcceptRollback(engine.xs, POOL_UUID, { dryRun: false, absentRanks: [] }));
    return problem ?? state;
  }

  private pause(): Promise<void> {
    return this.admin.sleep(pick(this.cluster.simulation.random, GAPS_MS));
  }
}
