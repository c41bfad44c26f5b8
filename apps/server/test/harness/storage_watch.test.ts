import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';

import { lackOfRoom } from '@daos/common/internal';

import { StorageWatch } from '../../src/harness/storage_watch.js';
import { RankNotes } from '../../src/system/rank_notes.js';

it('a full file system of an engine is told at once, every minute, and when it has room again', async () => {
  const told: string[] = [];
  let lack: string | undefined;
  const engines = [
    { rank: 3, isReady: true, folders: ['/scm', '/data'] },
    { rank: 4, isReady: false, folders: ['/data'] },
  ];
  const hooks = {
    full: (rank: number, why: string) => told.push(`${rank}: ${why}`),
    hasRoom: (rank: number) => told.push(`${rank}: room`),
  };
  const watch = new StorageWatch(
    () => engines,
    hooks,
    (folder) => Promise.resolve(folder === '/data' ? lack : undefined),
  );
  await watch.look(0);
  lack = 'full';
  for (const nowMs of [2000, 4000, 61_999, 62_000]) await watch.look(nowMs);
  expect(told).toEqual(['3: full', '3: full']);
  lack = undefined;
  for (const nowMs of [64_000, 66_000]) await watch.look(nowMs);
  expect(told).toEqual(['3: full', '3: full', '3: room']);
});

it('a note about a rank that nobody repeats is forgotten', () => {
  const notes = new RankNotes();
  notes.set(1, 'space', 'full', 0);
  expect([notes.of(1, 100_000), notes.of(1, 150_000), notes.of(2, 0)]).toEqual(['full', '', '']);
});

it('the notes of a rank about space and about SSDs are kept apart', () => {
  const notes = new RankNotes();
  notes.set(1, 'ssd', 'worn');
  notes.set(1, 'space', 'full');
  expect(notes.of(1)).toBe('full; worn');
  notes.set(1, 'space', '');
  expect(notes.of(1)).toBe('worn');
});

it('room on a file system is found out by writing, and leaves nothing', async () => {
  expect(await lackOfRoom(tmpdir())).toBeUndefined();
  expect(await lackOfRoom('/nonexistent')).toBeUndefined();
  // a file system that only this command sees
  const script = `const { lackOfRoom } = await import(process.argv[1]);
    const { writeFileSync, readdirSync } = await import('node:fs');
    const before = await lackOfRoom('/mnt');
    try { writeFileSync('/mnt/ballast', Buffer.alloc(2 ** 23)); } catch {}
    console.log(JSON.stringify([before ?? 'room', await lackOfRoom('/mnt'), readdirSync('/mnt')]));`;
  const module = '@daos/common/internal';
  const small = ['-Urm', 'sh', '-c', 'mount -t tmpfs -o size=6m small /mnt && exec "$@"', 'sh'];
  const { status, stdout } = spawnSync('unshare', [...small, process.execPath, '--input-type=module', '-e', script, module], {
    encoding: 'utf8',
  });
  // where the kernel has no such mounts
  if (status !== 0) return;
  expect(JSON.parse(stdout)).toEqual(['room', expect.stringMatching(/^\/mnt: the file system is full: free up space/), ['ballast']]);
});
