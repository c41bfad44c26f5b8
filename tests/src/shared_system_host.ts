// Runs a shared system until its jest run ends: node shared_system_host.js DIRECTORY TARGETS
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { LocalSystem } from '@daos/local-app';

const POLL_MS = 200;
const [dir = '', targets] = process.argv.slice(2);
const system = new LocalSystem({ dir, ...(targets && { targets: Number(targets) }) });
const isWanted = (): boolean => existsSync(join(dirname(dir), 'running')) && existsSync(`/proc/${process.env['DAOS_TEST_RUNNER_PID']}`);

try {
  await system.start();
  process.send?.('started');
  while (isWanted()) await sleep(POLL_MS);
} finally {
  await system.stop();
  rmSync(dir, { recursive: true, force: true });
}
