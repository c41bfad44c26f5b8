// @ts-check
// The CPU time of a test file: that of the jest worker, and that of the processes which the file started and waited for.
import { appendFileSync, readFileSync } from 'node:fs';

/** The unit of the times in /proc/PID/stat on every architecture that Node.js supports. */
const TICKS_PER_SECOND = 100;

/** @typedef {{ wall: number, worker: number, children: number }} Seconds */

/** @returns {Seconds} totals of this process so far */
export function secondsUsed() {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  const [utime = 0, stime = 0, cutime = 0, cstime = 0] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11, 15)
    .map(Number);
  return { wall: process.uptime(), worker: (utime + stime) / TICKS_PER_SECOND, children: (cutime + cstime) / TICKS_PER_SECOND };
}

/**
 * Appends one line to the file that `DAOS_TEST_CPU_LOG` names: total, worker and children's CPU seconds, elapsed seconds, and the path.
 * @param {string} path
 * @param {Seconds} start
 * @returns {void}
 */
export function recordCpuTime(path, start) {
  const log = process.env['DAOS_TEST_CPU_LOG'];
  if (!log) return;
  const end = secondsUsed();
  const [worker, children] = [end.worker - start.worker, end.children - start.children];
  const columns = [worker + children, worker, children, end.wall - start.wall].map((seconds) => seconds.toFixed(2));
  appendFileSync(log, `${[...columns, path].join('\t')}\n`);
}
