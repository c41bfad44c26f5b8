// Run by full_disk.test.ts on a file system of its own: a young Raft log goes on, across restarts, while the disk stays full.
import { join } from 'node:path';

import { Ballast } from '@daos/native/testing';

import { checkpointOfNew } from '../../src/raft/disk/checkpoint.js';
import { logFilesOf } from '../../src/raft/disk/files.js';
import { RaftDisk } from '../../src/raft/disk/raft_disk.js';

const ENTRIES = 600;
const ENTRIES_PER_RUN = 170;
const ENTRIES_KEPT = 8;

const [dir = ''] = process.argv.slice(2);
const options = { ...logFilesOf(join(dir, 'db')), segmentBytes: 256 * 1024 };
const ballast = new Ballast(join(dir, 'ballast'));
let checkpoint = checkpointOfNew(['a']);
let disk = new RaftDisk(options, checkpoint);
for (let index = 1; index <= ENTRIES; index++) {
  await disk.write({
    hardState: undefined,
    truncateFrom: undefined,
    entries: [{ index, term: 1, kind: 'data', data: Buffer.alloc(3000) }],
    base: index > ENTRIES_KEPT ? { index: index - ENTRIES_KEPT, term: 1, members: ['a'] } : undefined,
  });
  if (disk.wantsCheckpoint) await disk.checkpointed((checkpoint = disk.checkpoint()));
  if (index % ENTRIES_PER_RUN === 0 || index === ENTRIES) {
    await disk.close();
    disk = await RaftDisk.open(options, checkpoint);
  }
  ballast.topUp();
}
process.stdout.write(String(disk.load(0).entries.at(-1)?.index));
await disk.close();

// A replica that has fallen behind gets a snapshot first thing after its start.
for (const index of [2 * ENTRIES, 3 * ENTRIES]) {
  disk = await RaftDisk.open(options, checkpoint);
  await disk.checkpointed((checkpoint = await disk.reset({ index, term: 1, members: ['a'] })));
  await disk.close();
  ballast.topUp();
}
