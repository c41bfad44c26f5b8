import { byTier, seedsOf } from '@daos/gurt/testing';

import { TempSystem } from '../../src/index.js';
import { compareWithCoreutils } from './coreutils_comparison.js';
import { runDaos } from './daos_in_process.js';

describe('daos fs, compared with coreutils', () => {
  let temp: TempSystem;
  beforeAll(async () => {
    temp = await TempSystem.shared();
  });
  afterAll(() => temp.remove());

  it.each(seedsOf('files/coreutils', byTier({ quick: 1, long: 2 })))(
    'gives the same trees and results for random commands: seed %i',
    (seed) => compareWithCoreutils(temp, seed, 40),
    180_000,
  );

  it('removes only a file that it has created when standard input fails, and overwrites none before input arrives', async () => {
    const afterFailure = async (name: string, bytes: number) => {
      const input = (async function* () {
        yield Buffer.alloc(bytes, 'new');
        throw new Error('the input fails');
      })();
      expect((await runDaos(temp, ['fs', 'put', '-', `daos://tank/home/${name}`], { input })).err).toContain('the input fails');
      const { isSuccess, out } = await runDaos(temp, ['fs', 'cat', `daos://tank/home/${name}`]);
      return isSuccess ? out : undefined;
    };
    await runDaos(temp, ['fs', 'put', '-', 'daos://tank/home/overwritten'], { input: 'old' });
    expect(await afterFailure('overwritten', 3)).toBe('old');
    expect(await afterFailure('overwritten', 4 * 1024 * 1024)).toBe('');
    expect(await afterFailure('created', 4 * 1024 * 1024)).toBeUndefined();
    await runDaos(temp, ['fs', 'rm', 'daos://tank/home/overwritten']);
  });
});
