import { execFileSync } from 'node:child_process';

import { dfsContCreate } from '@daos/dfs';
import { seededRandom } from '@daos/gurt';
import { seedsOf } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { CHUNK_BYTES, changeFiles, changeObjects } from './random_changes.js';
import { Site } from './site.js';

let site: Site;

beforeAll(async () => {
  site = await Site.of(await TempSystem.shared());
  // Times are compared exactly, and aggregation can make those of a snapshot earlier.
  expect(await site.temp.dmg(['pool', 'set-prop', 'tank', 'reclaim:disabled'])).toMatchObject({ code: 0 });
});
afterAll(() => site.close());

function localTree(name: string): string {
  const script = "(find . -mindepth 1 -printf '%p %M %n %T@ %l\\n'; find . -type f -exec cksum {} +) | sort";
  return execFileSync('sh', ['-c', script], { cwd: site.path(name), encoding: 'utf8' });
}

describe.each(seedsOf('history/chains', 1))('random changes of seed %d', (seed) => {
  it.each(['files', 'objects'])('to %s: each increment and each rollback equals its snapshot', async (kind) => {
    const [label, copy, random] = [`${kind}${seed}`, `${kind}${seed}.copy`, seededRandom(seed)];
    await (kind === 'files' ? dfsContCreate(site.pool, { label, chunkSize: CHUNK_BYTES }) : site.pool.contCreate({ label }));
    const states: string[][] = [];
    for (let round = 0; round < 5; round++) {
      if (round >= 3) {
        const [back, present] = [random.below(round - 1), states.at(-1)];
        const undo = /run: daos (.*)/.exec(await site.done(`container rollback tank ${label} --snap s${back}`))![1]!;
        expect(await site.dump(label)).toEqual(states[back]);
        if (round === 4) await site.done(undo);
        expect(await site.dump(label)).toEqual(round === 4 ? present : states[back]);
      }
      const count = round === 0 ? 60 : 20;
      await site.using(label, (one) =>
        kind === 'files' ? changeFiles(one, random, count) : changeObjects(one, random, count, ['S1', 'SX']),
      );
      await site.done(`container create-snap tank ${label} --snap s${round}`);
      states.push(await site.dump(label));
    }
    for (const [round, state] of states.entries()) {
      expect(await site.dump(label, `s${round}`)).toEqual(state);
      await site.done(`container backup tank ${label} --snap s${round} -f @${label}.${round}${round > 0 ? ` --since s${round - 1}` : ''}`);
      await site.done(`container restore tank ${copy} -f @${label}.${round}`);
      expect(await site.dump(copy)).toEqual(state);
    }
    expect(await site.snapshots(copy)).toEqual([expect.stringMatching(/^restored/), expect.stringMatching(/^restored/)]);
    if (kind !== 'files') return;
    for (const one of [label, copy]) expect(await site.done(`filesystem check tank ${one}`)).toContain('leaked OIDs in namespace = 0');
    await site.done(`container extract-backup --dst @${label}.out ${states.map((_, round) => `-f @${label}.${round}`).join(' ')}`);
    await site.done(`filesystem get -rp --snap s4 daos://tank/${label}/. @${label}.got`);
    expect(localTree(`${label}.out`)).toBe(localTree(`${label}.got`));
  });
});
