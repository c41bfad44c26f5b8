import { jest } from '@jest/globals';
import { open } from 'lmdb';

import { getLogger } from '@daos/gurt';
import { RDB_ROOT, RaftFile, RdbReplica, rdbStringKey } from '@daos/rdb';

import { KVS_TREE_EMPTY } from '../src/kvs_tree.js';
import { headEncode } from '../src/layout.js';
import { replicaIdToText } from '../src/replica_id.js';
import { RdbStore } from '../src/store.js';
import { createReplica, reopenReplica, testDb, type TestDb } from './helpers.js';
import { TextList } from './raft/group.js';

const BINARY = { encoding: 'binary', keyEncoding: 'binary' } as const;
const GROUP = [0, 1, 2].map((rank) => ({ rank, generation: 1 }));
const BASE = { index: 500, term: 2, members: GROUP.map(replicaIdToText) };
const WHOLE = { isFirst: true, isLast: true };

let sole: TestDb, db: TestDb;
let errors: string[];

beforeEach(() => {
  [sole, db, errors] = [testDb(), testDb(), []];
  jest.spyOn(getLogger('rdb'), 'error').mockImplementation((text) => void errors.push(String(text)));
});
afterEach(() => {
  jest.restoreAllMocks();
  for (const each of [sole, db]) each.remove();
});

/** Rewrites a table of a closed file, as another program would. */
async function edit(path: string, table: string, change: (key: string, value: Buffer) => Buffer | undefined): Promise<void> {
  const env = open<Buffer, Buffer>({ ...BINARY, path, noSubdir: true, maxDbs: 4 });
  const rows = env.openDB<Buffer, Buffer>(table, BINARY);
  for (const { key, value } of Array.from(rows.getRange())) {
    const changed = change(String(key), Buffer.from(value));
    if (changed) rows.putSync(key, changed);
  }
  await env.close();
}

function flipped(_: string, value: Buffer): Buffer | undefined {
  return value.includes('precious') ? Buffer.from(value.toString('latin1').replace('precious', 'precioUs'), 'latin1') : undefined;
}

/** Puts, overwrites and removes rows across several checkpoints and a restart. */
async function fillSole(): Promise<void> {
  for (const start of [createReplica, reopenReplica]) {
    const rdb = await start(sole);
    for (let round = 0; round < 40; round++) {
      const tx = await rdb.begin();
      if (start === createReplica && round === 0) tx.createRoot();
      else if (round % 7 === 0) tx.delete(RDB_ROOT, rdbStringKey(`filler ${(round - 1) % 3}`));
      tx.update(RDB_ROOT, rdbStringKey('key'), Buffer.from(`precious ${round}`));
      tx.update(RDB_ROOT, rdbStringKey(`filler ${round % 3}`), Buffer.alloc(100_000, round));
      await tx.commit();
    }
    await rdb.stop();
  }
}

async function copyToGroup(): Promise<void> {
  const [from, to] = [await RdbStore.open(sole.path, sole.uuid), RdbStore.create(db.path, db.uuid, GROUP[1]!, GROUP, 1 << 25)];
  const snapshot = from.openSnapshot();
  await to.installPart(BASE, snapshot.read().data, WHOLE);
  snapshot.close();
  await Promise.all([from.close(), to.close()]);
}

const reopen = async ({ path, uuid }: TestDb) => (await RdbStore.open(path, uuid)).close();

describe('a flipped bit in the stored state', () => {
  it('of a replica that has peers is refused with DER_CSUM', async () => {
    await fillSole();
    await copyToGroup();
    await reopen(db);
    await edit(db.path, 'rows2', flipped);
    await expect(reopen(db)).rejects.toMatchObject({ der: 'CSUM' });
  });

  it('that selects the other table of rows is refused too', async () => {
    await fillSole();
    await copyToGroup();
    // After the array's header and the applied index, of three bytes.
    await edit(db.path, 'meta', (key, value) => (key === 'state' ? value.fill(value[4]! ^ 1, 4, 5) : undefined));
    await expect(reopen(db)).rejects.toMatchObject({ der: 'CSUM' });
  });

  it('of the last survivor does not prevent a forced recovery', async () => {
    await fillSole();
    await copyToGroup();
    expect(await RdbReplica.glance(db)).not.toHaveProperty('isCorrupt');
    await edit(db.path, 'rows2', flipped);
    expect(await RdbReplica.glance(db)).toMatchObject({ lastIndex: BASE.index, isCorrupt: true, isRefused: true });
    await RdbReplica.dictate(db);
    await reopen(db);
    expect(errors).toHaveLength(3);
    expect(await RdbReplica.glance(db)).not.toHaveProperty('isRefused');
  });

  it('of the only replica is logged at each start', async () => {
    await fillSole();
    await reopen(sole);
    expect(errors).toEqual([]);
    await edit(sole.path, 'rows', flipped);
    await (await reopenReplica(sole)).stop();
    await reopen(sole);
    expect(errors).toEqual(Array(2).fill(expect.stringContaining('does not match its checksum')));
  });

  it('of a state machine is refused with DER_CSUM, unless an earlier release has stored the state since', async () => {
    const options = { path: db.path, name: 'texts', stateMachine: new TextList() };
    const file = RaftFile.create(options, BASE.members);
    await file.installPart(BASE, Buffer.from('["precious"]'), WHOLE);
    await file.close();
    await edit(db.path, 'meta', flipped);
    await expect(RaftFile.open(options)).rejects.toMatchObject({ der: 'CSUM' });

    await edit(db.path, 'meta', (key, value) => (key === 'applied' ? value.fill(value.at(-1)! + 1, value.length - 1) : undefined));
    await (await RaftFile.open(options)).close();
    expect(options.stateMachine.texts).toEqual(['precioUs']);
  });
});

it('the checksum of a stored state has the record of its first release', async () => {
  const store = RdbStore.create(db.path, db.uuid, GROUP[1]!, GROUP, 1 << 25);
  // The head of an empty tree, and the rows k=v and e.
  const fields = [headEncode(KVS_TREE_EMPTY), ...['k', 'v', 'e', ''].map((text) => Buffer.from(text))];
  await store.installPart(BASE, Buffer.concat(fields.flatMap((field) => [Buffer.of(field.length, 0, 0, 0), field])), WHOLE);
  await store.close();
  const records: string[] = [];
  await edit(db.path, 'meta', (key, value) => void (key === 'state.sum' && records.push(value.toString('hex'))));
  expect(records).toEqual(['36f87e24370f2df1']);
});
