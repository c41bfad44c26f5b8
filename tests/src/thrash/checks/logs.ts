import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

import { CRASH } from '../model/conditions.js';
import { Violation } from '../model/violation.js';
import { EARLIER_LOG } from '../system/cluster.js';
import type { World } from '../world.js';

const ERROR = /^(\S+ )?(ERR|ERROR|CRIT|ALRT|EMRG)\b|^\w*Error\b/;
const TIME = /\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d/;
/** Not its lines about crashes, which do not say whose process it was: each parent of ours logs the signal. */
const KERNEL_BUG = /BUG:|WARNING:|Oops/;
/** An error is logged when its call gives up, which can be this long after its cause. */
const DELAY_MS = 10_000;
const SECOND_MS = 1000;

/** Reads what the programs and the kernel have logged since the last check. */
export class Logs {
  private readonly linesRead = new Map<string, number>();
  private readonly kernelLines = new Set(kernelWarnings());
  private checkedMs: number;

  constructor(private readonly world: World) {
    this.checkedMs = world.nowMs();
  }

  check(): void {
    const { world } = this;
    const { logDir } = world.servers.folder;
    for (const name of readdirSync(logDir).filter((one) => !one.startsWith(EARLIER_LOG))) {
      const lines = readFileSync(join(logDir, name), 'utf8').split('\n').slice(0, -1);
      this.judge(
        name,
        lines.slice(this.linesRead.get(name)).filter((line) => ERROR.test(line) || CRASH.test(line)),
      );
      this.linesRead.set(name, lines.length);
    }
    // Other programs of the host log there too.
    const own = new RegExp(
      `\\b(${[world.dir, ...world.servers.disks.loops.map(({ path }) => path)].map((path) => basename(path)).join('|')})\\b`,
    );
    const added = kernelWarnings().filter((line) => !this.kernelLines.has(line));
    for (const line of added) this.kernelLines.add(line);
    this.judge(
      'kernel',
      added.filter((line) => own.test(line) || KERNEL_BUG.test(line)),
    );
    this.checkedMs = world.nowMs();
  }

  private judge(name: string, errors: readonly string[]): void {
    const { world } = this;
    const unexplained = errors.find((line) => {
      const atMs = Date.parse(TIME.exec(line)?.[0] ?? '') - world.startedAt;
      const [fromMs, untilMs] = Number.isNaN(atMs) ? [this.checkedMs, world.nowMs()] : [atMs - DELAY_MS, atMs + SECOND_MS];
      return !world.conditions.explain(`${name}: ${line}`, fromMs, untilMs);
    });
    if (unexplained !== undefined) world.report(new Violation('unexplained log line', `${name}: ${unexplained}`));
  }
}

function kernelWarnings(): string[] {
  return execFileSync('dmesg', ['--level=emerg,alert,crit,err,warn'], { encoding: 'utf8', maxBuffer: Infinity }).split('\n');
}
