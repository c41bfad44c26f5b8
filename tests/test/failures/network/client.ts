// The load of one client host: node client.js NUMBER MOUNT SEED. It writes its own registers, reads all of them, and reports each operation.
import { open, readFile, readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { daosInit } from '@daos/client';
import { seededRandom } from '@daos/gurt';

import type { Operation } from '../../../src/history.js';

const CLASSES = ['RP_2GX', 'RP_3GX', 'EC_2P1GX'];
const ACCOUNTS = ['a', 'b', 'c', 'd', 'e', 'f'];
const KEYS = [0, 1, 2, 3];
const PAUSE_MS = 300;
/** Shorter than most faults, so that writes fail and later ones follow. */
const SHORT = { timeoutMs: 6000 };
const [self = '', mount = '', seed] = process.argv.slice(2);
const random = seededRandom(2 * Number(seed) + Number(self));
const cont = await (await (await daosInit()).poolConnect('tank')).contOpen('home', { mode: 'rw' });
const bank = await cont.kv('bank', { class: 'RP_2GX' });
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
const valueOf = (n: number): string => `${n}`.padEnd(3000);
let counter = 0;
let isRunning = false;

async function record(kind: Operation['kind'], key: string, value: number, run: () => Promise<unknown>): Promise<void> {
  const startMs = nowMs();
  const outcome = await run().then(
    (result) => ({ value: kind === 'write' ? value : Number(result ?? 0) }),
    (error: unknown) => ({ value, error: String(error) }),
  );
  process.send!({ kind, client: self, key, startMs, endMs: nowMs(), ...outcome } satisfies Operation);
}

function register(name: string, write: (key: string, text: string) => Promise<unknown>, read: (key: string) => Promise<unknown>) {
  const [own, any] = [() => `${self}.${pick(KEYS)}`, () => `${pick([0, 1])}.${pick(KEYS)}`];
  return [
    (key = own(), n = ++counter) => record('write', `${name} ${key}`, n, () => write(key, valueOf(n))),
    (key = any()) => record('read', `${name} ${key}`, 0, () => read(key)),
  ];
}

async function overwrite(key: string, text: string): Promise<void> {
  const file = await open(join(mount, key), 'r+');
  await file.write(text, 0).finally(() => file.close());
}

/** Each account starts at 0, and so does their sum. */
const transfer = (): Promise<void> =>
  record('sum', 'bank', 0, () =>
    cont.runTx(async (tx) => {
      const balances = await Promise.all(
        ACCOUNTS.map(async (name) => Number((await bank.get(name, { tx, encoding: 'utf8', ...SHORT })) ?? 0)),
      );
      const from = random.below(ACCOUNTS.length - 1);
      await bank.put(ACCOUNTS[from]!, `${balances[from]! - 7}`, { tx });
      await bank.put(ACCOUNTS[from + 1]!, `${balances[from + 1]! + 7}`, { tx });
      return balances.reduce((sum, balance) => sum + balance);
    }, SHORT),
  );

/** Only this client renames its file, which therefore has exactly one name. */
const renameOwn = (): Promise<void> =>
  record('names', 'rename', 0, async () => {
    const names = (await readdir(mount)).filter((name) => name.startsWith(`moved${self}.`));
    if (names.length === 1) await rename(join(mount, names[0]!), join(mount, `moved${self}.${++counter}`));
    return names.length;
  });

const steps: (() => Promise<void>)[] = [transfer, renameOwn, ...register('file', overwrite, (key) => readFile(join(mount, key), 'utf8'))];
for (const name of CLASSES) {
  const kv = await cont.kv(name, { class: name });
  steps.push(
    ...register(
      name,
      (key, text) => kv.put(key, text, SHORT),
      (key) => kv.get(key, { encoding: 'utf8', ...SHORT }),
    ),
  );
}
for (const key of KEYS) await writeFile(join(mount, `${self}.${key}`), valueOf(0));
await writeFile(join(mount, `moved${self}.0`), '');

async function runUntilStopped(): Promise<void> {
  isRunning = true;
  await Promise.all(
    steps.map(async (step) => {
      for (; isRunning; await sleep(PAUSE_MS)) await step();
    }),
  );
  process.send!('idle');
}

process.on('message', (order) => {
  if (order === 'run') void runUntilStopped();
  else if (order === 'stop') isRunning = false;
  else void Promise.all(steps.map((step) => step())).then(() => process.send!('idle'));
});
process.on('disconnect', () => process.exit());
process.send!('idle');
