import { join } from 'node:path';

import { daosInit, type Container, type Daos, type Pool } from '@daos/client';

import type { TempSystem } from '../../src/index.js';
import { dumpFiles, dumpObjects } from '../container_dump.js';
import { runDaos } from '../files/daos_in_process.js';

/** A system with a connection to its pool. In commands, `@` stands for its work directory. */
export class Site {
  private constructor(
    readonly temp: TempSystem,
    private readonly daos: Daos,
    readonly pool: Pool,
  ) {}

  static async of(temp: TempSystem): Promise<Site> {
    const daos = await daosInit({ agentDir: temp.system.agentDir });
    return new Site(temp, daos, await daos.poolConnect('tank'));
  }

  path(name: string): string {
    return join(this.temp.work, name);
  }

  words(command: string): string[] {
    return command.split(' ').map((word) => (word.startsWith('@') ? this.path(word.slice(1)) : word));
  }

  /** Returns standard output. */
  async done(command: string, input = ''): Promise<string> {
    const { isSuccess, out, err } = await runDaos(this.temp, this.words(command), { input });
    if (!isSuccess) throw new Error(`${command}: ${err}${out}`);
    return out;
  }

  /** Returns standard error. */
  async refused(command: string): Promise<string> {
    const { isSuccess, err } = await runDaos(this.temp, this.words(command));
    if (isSuccess) throw new Error(`${command} has succeeded`);
    return err;
  }

  async using<T>(label: string, work: (container: Container) => Promise<T>, mode: 'ro' | 'rw' = 'rw'): Promise<T> {
    await using container = await this.pool.contOpen(label, { mode });
    return await work(container);
  }

  /** The files of a POSIX container, or the values of another. */
  dump(label: string, snapshot?: string): Promise<string[]> {
    const read = async (container: Container) => {
      if ((await container.query()).layoutType === 'POSIX') return dumpFiles(container, snapshot);
      const at = snapshot === undefined ? undefined : container.txOpenSnap(await container.findSnapshot(snapshot));
      return (await dumpObjects(container, at)).filter((line) => !line.endsWith(' empty'));
    };
    return this.using(label, read, 'ro');
  }

  snapshots(label: string): Promise<(string | undefined)[]> {
    return this.using(label, async (container) => (await container.snapshots()).map(({ name }) => name), 'ro');
  }

  async close(): Promise<void> {
    await this.daos.close().finally(() => this.temp.remove());
  }
}
