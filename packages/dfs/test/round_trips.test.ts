import { fakeMount } from './fake_mount.js';

type Mount = Awaited<ReturnType<typeof fakeMount>>;

/** What a call costs decides how many of them a client makes in a second. Requests that go side by side are one round trip. */
describe('round trips, with the folder known', () => {
  async function roundTrips(prepare: (mount: Mount) => Promise<unknown>, call: (mount: Mount) => Promise<unknown>): Promise<string[]> {
    const mount = await fakeMount();
    const { container, dfs } = mount;
    await dfs.mkdir('/d');
    await prepare(mount);
    const rounds: string[] = [];
    let round: Promise<void> | undefined;
    container.calls = [];
    container.pause = () => {
      round ??= new Promise((resolve) =>
        setImmediate(() => {
          round = undefined;
          rounds.push(container.calls.splice(0).join(' '));
          resolve();
        }),
      );
      return round;
    };
    await call(mount);
    return rounds;
  }
  const nothing = () => Promise.resolve();
  const file = ({ dfs }: Mount) => dfs.writeFile('/d/f', Buffer.from('abc'));
  const tree = ({ dfs }: Mount) => dfs.mkdir('/d/e/f', { recursive: true });

  it('create, mkdir, symlink, a whole small file: one', async () => {
    expect(await roundTrips(nothing, ({ dfs }) => dfs.open('/d/new', { create: true, access: 'rw' }))).toEqual(['commit']);
    expect(await roundTrips(nothing, ({ dfs }) => dfs.mkdir('/d/e'))).toEqual(['commit']);
    expect(await roundTrips(nothing, ({ dfs }) => dfs.symlink('t', '/d/l'))).toEqual(['commit']);
    expect(await roundTrips(nothing, file)).toEqual(['commit']);
  });
  it('create, mkdir, symlink while the links are leased: one that is no more than an update', async () => {
    const leased = async (mount: Mount) => {
      await file(mount);
      mount.container.grantsLeases = true;
    };
    expect(await roundTrips(leased, ({ dfs }) => dfs.open('/d/new', { create: true, access: 'rw' }))).toEqual(['insert']);
    expect(await roundTrips(leased, ({ dfs }) => dfs.mkdir('/d/e'))).toEqual(['insert']);
    expect(await roundTrips(leased, ({ dfs }) => dfs.symlink('t', '/d/l'))).toEqual(['insert']);
    expect(await roundTrips(leased, ({ dfs }) => dfs.open('/d/f', { create: true }))).toEqual(['insert', 'fetch', 'fetch']);
  });
  it('several folders, one in the other: see what is there, commit', async () => {
    expect(await roundTrips(nothing, tree)).toEqual(['fetch', 'fetch', 'commit']);
  });
  it('open with create, of a file that exists: a commit in vain, then what is there', async () => {
    expect(await roundTrips(file, ({ dfs }) => dfs.open('/d/f', { create: true }))).toEqual(['commit', 'fetch', 'fetch']);
  });
  it('unlink: read, commit', async () => {
    expect(await roundTrips(file, ({ dfs }) => dfs.remove('/d/f'))).toEqual(['fetch', 'commit']);
  });
  it('unlink of a file that was just seen: commit', async () => {
    let remove = nothing;
    const seen = async (mount: Mount) => {
      await file(mount);
      const folder = await mount.dfs.directory('/d');
      const lastSeen = (await folder.find('f', 'stat'))?.inode;
      remove = async () => void (await folder.remove('f', { lastSeen }));
    };
    expect(await roundTrips(seen, () => remove())).toEqual(['commit']);
  });
  it('rename: read both names, commit', async () => {
    expect(await roundTrips(file, ({ dfs }) => dfs.rename('/d/f', '/d/g'))).toEqual(['fetch', 'listAkeys fetch', 'commit']);
  });
  it('open, stat of a file: its entry, then its folder beside size and times of the data', async () => {
    expect(await roundTrips(file, ({ dfs }) => dfs.open('/d/f'))).toEqual(['fetch', 'fetch']);
    expect(await roundTrips(file, ({ dfs }) => dfs.stat('/d/f'))).toEqual(['fetch', 'fetch arrayStat']);
  });
  it('open, stat in the root, which is always there: one less, or none less', async () => {
    const inRoot = ({ dfs }: Mount) => dfs.writeFile('/f', Buffer.from('abc'));
    expect(await roundTrips(inRoot, ({ dfs }) => dfs.open('/f'))).toEqual(['fetch']);
    expect(await roundTrips(inRoot, ({ dfs }) => dfs.stat('/f'))).toEqual(['fetch', 'arrayStat']);
  });
  it('chmod, setxattr: read, commit', async () => {
    expect(await roundTrips(file, ({ dfs }) => dfs.chmod('/d/f', 0o600))).toEqual(['fetch', 'commit']);
    expect(await roundTrips(file, ({ dfs }) => dfs.setxattr('/d/f', 'x', Buffer.alloc(1)))).toEqual(['fetch', 'commit']);
  });
  it('attributes of an open file, with the result: all that is read, commit', async () => {
    let change = nothing;
    const opened = async (mount: Mount) => {
      await file(mount);
      const handle = await mount.dfs.open('/d/f');
      change = async () =>
        expect(await handle.setAttributes({ mode: 0o600, mtimeNs: 5n })).toMatchObject({ mode: 0o100600, mtimeNs: 5n, size: 3n });
    };
    expect((await roundTrips(opened, () => change())).map((round) => round.split(' ').sort().join(' '))).toEqual([
      'arrayStat fetch',
      'commit',
    ]);
  });
  it.each([
    [{ mode: 0o600, gid: 7 }, ['commit']],
    [{ mtimeNs: 5n }, ['arrayStat fetch', 'commit']],
  ])('%o of an open file whose attributes were just seen: %j, and the result is what is stored', async (fields, expected) => {
    let change = nothing;
    let compare = nothing;
    const seen = async (mount: Mount) => {
      await file(mount);
      const handle = await mount.dfs.open('/d/f');
      const lastSeen = await handle.stat();
      change = async () => {
        const { mode, uid, gid, size, mtimeNs, ctimeNs, atimeNs } = await handle.setAttributes(fields, { lastSeen });
        compare = async () => expect(await handle.stat()).toMatchObject({ mode, uid, gid, size, mtimeNs, ctimeNs, atimeNs });
      };
    };
    expect((await roundTrips(seen, () => change())).map((round) => round.split(' ').sort().join(' '))).toEqual(expected);
    await compare();
  });
  it('readdir: one for the folder, one per 512 names', async () => {
    const fill = async ({ dfs }: Mount) => {
      for (let i = 0; i < 600; i++) await dfs.symlink('t', `/d/${i}`);
    };
    const list = async ({ dfs }: Mount) => {
      for await (const _ of dfs.readdir('/d')) continue;
    };
    expect(await roundTrips(fill, list)).toEqual(['fetch', 'listDkeys', 'listDkeys']);
  });
});
