import { readFile } from 'node:fs/promises';
import { join } from 'node:path';

import { until } from '@daos/gurt/testing';

import { WORKSPACE, runCommand, type CommandResult } from './commands.js';
import type { TempSystem } from './temp_system.js';

const PAGE = 'docs/operations/recovery.md';
const REPEAT_MS = 1000;
const COMMAND_TIMEOUT_MS = 180_000;

/** Words of the page's examples, such as `--ranks=1` or a host name, and what they are in the system under test. */
export type Substitutions = Readonly<Record<string, string>>;

/** Runs the shell blocks of the runbook as printed. A command with a comment `repeat until ...` is repeated; any other must succeed. */
export class Runbook {
  /** How often each section was followed. */
  readonly uses = new Map<string, number>();
  private readonly followed = new Set<string>();

  private constructor(
    private readonly sections: ReadonlyMap<string, readonly string[]>,
    private readonly system: () => TempSystem,
  ) {}

  static async read(system: () => TempSystem): Promise<Runbook> {
    const sections = (await readFile(join(WORKSPACE, PAGE), 'utf8')).split(/^## /m).slice(1);
    const blocksOf = (text: string): string[] => [...text.matchAll(/^```sh\n([\s\S]*?)^```/gm)].map(([, block = '']) => block);
    return new Runbook(new Map(sections.map((text) => [text.slice(0, text.indexOf('\n')), blocksOf(text)])), system);
  }

  /** The blocks that have not been run. */
  get unused(): string[] {
    return [...this.sections.values()].flat().filter((block) => !this.followed.has(block));
  }

  /** Runs one block of a section, and returns all that it printed. */
  async follow(heading: string, words: Substitutions = {}, index = 0): Promise<string> {
    const block = this.sections.get(heading)?.[index];
    if (block === undefined) throw new Error(`${PAGE} has no block ${index} under "${heading}"`);
    this.followed.add(block);
    this.uses.set(heading, (this.uses.get(heading) ?? 0) + 1);
    let output = '';
    for (const line of block.trim().split('\n')) output += await this.runLine(line, words);
    return output;
  }

  private async runLine(line: string, words: Substitutions): Promise<string> {
    const [command = '', comment = ''] = line.split(/\s+# /);
    const argv = command
      .replace(/^sudo -u daos_server /, '')
      .split(' ')
      .map((word) => words[word] ?? word);
    const awaited = /^repeat until it (?:succeeds|prints "(.+)")$/.exec(comment);
    let output = '';
    await until(async () => {
      const { code, stdout, stderr } = await this.run(argv);
      output = stdout + stderr;
      if (!awaited && code !== 0) throw new Error(`${argv.join(' ')} exited with ${code}:\n${output}`);
      return code === 0 && output.includes(awaited?.[1] ?? '');
    }, REPEAT_MS);
    return output;
  }

  private run([program, ...args]: readonly string[]): Promise<CommandResult> {
    const options = { cwd: this.system().work, timeoutMs: COMMAND_TIMEOUT_MS };
    if (program === 'dmg' || program === 'daos') return this.system()[program](args, options);
    if (program === 'daos_server') return runCommand('server', program, args, options);
    throw new Error(`${PAGE} runs ${program}, which this test cannot`);
  }
}
