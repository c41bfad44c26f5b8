import { join } from 'node:path';

import { ControlClient, loadControlConfig, poolQuery, smdQuery, systemQuery, type PoolInfo } from '@daos/control';
import { LocalSystem } from '@daos/local-app';
import { NvmeDevState } from '@daos/proto/ctl/smd';

import { LocalService } from '../../local/local_service.js';
import type { Configuration } from '../plan.js';
import { Cluster } from './cluster.js';
import type { Deployment } from './deployment.js';
import { DiskHost } from './disk_host.js';
import { Disks } from './disks.js';
import { Programs, sendSignal } from './programs.js';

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
  readonly folder: LocalSystem['folder'];
  readonly programs: Programs;
  readonly deployment: Deployment;

  constructor(dir: string, checkout: string, configuration: Configuration) {
    this.disks = new Disks(join(dir, 'disks'), configuration);
    this.folder = new LocalSystem({ dir: join(dir, 'system') }).folder;
    this.programs = new Programs(checkout, this.folder);
    this.deployment = configuration.hasDisks
      ? new DiskHost(new LocalService(this.folder.dir, checkout), this.disks, configuration, this.programs)
      : new Cluster(this.folder.dir, checkout, this.disks, this.programs, configuration);
  }

  async pool(label = 'tank'): Promise<PoolInfo> {
    using control = await this.connect();
    return await poolQuery(control, label, ['space', 'rebuild', 'disabled_engines'], { ...QUERY, health: true });
  }

  async absentRanks(): Promise<number[]> {
    using control = await this.connect();
    const { members } = await systemQuery(control);
    return members.filter(({ state }) => state !== 'joined').map(({ rank }) => rank);
  }

  async devices(): Promise<Device[]> {
    using control = await this.connect();
    const { answers } = await smdQuery(control, { about: 'devices' });
    return answers.flatMap(({ host, response }) =>
      response.ranks.flatMap(({ rank, devices }) =>
        devices.map(({ uuid, tgtIds, ctrlr }) => {
          const isUsed = tgtIds.length > 0;
          return { uuid, host, rank, path: ctrlr?.pciAddr ?? '', isUsed, isFaulty: isUsed && ctrlr?.devState !== NvmeDevState.NORMAL };
        }),
      ),
    );
  }

  /** Runs synchronous work while those processes do not write. */
  frozen<T>(work: () => T, writers = this.deployment.daemons().filter(({ name }) => name === 'daos_engine')): T {
    const pids = writers.map(({ pid }) => pid);
    for (const pid of pids) sendSignal(pid, 'SIGSTOP');
    try {
      return work();
    } finally {
      for (const pid of pids) sendSignal(pid, 'SIGCONT');
    }
  }

  async close(): Promise<void> {
    this.programs.close();
    await this.deployment.close();
  }

  /** The servers and their ports change with the disks. */
  private async connect(): Promise<ControlClient> {
    return new ControlClient(await loadControlConfig(this.folder.controlConfig));
  }
}
