import { setImmediate as nextTurn } from 'node:timers/promises';

import { DfsStat } from '@daos/dfs';

import { CACHING_DEFAULT } from '../src/fs/caching.js';
import { Mounted } from '../src/fs/mounted.js';
import { NameRequests } from '../src/fs/names.js';
import { NODES_MAX } from '../src/fs/nodes/trimmer.js';
import { Opcode } from '../src/protocol/opcodes.js';
import { Request } from '../src/protocol/request.js';

describe('files that are created through a mount', () => {
  it('are forgotten beyond a bound, the oldest first, but for those that are open', async () => {
    let lo = 0n;
    const initialStat = new DfsStat(0o100644, 0n, 0, 0, 0, 0n, 0n);
    const made = () => ({ inode: { oid: { hi: 1n, lo: lo++ }, mode: 0 }, initialStat, close: () => Promise.resolve() });
    const root = { ...made(), createFile: () => Promise.resolve(made()) };
    const prune = (ids: bigint[]) => Promise.resolve(ids.forEach((id) => mounted.nodes.table.forget(id, 1)));
    const source = { number: 0, dfs: { root, shared: made() }, caching: CACHING_DEFAULT, surroundings: { prune } };
    const mounted: Mounted = new Mounted(source as never);
    const create = new Map(new NameRequests(mounted).handlers()).get(Opcode.CREATE)!;

    const ids: bigint[] = [];
    for (let i = 0; i < NODES_MAX + 10; i++) {
      const bytes = Buffer.concat([Buffer.alloc(56), Buffer.from(`${i}\0`)]);
      bytes.writeUInt32LE(bytes.length, 0);
      bytes.writeBigUInt64LE(1n, 16);
      const [entry, opened] = (await create(new Request(bytes))) as [Buffer, Buffer];
      ids.push(entry.readBigUInt64LE(0));
      if (i > 0) await mounted.closeFile(opened.readBigUInt64LE(0));
    }
    await nextTurn();
    const { table } = mounted.nodes;
    expect(table.size).toBeLessThanOrEqual(NODES_MAX);
    expect([ids[0], ids[1], ids.at(-1)].map((id) => table.get(id!) !== undefined)).toEqual([true, false, true]);
  });
});
