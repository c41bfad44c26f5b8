import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { abortRewrite, beginRewrite } from '@daos/client/internal';
import { ObjectType, objectIdToString } from '@daos/common';
import { dfsContCreate, dfsMount } from '@daos/dfs';
import { seededRandom, type Random } from '@daos/gurt';
import { seedsOf, until } from '@daos/gurt/testing';

import { TempSystem, WORKSPACE } from '../../src/index.js';
import { CHUNK_BYTES, changeFiles, changeObjects } from './random_changes.js';
import { Site } from './site.js';

const REDUNDANT = { rd_fac: '1', rd_lvl: 'rank', ec_cell_sz: '4KiB' };
/** Twice the age from which history is aggregated, and a round. */
const AGGREGATED_MS = 45_000;
const TEST_MS = 1_200_000;
let site: Site;

interface Queried {
  disabled_targets: number;
  rebuild: { state: string };
}

async function rebuild(
  verb: 'exclude' | 'reintegrate',
  rank: number,
  flags: string[] = [],
  meanwhile?: () => Promise<unknown>,
): Promise<void> {
  expect(await site.temp.dmg(['pool', verb, `--ranks=${rank}`, ...flags, 'tank'])).toMatchObject({ code: 0 });
  await meanwhile?.();
  await until(async () => {
    const { response } = JSON.parse((await site.temp.dmg(['-j', 'pool', 'query', 'tank'])).stdout) as { response: Queried };
    return response.rebuild.state === 'done' && response.disabled_targets === (verb === 'exclude' ? 1 : 0);
  }, 500);
}

/** Without times, which in a snapshot can be earlier once a deletion is aggregated. chains.long.test.ts compares them. */
async function contentOf(label: string): Promise<string[]> {
  return (await site.dump(label)).map((line) => (line.startsWith('/') ? line.split(' ').toSpliced(6, 2).join(' ') : line));
}

/** Kills the command some time after it has begun to rewrite the container, and then completes it. True if the kill came in time. */
async function killedOnce(command: string, label: string, wanted: string[], random: Random): Promise<boolean> {
  const [before, { length }] = [await contentOf(label), await site.snapshots(label)];
  const env = { ...process.env, NODE_OPTIONS: '', DAOS_AGENT_DRPC_DIR: site.temp.system.agentDir };
  const child = spawn(process.execPath, [join(WORKSPACE, 'apps/daos/bin/daos.mjs'), ...site.words(command)], { env, stdio: 'ignore' });
  const exited = once(child, 'exit');
  await site.using(label, (one) => until(async () => child.exitCode !== null || (await one.listSnapshots()).length > length, 5), 'ro');
  await setTimeout(random.below(2 ** (5 + random.below(6))));
  child.kill('SIGKILL');
  await exited;
  await site.using(label, (one) => until(async () => (await one.counters()).handleCount === 1, 100), 'ro');
  const isInterrupted = (await site.pool.health()).problems.some(({ text }) => text.includes(`${label} is read-only`));
  expect(await contentOf(label)).toEqual(isInterrupted ? before : wanted);
  if (isInterrupted) await site.done(command);
  expect(await contentOf(label)).toEqual(wanted);
  return isInterrupted;
}

/** Fills a container, and leaves a rewrite of it interrupted. Returns the earlier state. */
async function interrupt(label: string): Promise<string[]> {
  const random = seededRandom(3);
  await site.using(label, (container) => changeFiles(container, random, 60));
  const before = await contentOf(label);
  await site.using(label, async (container) => {
    await beginRewrite(container, 'stable', 'refuse');
    await changeFiles(container, random, 60);
  });
  return before;
}

describe('on four engines', () => {
  beforeAll(async () => {
    site = await Site.of(await TempSystem.start({ engines: 4, targets: 1 }));
    await site.temp.dmg(['pool', 'set-prop', 'tank', 'reclaim:time']);
    await site.pool.contDestroy('home');
  });
  afterAll(() => site.close());

  it.each(seedsOf('history/faults', 1))(
    'increments and rollbacks equal their snapshots after aggregation, rebuilds and kills, with seed %d',
    async (seed) => {
      const random = seededRandom(seed);
      const [coded, replicated, objects] = [`coded${seed}`, `replicated${seed}`, `objects${seed}`];
      await dfsContCreate(site.pool, { label: coded, props: REDUNDANT, fileClass: 'EC_2P1G1', chunkSize: CHUNK_BYTES });
      await dfsContCreate(site.pool, { label: replicated, props: REDUNDANT, chunkSize: CHUNK_BYTES });
      await site.pool.contCreate({ label: objects, props: REDUNDANT });
      const histories = [coded, replicated, objects].map((label) => ({ label, states: [] as string[][] }));
      const [rank, kills] = [random.below(4), [] as boolean[]];
      const events = [
        () => setTimeout(0),
        () => rebuild('exclude', rank),
        () => setTimeout(AGGREGATED_MS),
        () => rebuild('reintegrate', rank),
      ];
      for (const [round, event] of events.entries()) {
        for (const { label, states } of histories) {
          await site.using(label, async (container) => {
            const change = () =>
              label === objects ? changeObjects(container, random, 20, ['RP_2G1', 'EC_2P1G1']) : changeFiles(container, random, 25);
            await change();
            const between = await container.createSnapshot();
            await change();
            await container.createSnapshot({ name: `s${round}` });
            if (random.below(2) === 0) await container.destroySnapshot(between);
          });
          states.push(await contentOf(label));
        }
        await event();
        for (const { label, states } of histories) {
          await site.done(
            `container backup tank ${label} --snap s${round} --force -f @archive${round > 0 ? ` --since s${round - 1}` : ''}`,
          );
          const restore = `container restore tank ${label}.copy -f @archive`;
          if (round === 0) await site.done(restore);
          else {
            const back = random.below(round);
            kills.push(await killedOnce(restore, `${label}.copy`, states[round]!, random));
            kills.push(await killedOnce(`container rollback tank ${label} --snap s${back}`, label, states[back]!, random));
          }
        }
      }
      expect(kills).toContain(true);
      for (const { label } of histories) {
        for (const one of [label, `${label}.copy`]) {
          expect(await site.done(`container check tank ${one}`)).toContain('inconsistent: 0');
          await site.pool.contDestroy(one);
        }
      }
    },
    TEST_MS,
  );

  it('a rollback that does not fit is undone, with its times and its space', async () => {
    await dfsContCreate(site.pool, { label: 'tight', props: { rd_fac: '0', total_quota: '70MiB' } });
    await site.using('tight', async (container) => {
      await using dfs = await dfsMount(container);
      for (const name of ['old', 'new']) {
        await dfs.writeFile('/file', Buffer.alloc(30 << 20, name));
        await container.createSnapshot({ name });
      }
    });
    const before = await site.dump('tight');
    expect(await site.refused('container rollback tank tight --snap old')).toMatch(/does not fit.*total_quota:SIZE/);
    expect([await site.dump('tight'), await site.snapshots('tight')]).toEqual([before, ['old', 'new']]);
    expect(await site.done('filesystem diff tank tight --since new')).toBe('');
    await site.done('filesystem put - daos://tank/tight/more', 'x'.repeat(5 << 20));
    await site.pool.contDestroy('tight');
  });

  it(
    'an interrupted rewrite is undone during a rebuild, and on a target that returns with the only copies',
    async () => {
      const labels = ['single', 'coded', 'replicated'];
      await dfsContCreate(site.pool, { label: 'single', props: { rd_fac: '0' }, chunkSize: CHUNK_BYTES });
      await dfsContCreate(site.pool, { label: 'coded', props: REDUNDANT, fileClass: 'EC_2P1G1', chunkSize: CHUNK_BYTES });
      await dfsContCreate(site.pool, { label: 'replicated', props: REDUNDANT, chunkSize: CHUNK_BYTES });
      const before = await Promise.all(labels.map(interrupt));
      await site.using('single', (single) =>
        rebuild('exclude', 2, ['--force'], async () => {
          const stable = await single.findSnapshot('stable');
          await abortRewrite(single, stable);
          await single.destroySnapshot(stable);
          await site.done('container rollback tank replicated --snap stable');
        }),
      );
      await setTimeout(AGGREGATED_MS);
      await rebuild('reintegrate', 2, [], () => site.done('container rollback tank coded --snap stable'));
      await site.done('container set-prop tank single status:healthy');
      expect(await Promise.all(labels.map(contentOf))).toEqual(before);
      for (const label of labels) {
        await site.using(label, (container) => changeFiles(container, seededRandom(4), 10));
        expect(await site.done(`container check tank ${label}`)).toContain('inconsistent: 0');
        await site.pool.contDestroy(label);
      }
    },
    TEST_MS,
  );

  it(
    'a clone gains redundancy for files and named objects, and names the objects that cannot',
    async () => {
      await dfsContCreate(site.pool, { label: 'plain', props: { rd_fac: '0' }, fileClass: 'S1', chunkSize: CHUNK_BYTES });
      const raw = await site.using('plain', async (container) => {
        await changeFiles(container, seededRandom(1), 150);
        await (await container.kv('settings')).put('key', 'value');
        await (await container.array('cells', { cellSize: 2 })).write({ idx: 5n, nr: 1n }, Buffer.of(1, 2));
        const oid = container.generateOid({ hi: 9n, lo: 9n }, ObjectType.MULTI_HASHED);
        await container.objOpen(oid).update(undefined, 'd', [{ akey: 'a', type: 'single', value: 'raw' }]);
        return objectIdToString(oid);
      });
      const original = await site.dump('plain');
      const said = await site.refused('container clone --src daos://tank/plain --dst daos://tank/safe --properties rd_fac:1,rd_lvl:rank');
      for (const part of ['class S1', `object ${raw} not copied`, 'without 1 object']) expect(said).toContain(part);
      expect(await site.done('filesystem check tank safe')).toContain('leaked OIDs in namespace = 0');
      await site.pool.contDestroy('plain');
      await rebuild('exclude', 1);
      expect(await site.dump('safe')).toEqual(original);
      await site.using('safe', async (container) => {
        expect(String(await (await container.kv('settings')).get('key'))).toBe('value');
        expect(await (await container.array('cells')).getSize()).toBe(6n);
        await changeFiles(container, seededRandom(2), 50);
      });
    },
    TEST_MS,
  );
});
