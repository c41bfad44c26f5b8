import { DaosError } from '@daos/common';

import { fateOf } from '../src/handles/fate.js';

describe('the fate of an open file without its name, last seen with content of epoch 5', () => {
  const fate = (born: bigint, punched: bigint, agoMs: number) =>
    fateOf({ life: () => Promise.resolve({ born, punched }) }, { ms: performance.now() - agoMs, epoch: 5n });

  it.each([
    ['has its old content', 3n, 0n, 'renamed', 'renamed'],
    ['was given a new content in one commit', 8n, 8n, 'renamed', 'renamed'],
    ['was punched', 0n, 8n, 'removed', 'removed'],
    ['was punched and written on', 9n, 8n, 'removed', 'removed'],
    ['has nothing', 0n, 0n, 'renamed', 'unknown'],
    ['has only newer content', 9n, 0n, 'renamed', 'unknown'],
  ])('that %s, soon and after aggregation may have come by', async (_, born, punched, soon, later) => {
    expect([(await fate(born, punched, 1000)).kind, (await fate(born, punched, 19_000)).kind]).toEqual([soon, later]);
  });

  it('stays known once its first content was seen in time', async () => {
    const life = () => Promise.resolve({ born: 9n, punched: 0n });
    const first = await fateOf({ life }, { ms: performance.now(), epoch: 0n });
    if (first.kind !== 'renamed') throw new Error(`it is ${first.kind}`);
    expect(await fateOf({ life }, { ...first.seen, ms: -Infinity })).toMatchObject({ kind: 'renamed' });
  });

  it('is unknown to servers of an earlier release, but not guessed where they do not answer', async () => {
    const failing = (der: 'UNREG' | 'TIMEDOUT') => fateOf({ life: () => Promise.reject(new DaosError(der)) }, { ms: 0, epoch: 0n });
    expect(await failing('UNREG')).toEqual({ kind: 'unknown' });
    await expect(failing('TIMEDOUT')).rejects.toThrow(/DER_TIMEDOUT/);
  });
});
