import type { TxState } from '@daos/client';
import { DaosError, type DerName } from '@daos/common';
import { systemClock } from '@daos/gurt';
import { jest } from '@jest/globals';

import type { Inode } from '../src/layout.js';
import { CommitWriter } from '../src/vfs/store/commit_writer.js';
import type { ContainerStore } from '../src/vfs/store/container_store.js';
import { NO_CHANGE } from '../src/vfs/store/store.js';

/** Commits a transaction whose first `commit` calls fail, and leave it in a state. Returns the outcome and the calls. */
async function committed(failures: [DerName, TxState][], isRevoked = false): Promise<string> {
  const calls: string[] = [];
  const called = (name: string) => (): Promise<void> => Promise.resolve(void calls.push(name));
  const tx = {
    state: 'open' as TxState,
    epoch: 7n,
    restart: called('restart'),
    close: () => Promise.resolve(),
    async commit(): Promise<void> {
      await called('commit')();
      const [der, state = 'committed'] = failures.shift() ?? [];
      tx.state = state;
      if (der) throw new DaosError(der);
    },
  };
  const store = {
    fs: { container: { txOpen: () => Promise.resolve(tx) }, orphans: { record: called('write') } },
    leases: { hasLostSince: () => false, reopen: called('reopen') },
    isRevoked: () => Promise.resolve(isRevoked),
  };
  const commit = { ...NO_CHANGE, isLeased: true, orphans: [{ oid: { hi: 2n, lo: 1n }, isAdded: true }] };
  const outcome = await new CommitWriter(store as unknown as ContainerStore).commit(commit).then(
    ({ epoch }) => String(epoch),
    (error: DaosError) => error.der,
  );
  return `${calls.join(' ')}: ${outcome}`;
}

it.each<[string, DerName, TxState, string]>([
  ['is resent when it has timed out', 'TIMEDOUT', 'committing', 'write commit reopen commit: 7'],
  ['is resent when its deadline has passed during a reconnection', 'NO_HDL', 'committing', 'write commit reopen commit: 7'],
  ['is made again after a conflict', 'TX_RESTART', 'failed', 'write commit restart write commit: 7'],
  ['fails when it has reached no target', 'UNREACH', 'aborted', 'write commit: UNREACH'],
  ['fails when the targets have forgotten it', 'EP_OLD', 'committing', 'write commit: EP_OLD'],
])('the transaction of a commit %s', async (_, der, state, expected) => {
  expect(await committed([[der, state]])).toBe(expected);
});

it('the transaction of a commit is not resent when access is revoked', async () => {
  expect(await committed([['NO_HDL', 'committing']], true)).toBe('write commit: NO_HDL');
});

it('an outage does not use up the time for restarts, but conflicts do', async () => {
  let nowMs = 0;
  const clock = jest.spyOn(systemClock, 'monotonicMs').mockImplementation(() => (nowMs += 40_000));
  const conflict: [DerName, TxState] = ['TX_RESTART', 'failed'];
  try {
    expect(await committed([conflict, ['TIMEDOUT', 'committing'], conflict])).toMatch(/: 7$/);
    expect(await committed([conflict, conflict])).toMatch(/: TX_RESTART$/);
  } finally {
    clock.mockRestore();
  }
});

it.each<[DerName, string]>([
  ['NONEXIST', 'the file was modified'],
  ['NOSPACE', 'the file was modified'],
  ['BUSY', 'DER_BUSY'],
  ['TIMEDOUT', 'DER_TIMEDOUT'],
])('a conflict counts only if no rollback is running: the probe fails with %s', async (der, expected) => {
  const tx = { close: () => Promise.resolve() };
  const store = {
    fs: { container: { txOpen: () => Promise.resolve(tx) } },
    leases: {},
    array: () => ({ stat: () => Promise.resolve({ maxEpoch: 2n }) }),
    object: () => ({ punchDkey: () => Promise.reject(new DaosError(der)) }),
  };
  const commit = { ...NO_CHANGE, untouched: [{ inode: {} as Inode, epoch: 1n }] };
  await expect(new CommitWriter(store as unknown as ContainerStore).commit(commit)).rejects.toThrow(expected);
});
