import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { TempSystem } from '../../src/index.js';

const containers = async (temp: TempSystem) => (await temp.daos(['container', 'list', 'tank'])).stdout.match(/home|in-\w+/g)?.sort();

function complaints({ system: { folder } }: TempSystem): string[] {
  const logs = readdirSync(folder.logDir).map((name) => readFileSync(join(folder.logDir, name), 'utf8'));
  return logs.flatMap((log) => log.match(/.*(back in time|failed to authenticate).*/g) ?? []);
}

async function expectIndependent(original: TempSystem, copy: TempSystem): Promise<void> {
  await original.daos(['container', 'create', 'tank', 'in-original']);
  await copy.daos(['container', 'create', 'tank', 'in-copy']);
  expect(await containers(original)).toEqual(['home', 'in-original']);
  expect(await containers(copy)).toEqual(['home', 'in-copy']);
  expect([original, copy].flatMap(complaints)).toEqual([]);
  await copy.remove();
  await original.remove();
}

function copyOf({ work, system }: TempSystem, name = 'copy'): string {
  execFileSync('cp', ['-a', system.folder.dir, join(work, name)]);
  return join(work, name);
}

describe('a copy of a local system', () => {
  it('of three servers runs beside its original', async () => {
    const original = await TempSystem.start({ servers: 3, targets: 1 });
    await original.system.stop();
    const dir = copyOf(original);
    await original.system.start();
    await expectIndependent(original, await TempSystem.start({ dir }));
  }, 400_000);

  it('that was made while it ran leaves its processes and sockets alone', async () => {
    const first = await TempSystem.start({ targets: 1 });
    await first.system.stop();
    // Below a long path, the directory of sockets is a link.
    const original = await TempSystem.start({ dir: copyOf(first, 'long'.repeat(25)) });
    expect(original.system.folder.readPlan()).not.toEqual(first.system.folder.readPlan());
    const engines = original.system.enginePids();
    for (const pid of engines) process.kill(pid, 'SIGSTOP');
    const dir = copyOf(original);
    for (const pid of engines) process.kill(pid, 'SIGCONT');
    const copy = await TempSystem.start({ dir });
    expect(original.system.enginePids()).toEqual(engines);
    await expectIndependent(original, copy);
  }, 400_000);
});
