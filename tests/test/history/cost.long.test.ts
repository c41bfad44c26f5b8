// Also a benchmark: it prints the times that apps/bench/docs/studies.md describes, and asserts only counts.
import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';

import type { RpcCaller } from '@daos/cart';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';

import { TempSystem } from '../../src/index.js';
import { ended, mountAt, mountObstacle } from '../../src/mounts.js';
import { Site } from './site.js';

const CHANGED = 100;
const FILES_PER_DIRECTORY = 100;
const random = seededRandom(1);
const pathOf = (n: number) => `/d${Math.floor(n / FILES_PER_DIRECTORY)}/f${n}`;
let site: Site;

/** The object RPCs of a command, and the keys, changes and values that they return. */
async function costOf(command: string): Promise<{ requests: number; rows: number }> {
  const carts = Object.getPrototypeOf((site.pool as unknown as { dc: { system: { cart: RpcCaller } } }).dc.system.cart) as RpcCaller;
  const [{ call }, cost] = [carts, { requests: 0, rows: 0 }];
  carts.call = async function (...args) {
    const result = await call.apply(this, args);
    if (args[1].name.startsWith('OBJ_')) {
      cost.requests++;
      cost.rows += Math.max(1, ...Object.values(result.output as object).map((field) => (Array.isArray(field) ? field.length : 0)));
    }
    return result as never;
  };
  await site.done(command).finally(() => Object.assign(carts, { call }));
  return cost;
}

async function timed(name: string, work: () => Promise<unknown>): Promise<void> {
  const startMs = performance.now();
  await work();
  process.stdout.write(`${name}: ${((performance.now() - startMs) / 1000).toFixed(2)} s\n`);
}

const timeDaos = (command: string) =>
  timed(command, async () => expect(await site.temp.daos(site.words(command))).toMatchObject({ code: 0 }));

/** With DAOS_PEERS=1. Each gets a new mount, and runs twice: with an empty cache, and with a warm one. */
async function timePeers(label: string, isFirst: boolean): Promise<void> {
  if (process.env['DAOS_PEERS'] !== '1' || mountObstacle()) return;
  const restic = `restic --insecure-no-password -q -r @${label}.restic --cache-dir @cache`;
  const run = (command: string) => promisify(execFile)('env', site.words(command));
  if (isFirst) await run(`${restic} init`);
  for (const command of [`rsync -a @m/ @${label}.rsync`, `${restic} backup @m`]) {
    const dfuse = await mountAt(site.temp, site.path('m'), ['tank', label]);
    for (const cache of isFirst ? ['full'] : ['cold', 'warm']) await timed(`${command} (${cache})`, () => run(command));
    dfuse.kill();
    await ended(dfuse);
  }
}

async function costsAt(count: number) {
  const label = `files${count}`;
  for (let n = 0; n < count; n++) {
    if (n % FILES_PER_DIRECTORY === 0) mkdirSync(site.path(`${label}/d${n / FILES_PER_DIRECTORY}`), { recursive: true });
    writeFileSync(site.path(label + pathOf(n)), random.bytes(1000));
  }
  await dfsContCreate(site.pool, { label });
  await site.done(`filesystem put @${label}/ daos://tank/${label}`);
  const change = (name: string, isInPlace: boolean) =>
    site.using(label, async (container) => {
      await using dfs = await dfsMount(container);
      for (let n = 0; n < count; n += count / CHANGED) {
        if (!isInPlace) await dfs.remove(`/${label}${pathOf(n)}`);
        await dfs.writeFile(`/${label}${pathOf(n)}`, random.bytes(1001));
      }
      await container.createSnapshot({ name });
    });
  await site.done(`container create-snap tank ${label} --snap first`);
  await timePeers(label, true);
  await change('edited', true);
  const command = `container backup tank ${label} --since first --snap edited --force -f @increment`;
  await timeDaos(command);
  const backup = await costOf(command);
  await timePeers(label, false);
  await timeDaos(`filesystem diff tank ${label} --since first --snap edited`);
  await change('replaced', false);
  const rollback = await costOf(`container rollback tank ${label} --snap edited`);
  await timeDaos(`container rollback tank ${label} --snap replaced`);
  await site.done(`container create-snap tank ${label} --snap unedited`);
  await change('again', true);
  await timeDaos(`container rollback tank ${label} --snap unedited`);
  process.stdout.write(`${label}: ${JSON.stringify({ backup, rollback })}\n`);
  return [backup.requests, backup.rows, rollback.requests, rollback.rows];
}

describe('on two targets', () => {
  beforeAll(async () => void (site = await Site.of(await TempSystem.start({ targets: 2, productionDefaults: true }))));
  afterAll(() => site.close());

  it('an incremental backup, and the rollback of replaced files, read as much among 100,000 files as among 10,000', async () => {
    const [few, many] = [await costsAt(10_000), await costsAt(100_000)];
    for (const [i, count] of many.entries()) expect(count).toBeLessThan(1.25 * few[i]!);
    expect(few[1]).toBeGreaterThan(CHANGED);
  }, 3_600_000);
});
