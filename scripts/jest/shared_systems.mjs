// @ts-check
// The lifetime of the systems that suites share (tests/src/shared_system.ts).
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const STOP_MS_MAX = 60_000;

/** @returns {void} */
export function allowSharedSystems() {
  const directory = mkdtempSync(join(tmpdir(), 'daos-systems-'));
  writeFileSync(join(directory, 'running'), '');
  Object.assign(process.env, { DAOS_TEST_SYSTEMS: directory, DAOS_TEST_RUNNER_PID: String(process.pid) });
}

/**
 * Jest's global teardown. Each system stops and removes its directory when the marker is gone.
 * @returns {Promise<void>}
 */
export default async function stopSharedSystems() {
  const directory = process.env['DAOS_TEST_SYSTEMS'];
  if (directory === undefined) return;
  rmSync(join(directory, 'running'));
  const deadline = Date.now() + STOP_MS_MAX;
  while (readdirSync(directory).length > 0) {
    if (Date.now() > deadline) throw new Error(`the shared systems in ${directory} did not stop`);
    await sleep(50);
  }
  rmSync(directory, { recursive: true });
}
