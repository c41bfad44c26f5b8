import assert from 'node:assert';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import type { CliProgram } from '@daos/control/cli';

import { WORKSPACE, runCommand } from '../commands.js';

interface Program {
  readonly name: string;
  readonly app: string;
}

/** These export a tree, which also has the commands that their help omits. */
const APPS_WITH_TREE = ['agent', 'daos', 'dmg', 'server'];

/** Every leaf command of every program of a release, such as `dmg pool create`. A program without commands counts as one. */
export async function shippedCommands(): Promise<string[]> {
  const { PACKAGES } = (await load('scripts/lib/release/contents.mjs')) as { PACKAGES: { programs: Program[] }[] };
  const commands: string[] = [];
  for (const program of PACKAGES.flatMap(({ programs }) => programs)) {
    const own = await commandsOf(program);
    commands.push(...(own.length === 0 ? [program.name] : own.map((command) => `${program.name} ${command}`)));
  }
  return commands;
}

async function commandsOf({ name, app }: Program): Promise<string[]> {
  const tree = APPS_WITH_TREE.includes(app)
    ? ((await load(`apps/${app}/dist/src/program.js`)) as { PROGRAM: CliProgram }).PROGRAM
    : undefined;
  if (tree?.name === name) return leaves(tree);
  const { code, stdout, stderr } = await runCommand(app, name, [name === 'ddb' ? 'help' : '--help']);
  assert(code === 0, `${name} prints no help: ${stderr}`);
  if (name === 'ddb') return stdout.match(/^\w+/gm) ?? [];
  const choices = /command to run \(choices:([^)]*)/.exec(stdout)?.[1]?.match(/\w+/g);
  return choices ?? stdout.split(/^Commands:$/m)[1]?.match(/(?<=^ {2})[\w-]+/gm) ?? [];
}

function leaves({ commands }: Pick<CliProgram, 'commands'>): string[] {
  return commands.flatMap((node) => ('commands' in node ? leaves(node).map((rest) => `${node.name} ${rest}`) : [node.name]));
}

function load(path: string): Promise<unknown> {
  return import(pathToFileURL(join(WORKSPACE, path)).href);
}
