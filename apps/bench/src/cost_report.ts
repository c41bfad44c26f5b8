import { readFile, writeFile } from 'node:fs/promises';

import { Command } from 'commander';

import { costChart } from './cost/cost_chart.js';
import { parseCostRecords } from './cost/cost_record.js';
import { costMarkdown } from './cost/cost_table.js';

export async function main(argv: readonly string[]): Promise<void> {
  const program = new Command('cost_report')
    .description('Prints the results of cost_perf as a Markdown table, with the costs of RADOS in parentheses.')
    .argument('<results>', 'file with the output of cost_perf --json')
    .option('--chart <file>', 'also write an SVG chart of the rates')
    .parse([...argv]);
  const [path = ''] = program.args;
  const { chart } = program.opts<{ chart?: string }>();
  const records = parseCostRecords(await readFile(path, 'utf8'), path);
  if (chart !== undefined) await writeFile(chart, costChart(records));
  process.stdout.write(`${costMarkdown(records)}\n`);
}
