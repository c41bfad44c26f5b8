import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { Command } from 'commander';

import { wholeNumber } from './measure/options.js';
import { withTemporarySystem } from './measure/temporary.js';

const APPS = fileURLToPath(new URL('../../..', import.meta.url));
const ROUNDS_DEFAULT = 20;

interface Measured {
  readonly name: string;
  readonly args: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  readonly ms: number[];
}

export async function main(argv: readonly string[]): Promise<void> {
  const program = new Command('command_perf')
    .description('Measures the wall-clock time of commands, alternating with `node -e 0`.')
    .argument('[rounds]', 'number of runs of each command', wholeNumber, ROUNDS_DEFAULT)
    .parse([...argv]);
  await measure(program.processedArgs[0] as number);
}

async function measure(rounds: number): Promise<void> {
  await withTemporarySystem(tmpdir(), {}, (system) => {
    const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: system.agentDir };
    const command = (app: string, ...args: string[]): Measured => {
      const start = [join(APPS, app, 'bin', `${app}.mjs`), ...(app === 'dmg' ? ['-o', system.controlConfig] : []), ...args];
      return { name: `${app} ${args.join(' ')}`, args: start, env, ms: [] };
    };
    const node: Measured = { name: 'node -e 0', args: ['-e', '0'], env, ms: [] };
    const commands = [node, command('dmg', 'version'), command('dmg', 'system', 'query'), command('daos', 'pool', 'query', 'tank')];
    for (let round = 0; round <= rounds; round++) {
      for (const each of commands) {
        const took = timeOf(each);
        // the first one reads files from the disk
        if (round > 0) each.ms.push(took);
      }
    }
    process.stdout.write(report(commands, node));
  });
}

function timeOf({ name, args, env }: Measured): number {
  const began = performance.now();
  const { status, stderr } = spawnSync(process.execPath, args, { env, stdio: ['ignore', 'ignore', 'pipe'], encoding: 'utf8' });
  if (status !== 0) throw new Error(`${name} failed: ${stderr}`);
  return performance.now() - began;
}

function report(commands: readonly Measured[], node: Measured): string {
  const fastest = Math.min(...node.ms);
  const lines = commands.map(({ name, ms }) => {
    const sorted = [...ms].sort((a, b) => a - b);
    const [least = 0, median = 0] = [sorted[0], sorted[sorted.length >> 1]];
    const figures = [least.toFixed(0), median.toFixed(0), `${(least / fastest).toFixed(2)}x`];
    return [name.padEnd(24), ...figures.map((figure) => figure.padStart(8))].join('');
  });
  const heads = ['ms least', 'median', 'to node'].map((head) => head.padStart(8));
  return [['whole process'.padEnd(24), ...heads].join(''), ...lines, ''].join('\n');
}
