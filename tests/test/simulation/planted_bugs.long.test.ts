import { buildProgram } from '../../src/simulation/program.js';
import { SEED_MS_MAX, expectToPass, simulate } from './simulate.js';

/** In its case, most seeds expose a bug. The first one that does ends the run. */
const SEEDS_MAX = 20;

it.each([
  ['lease', 'isolatedReader', /has read the count/],
  ['decision', 'absentParticipant', /is only in the objects|of the two keys/],
  ['reports', 'brokenLink', /writes have failed/],
  ['cancellation', 'abortedWrites', /has taken effect after/],
  ['rollback', 'oldImage', /InvariantError|DER_MISMATCH/],
  ['bound', 'wideFile', /file \S+ has \d+ bytes/],
  ['unlink', 'quota', /EDQUOT|has outlived its file/],
  ['reserve', 'brokenLinkOnFullDisks', /writes have failed|a full disk stops more/],
  ['cache', 'gateways', /contradict each other/],
  ['hedging', 'hungEngines', /a new program has failed/],
  ['handover', 'deafRank', /a new program has failed/],
])(
  'the planted bug "%s" fails the case %s, which passes without it',
  async (bug, name, complaint) => {
    const { lines } = await simulate('--plant', bug, '--case', name, `1-${SEEDS_MAX}`);
    const output = lines.join('\n');
    const [, seed, failure = output] = /^seed (\d+) failed: (.*)/m.exec(output) ?? [];
    expect(failure).toMatch(complaint);
    await expectToPass([Number(seed)], '--case', name);
  },
  5 * SEED_MS_MAX,
);

it('refuses a bug in a file that the program lacks', async () => {
  await expect(buildProgram({ file: 'dfs/dist/src/moved.js', from: 'a', to: 'b' })).rejects.toThrow('moved.js is not part of the program');
});
