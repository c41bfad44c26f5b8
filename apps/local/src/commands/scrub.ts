import { ControlClient, loadControlConfig, poolScrub, poolScrubWait, scrubLine, scrubProblem } from '@daos/control';

import { damageText, damagedItems } from '../storage/damage.js';
import { poolNames } from '../storage/pools.js';
import { runningSystem, type DirFlags } from './manage.js';
import { printStep } from './service.js';

const PROGRESS_MS = 2_000;
const SEARCH_MS = 600_000;

/** `daos_local scrub`: of all pools. */
export async function runScrub({
  dir,
  wait = false,
  stop = false,
}: DirFlags & { readonly wait?: boolean; readonly stop?: boolean }): Promise<void> {
  if (wait && stop) throw new Error('--wait cannot be combined with --stop');
  const { folder } = await runningSystem(dir);
  using client = new ControlClient(await loadControlConfig(folder.controlConfig));
  const pools = await poolNames(client);
  for (const pool of pools) {
    const isIdle = stop && (await poolScrub(client, pool, 'query')).run?.state !== 'running';
    const { run } = await poolScrub(client, pool, isIdle ? 'query' : stop ? 'stop' : 'start');
    if (!wait) process.stdout.write(`pool ${pool}: ${scrubLine(run)}\n`);
  }
  const problems: string[] = [];
  for (const pool of wait ? pools : []) {
    let shownMs = performance.now();
    const status = await poolScrubWait(client, pool, (line) => {
      if (performance.now() - shownMs < PROGRESS_MS) return;
      shownMs = performance.now();
      printStep(`pool ${pool}: ${line}`);
    });
    const items = await damagedItems(folder, pool, status, SEARCH_MS);
    process.stdout.write([`pool ${pool}: ${scrubLine(status.run)}`, ...items.map(damageText), ''].join('\n'));
    problems.push(scrubProblem(status, pool) ?? '');
  }
  if (problems.some(Boolean)) throw new Error(problems.filter(Boolean).join('; '));
}
