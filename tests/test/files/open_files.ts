import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';

import type { Container } from '@daos/client';
import { dfsMount, dfsPromises, type Dfs } from '@daos/dfs';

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
