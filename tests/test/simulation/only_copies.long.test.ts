import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const PROGRAM = fileURLToPath(new URL('../../src/simulation/only_copies.js', import.meta.url));
/** Rank 1 lacks the second write, which only its stand-ins and the other shards have. */
const MISSED_A_WRITE = 'promise mirror enlarge write fail:1 write fail:2';
/** The first use of the previous release builds it. */
const PREVIOUS_TIMEOUT_MS = 600_000;

async function play(steps: string): Promise<unknown> {
  return JSON.parse((await promisify(execFile)(process.execPath, [PROGRAM, '2', ...steps.split(' ')])).stdout);
}

describe('a container without redundancy', () => {
  it.each([
    ['has failed during an extension', 'write snapshot write extend fail:1 rebuild'],
    ['has missed an extension', 'write snapshot write fail:1 rebuild extend rebuild'],
    ['returns together with an extension', 'write snapshot write fail:1 reintegrate:1 extend'],
    ['returns while the new rank is out', 'write snapshot write extend fail:1 rebuild fail:4 rebuild reintegrate:1 rebuild'],
    ['returns after a rank whose data it had taken over', 'drain:2 rebuild write snapshot write fail:1 rebuild reintegrate:2 rebuild'],
    ['returns together with such a rank', 'drain:2 rebuild write snapshot write fail:1 rebuild'],
    ['has failed as the stand-in of another', 'fail:1 write fail:2 rebuild'],
    ['has transactions in doubt', 'write snapshot write crash:1 rebuild extend rebuild start:1'],
    ['has updates in doubt that only a joining rank shares', 'write snapshot extend write crash:0 start:0'],
  ])('gets all its data back from a rank that %s', async (_, steps) => expect(await play(steps)).toEqual({ refusals: [] }));

  it.each([
    ['together', 'mirror write snapshot write fail:1 fail:2 rebuild'],
    ['together before the rebuild', 'mirror write snapshot write fail:1 fail:2 reintegrate:1 reintegrate:2'],
    ['one before the rebuild', 'mirror write snapshot write fail:1 fail:2 reintegrate:1 rebuild'],
    ['early, with two shards each', 'promise drain:3 rebuild drain:2 rebuild mirror write snapshot write fail:1 reintegrate:1'],
    ['after a loss that nobody has noticed', 'promise drain:3 rebuild drain:2 rebuild mirror plant:1 fail:1 rebuild healthy'],
    ['one early with old data, and a repair follows', `${MISSED_A_WRITE} reintegrate:1 rebuild salvage`],
    ['both early, one with old data', `${MISSED_A_WRITE} reintegrate:1 reintegrate:2`],
    ['in the order of their failures', 'mirror write snapshot write fail:1 fail:2 rebuild reintegrate:1 rebuild'],
    ['in the other order', 'mirror write snapshot write fail:1 fail:2 rebuild reintegrate:2 rebuild'],
    ['alone, and a repair follows', 'mirror write snapshot write fail:1 fail:2 rebuild reintegrate:1 rebuild salvage'],
    ['after an extension', 'mirror write snapshot write fail:1 fail:2 rebuild extend rebuild'],
    ['with an extension', 'mirror write snapshot write fail:1 fail:2 rebuild reintegrate:1 reintegrate:2 extend'],
    [
      'after a drain',
      'extend rebuild mirror write snapshot write fail:1 fail:2 rebuild drain:3 rebuild reintegrate:1 reintegrate:2 rebuild',
    ],
    ['after another failure', 'extend rebuild mirror write snapshot write fail:1 fail:2 rebuild fail:3 rebuild'],
    ['after a rank that had left before', 'extend rebuild drain:3 rebuild mirror write fail:1 fail:2 rebuild reintegrate:3 rebuild'],
    [
      'after one of them has failed again',
      'promise mirror write snapshot write fail:1 fail:2 rebuild reintegrate:2 rebuild fail:2 rebuild',
    ],
    [
      'after a second drain of a rank',
      'extend rebuild promise drain:3 rebuild mirror write fail:1 fail:2 rebuild reintegrate:3 rebuild drain:3 rebuild',
    ],
    ['after an extension between the failures', 'mirror write fail:1 extend fail:2 rebuild'],
    ['after one of them was drained', 'extend rebuild mirror write fail:1 fail:2 rebuild reintegrate:1 rebuild drain:1 rebuild'],
    ['after an extension, with transactions in doubt', 'promise mirror write fail:1 crash:2 extend rebuild start:2'],
    ['one from an older image', 'mirror write snapshot write image:1 fail:1 fail:2 rebuild restore:1'],
  ])('gets objects back that have lost too many shards, when their ranks return %s', async (_, steps) =>
    expect(await play(steps)).toEqual({ refusals: [] }),
  );

  it.each([
    ['whose data it has given up before another failure', 'write fail:2 rebuild write aggregate fail:1 rebuild reintegrate:1 rebuild'],
    ['whose replicas were rebuilt before another failure', 'replicate write fail:1 rebuild write aggregate fail:2 rebuild'],
    [
      'that had failed long before the outage',
      'extend rebuild promise mirror replicate write fail:3 rebuild write aggregate fail:1 fail:2 rebuild',
    ],
    ['whose lost groups it has given up', 'extend rebuild mirror write fail:1 fail:2 rebuild write aggregate fail:3 rebuild'],
    [
      'that had failed long before two outages',
      'extend rebuild promise mirror replicate write fail:3 rebuild write aggregate fail:1 fail:2 rebuild reintegrate:2 rebuild fail:2 rebuild',
    ],
    ['whose reintegration an extension has interrupted', 'fail:1 rebuild write reintegrate:1 write extend write postpone'],
  ])('gets no deleted key back from a rank %s', async (_, steps) => expect(await play(steps)).toEqual({ refusals: [] }));
});

describe('a container with redundancy', () => {
  it('stays healthy when a rank returns, although its objects would have been lost in an outage before their creation', async () => {
    const outage = 'promise drain:3 rebuild drain:2 rebuild fail:1 rebuild reintegrate:2 reintegrate:3 rebuild';
    expect(await play(`${outage} encode write fail:2 rebuild reintegrate:2 rebuild healthy`)).toEqual({ refusals: [] });
  });

  it('stays healthy, and gets no data back, from a rank whose loss was accepted before the rebuild', async () => {
    const steps = 'promise mirror replicate write fail:1 fail:2 accept rebuild write aggregate reintegrate:1 rebuild healthy';
    expect(await play(steps)).toEqual({ refusals: [] });
  });

  it(
    'keeps the last replicas on a rank of the previous release that returns early',
    async () => {
      const steps = 'previous:1 promise mirror replicate write fail:1 touch fail:2 reintegrate:1 rebuild salvage';
      expect(await play(steps)).toEqual({ refusals: [] });
    },
    PREVIOUS_TIMEOUT_MS,
  );
});
