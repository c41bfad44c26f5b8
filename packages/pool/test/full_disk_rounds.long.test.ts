import { envUnsigned } from '@daos/gurt';
import { whyNoDisk, type SmallFileSystem } from '@daos/gurt/testing';

import { runRounds } from './full_disk/disk_rounds.js';

/** More with DAOS_TEST_DISK_ROUNDS=1000; `node dist/test/full_disk/soak.js btrfs 1000` prints what each life has measured. */
const rounds = envUnsigned('DAOS_TEST_DISK_ROUNDS') ?? 2;
const ROUND_MS = 180_000;

describe('a shard and the database of a pool, on a disk that another program fills and frees under load', () => {
  for (const kind of ['ext4', 'xfs', 'btrfs', 'tmpfs'] satisfies SmallFileSystem[]) {
    const reason = whyNoDisk(kind);
    const name = `lose nothing, answer while it is full, and go on by themselves on ${kind}`;
    if (reason !== undefined) {
      it.skip(`${name}: ${reason.trim()}`, () => undefined);
      continue;
    }
    it(
      name,
      () => {
        const last = runRounds(kind, rounds, 1).at(-1);
        expect(last?.rounds).toBe(rounds);
        expect(last?.acknowledged).toBeGreaterThan(rounds * 10);
      },
      rounds * ROUND_MS,
    );
  }
});
