import { mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';

import type { FileUser } from '../../open_files/file_user.js';
import { buildUser, programUser, type Language } from '../../open_files/program_user.js';
import type { Programs } from '../system/programs.js';

/** Programs in C and Python, which are built at their first use. */
export class BindingReaders {
  private readonly commands = new Map<Language, Promise<string[]>>();

  constructor(
    private readonly programs: Programs,
    private readonly dir: string,
  ) {}

  /** Starts a program for the time of `use`. */
  async with(language: Language, use: (reader: FileUser) => Promise<void>): Promise<void> {
    const command = this.commands.get(language) ?? buildUser(language, this.dir);
    this.commands.set(language, command);
    const dir = await mkdtemp(join(this.dir, 'reader-'));
    const [child] = await this.programs.serve(`${language}Reader`, [...(await command), join(dir, 'scratch')]);
    try {
      await use(programUser(child, join(dir, 'scratch')));
    } finally {
      child.stdin?.end();
      await rm(dir, { recursive: true });
    }
  }
}
