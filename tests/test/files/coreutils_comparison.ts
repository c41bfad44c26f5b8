import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

import { daosInit } from '@daos/client';
import { dfsMount } from '@daos/dfs';
import { decodeByteText, encodeByteText, seededRandom } from '@daos/gurt';

import type { TempSystem } from '../../src/index.js';
import { Commands, type Command, type Operand } from './coreutils_commands.js';
import { describeContainer, describeLocal, makeRandomTree, pick, removeTree } from './coreutils_trees.js';
import { runDaos, type Outcome } from './daos_in_process.js';

const UMASKS = [0o022, 0o022, 0o002, 0o027, 0o077];
const HISTORY_SHOWN = 5;

/**
 * Runs random commands through `daos fs`, in this process, and through coreutils. After each one, success or failure and both trees must be
 * equal. With `mountPoint`, where `daos://tank/home` is mounted, each path in the container is spelt either way.
 */
export async function compareWithCoreutils(temp: TempSystem, seed: number, count: number, mountPoint?: string): Promise<void> {
  await using daos = await daosInit({ agentDir: temp.system.agentDir });
  await using container = await (await daos.poolConnect('tank')).contOpen('home', { mode: 'rw' });
  await using files = await dfsMount(container);

  const work = realpathSync(mkdtempSync(join(temp.work, 'compared-')));
  const [reference, host, inside] = [join(work, 'reference'), join(work, 'host'), work.slice(work.lastIndexOf('/'))];
  mkdirSync(join(reference, 'container'), { recursive: true });
  for (const root of [host, join(reference, 'host')]) makeRandomTree(seededRandom(seed), root);
  await files.mkdir(inside);

  const random = seededRandom(~seed);
  const commands = new Commands(random, reference);
  const spell = ({ side, path }: Operand): string =>
    `${side === 'host' ? host : pick(random, ['daos://tank/home', mountPoint ?? 'daos://tank/home']) + inside}/${path}`;
  const everything = [
    { side: 'host', path: '.' },
    { side: 'container', path: '' },
  ] as const;
  let command: Command | undefined = { daos: ['put', '-rp', ...everything], coreutils: ['cp', '-a', ...everything] };
  const history: string[] = [];
  let seen: string[] = [];
  let successes = 0;
  for (; history.length < count; command = commands.next()) {
    if (!command) continue;
    const umask = pick(random, UMASKS);
    const words = command.daos.map((word) => (typeof word === 'string' ? word : spell(word)));
    const expected = runCoreutils(
      command.coreutils.map((word) => (typeof word === 'string' ? word : commands.pathOf(word))),
      umask,
      command.input,
    );
    const actual = await runDaos(temp, ['fs', ...words], { umask, input: command.input ?? '' });
    const done = history.push(`umask ${umask.toString(8)}; daos fs ${JSON.stringify(words)} ${expected.err} ${actual.err}`);
    const [inContainer, onHost] = [await describeLocal(join(reference, 'container')), await describeLocal(join(reference, 'host'))];
    // Reading the container takes most of the time. A change that coreutils has not made shows at the next look.
    const isDue = done === count || inContainer.join() !== seen.join();
    if (isDue) seen = await describeContainer(files, inside);
    const state = ({ isSuccess, out }: Outcome) => ({ isSuccess, out: command?.comparesOutput ? out : '' });
    try {
      expect({ ...state(actual), inContainer: seen, onHost: await describeLocal(host) }).toEqual({
        ...state(expected),
        inContainer,
        onHost,
      });
    } catch (error) {
      const recent = history.slice(-HISTORY_SHOWN).join('\n').replaceAll(work, '');
      throw new Error(`${recent}\n${(error as Error).message}`, { cause: error });
    }
    if (actual.isSuccess) successes++;
  }
  // Commands that all fail alike would prove nothing.
  expect(successes).toBeGreaterThan(count / 5);
  removeTree(work);
}

/** Through bash, because Node.js cannot pass arguments that are not UTF-8. */
function runCoreutils(words: readonly string[], umask: number, input = ''): Outcome {
  const quoted = words.map((word) => `$'${encodeByteText(word).toString('hex').replace(/../g, '\\x$&')}'`);
  const script = `umask ${umask.toString(8)}; exec ${quoted.join(' ')}`;
  const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-c', script], {
    input,
    env: { ...process.env, LC_ALL: 'C' },
    timeout: 60_000,
  });
  if (status === null) throw new Error(`${words.join(' ')} did not end`);
  const err = stderr.toString();
  // Only coreutils 9.2 to 9.4 count a file that `mv -n` has skipped as a failure.
  return { isSuccess: status === 0 || /^(mv: not replacing .*\n)+$/.test(err), out: decodeByteText(stdout), err };
}
