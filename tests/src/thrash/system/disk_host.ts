import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { Drive } from '../../local/drive.js';
import type { Daemon, LocalService } from '../../local/local_service.js';
import type { Configuration } from '../plan.js';
import type { Deployment } from './deployment.js';
import type { Disks } from './disks.js';
import type { Programs } from './programs.js';
import { createSecondPool } from './second_pool.js';

/** A mount point, and the drive that belongs there. */
export interface Bay {
  path: string;
  drive: Drive;
}

/** `daos_local start --disk`, with its own gateway and the product's defaults. */
export class DiskHost implements Deployment {
  readonly bays: Bay[] = [];
  /** An operation is at the disks, and starts the system itself. */
  isAttended = false;
  /** The `daos_local disk` commands that have yet to succeed, in order. */
  readonly pendingChanges: string[] = [];
  /** Until a start has succeeded with them. Later starts rely on the directory. */
  private options: string[] = [];
  private isClosed = false;

  constructor(
    readonly service: LocalService,
    private readonly disks: Disks,
    private readonly configuration: Configuration,
    private readonly programs: Programs,
  ) {}

  /** Two disks do not serve without each other until one is resumed. */
  get isMirror(): boolean {
    return this.bays.length === 2;
  }

  async start(): Promise<void> {
    const { ranks, targets, redundancy, isPoolSmall } = this.configuration;
    this.bays.push(...Array.from({ length: ranks }, () => this.newBay()));
    const code = redundancy === 'parity' ? ['--erasure-code'] : [];
    this.startNextFrom(this.bays, `--targets=${targets}`, `--size=${isPoolSmall ? 150 : 600}MB`, ...code);
    await this.restartDead();
    if (this.configuration.hasSecondPool) await createSecondPool(this.programs, this.configuration);
  }

  newBay(drive = this.disks.newDrive()): Bay {
    const path = this.disks.newPath();
    return { path, drive: drive.mount(path) };
  }

  startNextFrom(bays: readonly Bay[], ...options: string[]): void {
    this.options = [...bays.map(({ path }) => `--disk=${path}`), ...options];
  }

  /** Removes all of the system's directory but its logs. */
  forget(): void {
    const { dir } = this.service;
    for (const name of readdirSync(dir)) if (name !== 'log') rmSync(join(dir, name), { recursive: true });
  }

  command(words: string): string {
    return `daos_local ${words} --dir ${this.service.dir}`;
  }

  requestChange(words: string): void {
    this.pendingChanges.push(this.command(`disk ${words}`));
  }

  async makeChanges(run: (command: string) => Promise<unknown>): Promise<void> {
    for (let [next] = this.pendingChanges; next !== undefined; [next] = this.pendingChanges) {
      await run(next);
      if (this.pendingChanges[0] === next) this.pendingChanges.shift();
    }
  }

  daemons(): Daemon[] {
    return this.service.processes().filter(({ name }) => /server|engine|agent/.test(name));
  }

  killHost(): Promise<void> {
    return this.service.kill();
  }

  async restartDead(): Promise<void> {
    if (this.service.isRunning || this.isClosed) return;
    await this.service.start([...this.options, '--s3=0']);
    this.options = [];
  }

  close(): Promise<void> {
    this.isClosed = true;
    return this.service.kill();
  }
}
