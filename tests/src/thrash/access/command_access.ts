import type { Programs } from '../system/programs.js';
import type { Access, Place, Write } from './access.js';

/** `daos filesystem`. */
export class CommandAccess implements Access {
  readonly name = 'fileCommands';
  readonly modes = ['truncate'] as const;

  constructor(private readonly programs: Programs) {}

  read(paths: readonly string[], { container = 'home', snapshot }: Place = {}): Promise<(Uint8Array | undefined)[]> {
    const option = snapshot === undefined ? '' : ` --snap ${snapshot}`;
    return Promise.all(paths.map((path) => this.unlessAbsent(`cat daos://tank/${container}/${path}${option}`)));
  }

  async write({ path, data }: Write): Promise<boolean> {
    await this.programs.run(`daos filesystem put - daos://tank/home/${path}`, { input: data });
    return true;
  }

  async remove(path: string): Promise<void> {
    await this.unlessAbsent(`rm daos://tank/home/${path}`);
  }

  private async unlessAbsent(words: string): Promise<Buffer | undefined> {
    try {
      return await this.programs.run(`daos filesystem ${words}`);
    } catch (error) {
      if (/daos:\/\/\S+ (ENOENT|no such file)/i.test(String(error))) return undefined;
      throw error;
    }
  }
}
