import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import { LocalSystem } from '@daos/local-app';

import { ENGINE_ENV, FAST_DETECTION } from '../../engine_env.js';
import type { Daemon } from '../../local/local_service.js';
import { PREVIOUS_RELEASE, oldCheckout } from '../../old_checkout.js';
import { CRASH } from '../model/conditions.js';
import { toleranceOf } from '../model/failures.js';
import type { Configuration } from '../plan.js';
import type { Deployment } from './deployment.js';
import type { Disks } from './disks.js';
import { programsOf, type Programs } from './programs.js';
import { createSecondPool } from './second_pool.js';

/** Its shards have no change log. */
const EARLIER_RELEASE = '01ccceaa';
/** Begins the names of its logs, which say nothing about the release under test. */
export const EARLIER_LOG = 'earlier.';
/** Of one target. */
const POOL_MIB = { metadata: 48, small: 96, large: 300 };

/** The checkout that makes the pool of `isPoolOld`. The first call on a host builds it, which takes minutes. */
export function earlierRelease(): Promise<string> {
  return oldCheckout(EARLIER_RELEASE, { isBundled: true });
}

/** The checkout that the servers of `hasPreviousServers` begin with; it is built likewise. */
export function previousRelease(): Promise<string> {
  return oldCheckout(PREVIOUS_RELEASE, { isBundled: true });
}

/** A system in which some servers run the programs of another checkout. */
class MixedSystem extends LocalSystem {
  /** By server. */
  readonly otherCheckouts = new Map<number, string>();

  override program(app: string, name: string, ...args: string[]): [string, ...string[]] {
    const [, checkout] = [...this.otherCheckouts].find(([server]) => args.includes(this.folder.serverConfig(server))) ?? [];
    return checkout === undefined ? super.program(app, name, ...args) : [join(programsOf(checkout), name), ...args];
  }

  /** `Cluster.start` creates it, after any offline upgrade: this client refuses servers before the previous release. */
  protected override createDefaultContainer(): Promise<void> {
    return Promise.resolve();
  }
}

/** Servers whose ranks and devices an administrator manages with `dmg`. */
export class Cluster implements Deployment {
  private readonly local: MixedSystem;
  /** The one that is down for its upgrade. */
  private upgrading: number | undefined;
  private earlier: LocalSystem | undefined;

  constructor(
    private readonly dir: string,
    checkout: string,
    private readonly disks: Disks,
    private readonly programs: Programs,
    private readonly configuration: Configuration,
  ) {
    this.local = this.systemOf(checkout, configuration.provider);
  }

  async start(hasOwnFileSystems: boolean): Promise<void> {
    const { local, programs } = this;
    const { ranks, targets, hasSpareRank, isPoolOld, isPoolSmall, hasPreviousServers } = this.configuration;
    if (hasPreviousServers) for (let i = 0; i < ranks; i++) local.otherCheckouts.set(i, await previousRelease());
    if (hasOwnFileSystems) for (let i = 0; i < ranks; i++) this.disks.mountFileSystem(local.folder.engineStorage(i));
    if (isPoolOld) this.earlier = this.systemOf(await earlierRelease(), undefined);
    await (this.earlier ?? local).start();
    const sizes = `--scm-size=${targets * POOL_MIB.metadata}MiB --nvme-size=${targets * POOL_MIB[isPoolSmall ? 'small' : 'large']}MiB`;
    await programs.run('dmg pool destroy --force --recursive tank');
    await programs.run(`dmg pool create tank ${sizes}${hasSpareRank ? ` --ranks=0-${ranks - 2}` : ''}`);
    if (this.earlier) {
      await this.earlier.stop();
      const { logDir } = local.folder;
      for (const name of readdirSync(logDir)) renameSync(join(logDir, name), join(logDir, EARLIER_LOG + name));
      for (const slot of this.disks.slots.flat()) slot.relink();
      await local.start();
    }
    await programs.run(`daos container create tank home --type=POSIX ${containerOptions(this.configuration)}`);
    if (this.configuration.hasSecondPool) await createSecondPool(programs, this.configuration);
    // from now on, it restarts a killed agent
    void local.unexpectedExit();
  }

  get previousServers(): number[] {
    return [...this.local.otherCheckouts.keys()];
  }

  get hasPreviousServer(): boolean {
    return this.previousServers.length > 0;
  }

  addressOf(server: number): string {
    return this.local.folder.serverAddress(server);
  }

  /** As `systemctl restart` after the installation of this release. */
  async upgradeServer(index: number, whileDown: () => Promise<void>): Promise<void> {
    const { local } = this;
    this.upgrading = index;
    await local.stopServer(index);
    local.otherCheckouts.delete(index);
    await whileDown();
    this.upgrading = undefined;
    local.startServer(index);
  }

  daemons(): Daemon[] {
    const engines = this.local.enginePids().map((pid) => ({ name: 'daos_engine', pid }));
    return [...engines, ...this.local.processes().filter(({ isRunning }) => isRunning)];
  }

  killHost(index: number): Promise<void> {
    return this.local.killServer(index);
  }

  async restartDead(): Promise<void> {
    const servers = this.local.processes().filter(({ name }) => name.startsWith('daos_server'));
    for (const [index, server] of servers.entries()) {
      if (server.isRunning || index === this.upgrading) continue;
      this.programs.logEnd(await server.describeEnd());
      this.local.startServer(index);
    }
  }

  async close(): Promise<void> {
    for (const system of [this.earlier, this.local]) {
      system?.cancelStart();
      await system?.killAll();
    }
  }

  private systemOf(checkout: string, provider: string | undefined): MixedSystem {
    const { ranks, targets, hasServerPerRank, isPoolOld } = this.configuration;
    const status = (): object => {
      const processes = this.local.processes().map(({ name, pid, isRunning }) => ({ name, pid: isRunning ? pid : null }));
      return { state: 'running', pid: process.pid, addresses: {}, processes };
    };
    return new MixedSystem({
      dir: this.dir,
      programsDir: programsOf(checkout),
      ...(hasServerPerRank ? { servers: ranks } : { engines: ranks }),
      targets,
      provider,
      // of the default pool, which only the first start creates
      capacity: isPoolOld && provider !== undefined ? undefined : 1n,
      engineEnv: { ...ENGINE_ENV, ...FAST_DETECTION },
      dataTier: (engine) => this.disks.dataTier(engine),
      onStep: (step) => void (CRASH.test(step) && this.programs.logEnd(step)),
      onRequest: async () => JSON.stringify(status()),
    });
  }
}

function containerOptions(configuration: Configuration): string {
  const { redundancy, hasChecksums, hasSmallChunks } = configuration;
  const failures = toleranceOf(configuration);
  // With parity, a chunk is one stripe.
  const chunks = hasSmallChunks ? `--chunk-size=${redundancy === 'parity' ? 256 : 64}KiB ` : '';
  const properties = `${chunks}--properties=rd_lvl:rank,rd_fac:${failures},cksum:${hasChecksums ? 'crc32' : 'off'}`;
  return redundancy === 'none' ? properties : `${properties} --file-oclass=${redundancy === 'parity' ? `EC_2P${failures}GX` : 'RP_2GX'}`;
}
