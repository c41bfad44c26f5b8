import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

import { Command } from 'commander';

import { CheckoutSystem, checkBuilt, type Worker } from './compare/checkout.js';
import { WORKLOADS, type Workload } from './compare/workloads.js';
import { printFigures, type Figure } from './measure/report.js';
import { wholeNumber } from './measure/options.js';
import { inTemporaryDirectory } from './measure/temporary.js';

const THIS_CHECKOUT = fileURLToPath(new URL('../../../..', import.meta.url));

interface Options {
  readonly turns: number;
  readonly targets: number;
  readonly only: string;
  readonly dir: string;
  readonly json?: boolean;
}

export async function main(argv: readonly string[]): Promise<void> {
  const program = new Command('compare_perf')
    .description('Compares this checkout with another in alternating runs, each with its own system and library.')
    .argument('<checkout>', 'directory of the other checkout, already built')
    .option('--turns <n>', 'number of measured rounds; the one with the median ratio is printed', wholeNumber, 7)
    .option('--targets <n>', 'number of targets in each system', wholeNumber, 1)
    .option('--only <text>', 'run only workloads whose name contains this text, such as "files" or "MiB"', '')
    .option('--dir <dir>', 'directory in which the systems are created', tmpdir())
    .option('--json', 'print one JSON object per result')
    .parse([...argv]);
  const options = program.opts<Options>();
  printFigures(await compare(resolve(program.args[0] ?? ''), options), options.json === true);
}

async function compare(other: string, { turns, targets, only, dir }: Options): Promise<Figure[]> {
  checkBuilt(other);
  const workloads = WORKLOADS.filter(({ name }) => name.includes(only));
  if (workloads.length === 0) throw new Error(`no workload has "${only}" in its name: ${WORKLOADS.map(({ name }) => name).join('; ')}`);
  return inTemporaryDirectory(dir, async (work) => {
    const systems: CheckoutSystem[] = [];
    // a terminal's Ctrl-C ends systems and workers, and then their folder is removed
    process.once('SIGINT', () => undefined);
    try {
      for (const [i, checkout] of [THIS_CHECKOUT, other].entries())
        systems.push(await CheckoutSystem.start(checkout, join(work, `${i}`), targets));
      const figures: Figure[] = [];
      for (const workload of workloads) {
        const [ours = [], theirs = []] = await inTurns(systems, workload, turns);
        figures.push(...medianTurns(ours, theirs, other));
      }
      return figures;
    } finally {
      for (const system of systems) await system.stop();
    }
  });
}

/** For each system the figures of each turn. */
async function inTurns(systems: readonly CheckoutSystem[], workload: Workload, turns: number): Promise<Figure[][][]> {
  const sides = systems.map((system) => ({ system, worker: undefined as Worker | undefined, turns: [] as Figure[][] }));
  try {
    for (let turn = -workload.warmTurns; turn < turns; turn++) {
      // what one leaves to its background falls on the other
      for (const side of turn % 2 === 0 ? sides : sides.toReversed()) {
        side.worker ??= await side.system.newWorker(workload);
        const figures = await side.worker.turn();
        if (turn >= 0) side.turns.push(figures);
        if (workload.warmTurns > 0) continue;
        await side.worker.close();
        side.worker = undefined;
      }
    }
    return sides.map((side) => side.turns);
  } finally {
    for (const { worker } of sides) await worker?.close();
  }
}

/** For each phase our figure of the turn whose ratio is the median, beside theirs of the same turn. */
export function medianTurns(ours: readonly Figure[][], theirs: readonly Figure[][], reference: string): Figure[] {
  return (ours[0] ?? []).map((_, phase) => {
    const pairs = ours.map((figures, turn) => ({
      ...(figures[phase] as Figure),
      reference,
      referenceOpsPerSecond: ((theirs[turn] as Figure[])[phase] as Figure).opsPerSecond,
    }));
    pairs.sort((a, b) => a.opsPerSecond / a.referenceOpsPerSecond - b.opsPerSecond / b.referenceOpsPerSecond);
    return pairs[(pairs.length - 1) >> 1] as Figure;
  });
}
