import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

import type { Container } from '@daos/client';
import { dfsHandleFromGlobal, dfsHandleToGlobal, dfsMount, dfsPromises, type Dfs, type DfsFile } from '@daos/dfs';
import { jest } from '@jest/globals';

/** Tests of files that lose their names while they are open, for a `describe` that has a system. */
export function itKeepsOpenFiles(mounted: () => { dfs: Dfs; cont: Container }): void {
  it('lets a reader finish a file that is replaced, unless somebody writes on', async () => {
    const { dfs, cont } = mounted();
    // another client, for which the file is really removed
    const fs = dfsPromises(await dfsMount(cont));
    const content = randomBytes(5 << 19);
    await Promise.all([dfs.writeFile('/replaced', content), dfs.writeFile('/replacement', Buffer.from('new'))]);
    const [whole, streamed, late] = [await fs.open('/replaced'), await fs.open('/replaced'), await dfs.open('/replaced', { access: 'rw' })];
    await dfs.rename('/replacement', '/replaced');
    expect(content.equals((await whole.readFile()) as Buffer)).toBe(true);
    expect(content.equals(await buffer(streamed.createReadStream()))).toBe(true);
    await late.write(Buffer.from('!'), 9);
    await expect(late.readOn(Buffer.alloc(4), 0)).rejects.toMatchObject({ code: 'ESTALE' });
    await expect(late.readRest(0)).rejects.toMatchObject({ code: 'ESTALE' });
    await Promise.all([whole.close(), late.close()]);
  });

  it.each(['S1', 'SX'])('gives the reads and sizes of a replaced file of class %s its old content', async (name) => {
    const { dfs } = mounted();
    const content = randomBytes(5 << 19);
    await dfs.writeFile('/old', content, { class: name });
    const files = await Promise.all([0, 1, 2, 3].map(() => dfs.open('/old')));
    await dfs.remove('/old');
    const into = Buffer.alloc(10);
    expect([await files[0]!.read(into, content.length - 4), into.subarray(0, 4)]).toEqual([4, content.subarray(-4)]);
    expect([await files[1]!.readx(into, [{ offset: 1 << 21, length: 10 }]), into]).toEqual([10, content.subarray(1 << 21, (1 << 21) + 10)]);
    expect([await files[2]!.size(), (await files[3]!.statFrom(files[3]!.inode)).size]).toEqual([5n << 19n, 5n << 19n]);
  });

  it('returns no zeros, early end or size from what was written to a removed file', async () => {
    const { dfs } = mounted();
    await dfs.writeFile('/written on', randomBytes(5000));
    const [late, ...files] = await Promise.all([0, 1, 2, 3].map(() => dfs.open('/written on', { access: 'rw' })));
    await dfs.remove('/written on');
    await late!.write(Buffer.from('!'), 9);
    for (const call of [() => files[0]!.read(Buffer.alloc(10), 0), () => files[1]!.read(Buffer.alloc(10), 100), () => files[2]!.size()])
      await expect(call()).rejects.toMatchObject({ code: 'ESTALE' });
  });

  it('fails with ESTALE once the removal is aggregated, and reads a renamed file', async () => {
    const { dfs } = mounted();
    await Promise.all(['/forgotten', '/moving'].map((path) => dfs.writeFile(path, 'old')));
    const [forgotten, moving] = [await dfs.open('/forgotten'), await dfs.open('/moving')];
    await Promise.all([dfs.remove('/forgotten'), dfs.rename('/moving', '/moved')]);
    while ((await forgotten.array.life()).punched !== 0n) await setTimeout(1000);
    for (const file of [forgotten, (await dfsHandleFromGlobal(dfs, dfsHandleToGlobal(dfs, forgotten))) as DfsFile])
      await expect(file.read(Buffer.alloc(10), 0)).rejects.toMatchObject({ code: 'ESTALE' });
    expect(await moving.read(Buffer.alloc(10), 0)).toBe(3);
  }, 240_000);

  it('tells a file that was renamed long after its open from one that was removed and written again', async () => {
    const { dfs, cont } = mounted();
    await using other = await dfsMount(cont);
    await Promise.all([dfs.writeFile('/log', ''), dfs.writeFile('/rewritten', 'old')]);
    const [log, appender] = [await dfs.open('/log'), await other.open('/log', { access: 'w' })];
    const [rewritten, late] = [await dfs.open('/rewritten', { access: 'rw' }), await other.open('/rewritten', { access: 'w' })];
    const created = await dfs.open('/created', { access: 'rw', create: true });
    await appender.write(Buffer.from('line'), 0);
    expect(await log.read(Buffer.alloc(10), 0)).toBe(4);
    await Promise.all([other.rename('/log', '/log.1'), other.rename('/created', '/created.1'), other.remove('/rewritten')]);
    await late.write(Buffer.from('!'), 50);
    while ((await rewritten.array.life()).punched !== 0n) await setTimeout(1000);
    expect([await log.size(), await created.size()]).toEqual([4n, 0n]);
    await expect(rewritten.read(Buffer.alloc(10), 0)).rejects.toMatchObject({ code: 'ESTALE' });
  }, 240_000);

  it('asks for no removal at the end or in a hole of a file that exists', async () => {
    const { dfs } = mounted();
    await using file = await dfs.open('/with hole', { access: 'rw', create: true });
    const life = jest.spyOn(file.array, 'life');
    const stat = jest.spyOn(file, 'stat');
    expect(await file.read(Buffer.alloc(10), 0)).toBe(0);
    await file.write(Buffer.from('x'), 99);
    const lengths = [await file.read(Buffer.alloc(100), 0), await file.read(Buffer.alloc(200), 0), await file.read(Buffer.alloc(9), 100)];
    expect([lengths, await file.size(), life.mock.calls, stat.mock.calls]).toEqual([[100, 100, 0], 100n, [], []]);
  });

  it('takes no file for removed that was emptied, by this release or by a punch alone', async () => {
    const { dfs, cont } = mounted();
    await Promise.all(['/emptied', '/punched'].map((path) => dfs.writeFile(path, Buffer.from('old'))));
    const [emptied, punched] = [await dfs.open('/emptied'), await dfs.open('/punched')];
    await dfs.writeFile('/emptied', Buffer.alloc(0));
    await dfs.rename('/emptied', '/emptied and moved');
    await cont.objOpen(punched.oid, { mode: 'rw' }).punch(undefined);
    expect(await emptied.fate({ ms: -Infinity, epoch: 0n })).toMatchObject({ kind: 'renamed' });
    expect(await punched.readOn(Buffer.alloc(3), 0)).toBe(0);
    await Promise.all([emptied.close(), punched.close()]);
  });
}
