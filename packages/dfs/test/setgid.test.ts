import { dfsMount, dfsPromises } from '../src/index.js';
import { fakeMount } from './fake_mount.js';

const GROUP = 4321;
const OWN_GROUP = process.getegid?.();

describe.each([false, true])('a setgid directory (leases: %s)', (grantsLeases) => {
  async function twoClients() {
    const { container, dfs: other } = await fakeMount();
    container.grantsLeases = grantsLeases;
    const dfs = await dfsMount(container, { posix: true });
    await dfs.mkdir('/d');
    const share = async (path: string) => void (await other.setAttributes(path, { mode: 0o2775, gid: GROUP }));
    const inherited = async (path: string) => {
      const { gid, mode } = await dfs.lstat(path);
      return [gid, (mode & 0o2000) !== 0];
    };
    return { dfs, other, share, inherited };
  }

  it.each(['/d', ''])('gives its group to every kind of new entry in "%s/", although another client has set the bit', async (at) => {
    const { dfs, share, inherited } = await twoClients();
    const handle = await dfs.directory(`${at}/`);
    await share(`${at}/`);
    await dfs.writeFile(`${at}/written`, 'x');
    expect((await dfs.open(`${at}/opened`, { create: true })).initialStat.gid).toBe(GROUP);
    await dfs.symlink('x', `${at}/link`);
    await dfs.mknod(`${at}/fifo`, { type: 'fifo' });
    await handle.writeFile('byHandle', 'x');
    await dfsPromises(dfs).writeFile(`${at}/promised`, 'x');
    for (const name of ['written', 'opened', 'link', 'fifo', 'byHandle', 'promised']) {
      expect(await inherited(`${at}/${name}`)).toEqual([GROUP, false]);
    }
    await dfs.mkdir(`${at}/a/b/c`, { recursive: true });
    await (await handle.mkdir('e')).mkdir('f');
    for (const name of ['a', 'a/b', 'a/b/c', 'e', 'e/f']) expect(await inherited(`${at}/${name}`)).toEqual([GROUP, true]);
  });

  it('stops doing so when the bit is cleared', async () => {
    const { dfs, other, share, inherited } = await twoClients();
    await share('/d');
    await dfs.mkdir('/d/before');
    await other.chmod('/d', 0o775);
    await dfs.mkdir('/d/after');
    expect([await inherited('/d/before'), await inherited('/d/after')]).toEqual([
      [GROUP, true],
      [OWN_GROUP, false],
    ]);
  });

  it('leaves group and mode to a caller that names the group', async () => {
    const { dfs, share, inherited } = await twoClients();
    await share('/d');
    await dfs.mkdir('/d/e', { gid: 7 });
    expect(await inherited('/d/e')).toEqual([7, false]);
  });
});
