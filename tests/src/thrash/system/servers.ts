import { join } from 'node:path';

import { ControlClient, loadControlConfig, poolQuery, smdQuery, systemQuery, type PoolInfo } from '@daos/control';
import { assert } from '@daos/gurt';
import { LocalSystem } from '@daos/local-app';
import { NvmeDevState } from '@daos/proto/ctl/smd';

import { ENGINE_ENV, FAST_DETECTION } from '../../engine_env.js';
import { oldCheckout } from '../../old_checkout.js';
import type { Configuration } from '../plan.js';
import { Disks } from './disks.js';
import { Programs, programsOf, sendSignal } from './programs.js';

/** Its shards have no change log. */
const EARLIER_RELEASE = '01ccceaa';
/** Of one target. */
const POOL_MIB = { metadata: 48, small: 96, large: 300 };
const QUERY = { timeoutMs: 15_000 };

export interface Device {
  readonly uuid: string;
  readonly host: string;
  readonly rank: number;
  readonly path: string;
  readonly isUsed: boolean;
  readonly isFaulty: boolean;
}

/** The servers, engines and agent of one seed, with the pool `tank`, and what an administrator can ask them. */
export class Servers {
  readonly disks: Disks;
  readonly local: LocalSystem;
  readonly programs: Programs;
  private earlier: LocalSystem | undefined;
  private client: ControlClient | undefined;

  constructor(
    private readonly dir: string,
    checkout: string,
    private readonly configuration: Configuration,
  ) {
    this.disks = new Disks(join(dir, 'disks'), configuration);
    this.local = this.systemOf(checkout, configuration.provider);
    this.programs = new Programs(checkout, this.local.folder);
  }

  async start(hasOwnFileSystems: boolean): Promise<void> {
    const { local, programs } = this;
    const { ranks, targets, hasSpareRank, isPoolOld, isPoolSmall } = this.configuration;
    if (hasOwnFileSystems) for (let i = 0; i < ranks; i++) this.disks.mountFileSystem(local.folder.engineStorage(i));
    if (isPoolOld) this.earlier = this.systemOf(await oldCheckout(EARLIER_RELEASE, { isBundled: true }), undefined);
    await (this.earlier ?? local).start();
    const sizes = `--scm-size=${targets * POOL_MIB.metadata}MiB --nvme-size=${targets * POOL_MIB[isPoolSmall ? 'small' : 'large']}MiB`;
    await programs.run('dmg pool destroy --force --recursive tank');
    await programs.run(`dmg pool create tank ${sizes}${hasSpareRank ? ` --ranks=0-${ranks - 2}` : ''}`);
    await programs.run(`daos container create tank home --type=POSIX ${containerOptions(this.configuration)}`);
    if (this.earlier) {
      await this.earlier.stop();
      for (const slot of this.disks.slots.flat()) slot.relink();
      await local.start();
    }
    this.client = new ControlClient(await loadControlConfig(local.controlConfig));
    // from now on, it restarts a killed agent
    void local.unexpectedExit();
  }

  async pool(): Promise<PoolInfo> {
    return poolQuery(this.control, 'tank', ['space', 'rebuild', 'disabled_engines'], { ...QUERY, health: true });
  }

  async absentRanks(): Promise<number[]> {
    const { members } = await systemQuery(this.control);
    return members.filter(({ state }) => state !== 'joined').map(({ rank }) => rank);
  }

  async devices(): Promise<Device[]> {
    const { answers } = await smdQuery(this.control, { about: 'devices' });
    return answers.flatMap(({ host, response }) =>
      response.ranks.flatMap(({ rank, devices }) =>
        devices.map(({ uuid, tgtIds, ctrlr }) => {
          const isUsed = tgtIds.length > 0;
          return { uuid, host, rank, path: ctrlr?.pciAddr ?? '', isUsed, isFaulty: isUsed && ctrlr?.devState !== NvmeDevState.NORMAL };
        }),
      ),
    );
  }

  /** As systemd would. */
  restartDead(): void {
    const servers = this.local.processes().filter(({ name }) => name.startsWith('daos_server'));
    for (const [index, { isRunning }] of servers.entries()) if (!isRunning) this.local.startServer(index);
  }

  /** Runs synchronous work while no engine writes. */
  frozen<T>(work: () => T): T {
    const pids = this.local.enginePids();
    for (const pid of pids) sendSignal(pid, 'SIGSTOP');
    try {
      return work();
    } finally {
      for (const pid of pids) sendSignal(pid, 'SIGCONT');
    }
  }

  async close(): Promise<void> {
    this.programs.close();
    this.client?.close();
    for (const system of [this.earlier, this.local]) {
      system?.cancelStart();
      await system?.killAll();
    }
  }

  private get control(): ControlClient {
    assert(this.client, 'the servers have started');
    return this.client;
  }

  private systemOf(checkout: string, provider: string | undefined): LocalSystem {
    const { ranks, targets, hasServerPerRank, isPoolOld } = this.configuration;
    const status = (): object => {
      const processes = this.local.processes().map(({ name, pid, isRunning }) => ({ name, pid: isRunning ? pid : null }));
      return { state: 'running', pid: process.pid, addresses: {}, processes };
    };
    return new LocalSystem({
      dir: join(this.dir, 'system'),
      programsDir: programsOf(checkout),
      ...(hasServerPerRank ? { servers: ranks } : { engines: ranks }),
      targets,
      provider,
      // of the default pool, which only the first start creates
      capacity: isPoolOld && provider !== undefined ? undefined : 1n,
      engineEnv: { ...ENGINE_ENV, ...FAST_DETECTION },
      dataTier: (engine) => this.disks.dataTier(engine),
      onRequest: async () => JSON.stringify(status()),
    });
  }
}

function containerOptions({ redundancy, hasChecksums }: Configuration): string {
  const properties = `--properties=rd_lvl:rank,rd_fac:${redundancy === 'none' ? 0 : 1},cksum:${hasChecksums ? 'crc32' : 'off'}`;
  return redundancy === 'none' ? properties : `${properties} --file-oclass=${redundancy === 'parity' ? 'EC_2P1GX' : 'RP_2GX'}`;
}
