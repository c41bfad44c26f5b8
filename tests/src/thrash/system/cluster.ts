import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import { LocalSystem } from '@daos/local-app';

import { ENGINE_ENV, FAST_DETECTION } from '../../engine_env.js';
import type { Daemon } from '../../local/local_service.js';
import { oldCheckout } from '../../old_checkout.js';
import { CRASH } from '../model/conditions.js';
import type { Configuration } from '../plan.js';
import type { Deployment } from './deployment.js';
import type { Disks } from './disks.js';
import { programsOf, type Programs } from './programs.js';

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

/** Servers whose ranks and devices an administrator manages with `dmg`. */
export class Cluster implements Deployment {
  private readonly local: LocalSystem;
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
    const { ranks, targets, hasSpareRank, isPoolOld, isPoolSmall } = this.configuration;
    if (hasOwnFileSystems) for (let i = 0; i < ranks; i++) this.disks.mountFileSystem(local.folder.engineStorage(i));
    if (isPoolOld) this.earlier = this.systemOf(await earlierRelease(), undefined);
    await (this.earlier ?? local).start();
    const sizes = `--scm-size=${targets * POOL_MIB.metadata}MiB --nvme-size=${targets * POOL_MIB[isPoolSmall ? 'small' : 'large']}MiB`;
    await programs.run('dmg pool destroy --force --recursive tank');
    await programs.run(`dmg pool create tank ${sizes}${hasSpareRank ? ` --ranks=0-${ranks - 2}` : ''}`);
    await programs.run(`daos container create tank home --type=POSIX ${containerOptions(this.configuration)}`);
    if (this.earlier) {
      await this.earlier.stop();
      const { logDir } = local.folder;
      for (const name of readdirSync(logDir)) renameSync(join(logDir, name), join(logDir, EARLIER_LOG + name));
      for (const slot of this.disks.slots.flat()) slot.relink();
      await local.start();
    }
    // from now on, it restarts a killed agent
    void local.unexpectedExit();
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
      if (server.isRunning) continue;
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

  private systemOf(checkout: string, provider: string | undefined): LocalSystem {
    const { ranks, targets, hasServerPerRank, isPoolOld } = this.configuration;
    const status = (): object => {
      const processes = this.local.processes().map(({ name, pid, isRunning }) => ({ name, pid: isRunning ? pid : null }));
      return { state: 'running', pid: process.pid, addresses: {}, processes };
    };
    return new LocalSystem({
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

function containerOptions({ redundancy, hasChecksums }: Configuration): string {
  const properties = `--properties=rd_lvl:rank,rd_fac:${redundancy === 'none' ? 0 : 1},cksum:${hasChecksums ? 'crc32' : 'off'}`;
  return redundancy === 'none' ? properties : `${properties} --file-oclass=${redundancy === 'parity' ? 'EC_2P1GX' : 'RP_2GX'}`;
}
