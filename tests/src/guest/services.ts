import { until } from '@daos/gurt/testing';

import type { Guest } from './guest.js';

const POLL_MS = 200;
const AS_SERVER = 'setpriv --reuid daos_server --regid daos_server --clear-groups --no-new-privs';

/** Starts a script in the background, with its output on the console, and waits until that matches `ready`. Fails if it ends before. */
export async function startService(guest: Guest, script: string, ready: RegExp): Promise<void> {
  const { length } = guest.console;
  await guest.run(`(set +e; (set -e; ${script}); echo "service ended with status $?") > /dev/console 2>&1 &`);
  const output = (): string => guest.console.slice(length);
  await until(() => ready.test(output()) || output().includes('service ended'), POLL_MS);
  if (!ready.test(output())) throw new Error(`${script} has ended:\n${output()}`);
}

/** Starts `daos_server_helper` and `daos_server` as their systemd units do. */
export async function startServer(guest: Guest, ready: RegExp): Promise<void> {
  await guest.run('install -d -o daos_server -g daos_server /run/daos_server /var/log/daos; mkdir /run/daos_server_helper');
  await startService(guest, 'daos_server_helper', /serving user/);
  await startService(guest, `${AS_SERVER} daos_server start`, ready);
}
