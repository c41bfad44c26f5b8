import { ClientMetrics } from '@daos/client/telemetry';

import { dfsMount, type Dfs } from '../src/index.js';
import { fakeMount } from './fake_mount.js';

const LOADED_MS = Date.now();

describe('metrics of a file system', () => {
  let metrics: ClientMetrics;
  let dfs: Dfs;
  beforeEach(async () => {
    const { container } = await fakeMount();
    metrics = ClientMetrics.start(new Float64Array(4096));
    container.fileMetrics = metrics.files(container.uuid, container.uuid);
    dfs = await dfsMount(container);
  });

  const find = (end: string) => metrics.snapshot().find(({ path }) => path.endsWith(end));
  /** Runs a call; tells what it counted. */
  async function counted(call: () => Promise<unknown>): Promise<Record<string, number>> {
    const read = () =>
      new Map(
        metrics
          .snapshot()
          .flatMap(({ path, value }) => (path.includes('/dfs/ops/') ? [[path.split('/').at(-1) ?? '', value] as const] : [])),
      );
    const before = read();
    await call();
    return Object.fromEntries(
      [...read()].map(([op, value]) => [op, value - (before.get(op) ?? 0)] as const).filter(([, value]) => value > 0),
    );
  }

  it('tell when it was mounted', () => {
    expect(find('/mount_time')?.value).toBeGreaterThan(LOADED_MS / 1000 - 1);
  });

  it('count each call by its name', async () => {
    const calls: [Record<string, number>, () => Promise<unknown>][] = [
      [{ MKDIR: 1 }, () => dfs.mkdir('/d')],
      [{ CREATE: 1, WRITE: 1 }, () => dfs.writeFile('/d/f', Buffer.from('text'))],
      [{ OPEN: 1, GETSIZE: 1, READ: 1 }, () => dfs.readFile('/d/f')],
      [{ SYMLINK: 1 }, () => dfs.symlink('f', '/d/s')],
      [{ READLINK: 1 }, () => dfs.readlink('/d/s')],
      [{ OPENDIR: 1 }, () => dfs.directory('/d')],
      [
        { READDIR: 1 },
        async () => {
          for await (const _ of dfs.readdir('/d'));
        },
      ],
      [{ STAT: 1 }, () => dfs.stat('/d/f')],
      [{ CHMOD: 1 }, () => dfs.chmod('/d/f', 0o600)],
      [{ CHOWN: 1 }, () => dfs.chown('/d/f', 7, -1)],
      [{ TRUNCATE: 1 }, () => dfs.truncate('/d/f', 2n)],
      [{ SETATTR: 1 }, () => dfs.utimes('/d/f', 1n)],
      [{ SETATTR: 1 }, () => dfs.setAttributes('/d/f', { mode: 0o644, uid: 8 })],
      [{ TRUNCATE: 1, OPEN: 1 }, () => dfs.open('/d/f', { access: 'rw', truncate: true })],
      [{ SETXATTR: 1 }, () => dfs.setxattr('/d/f', 'x', Buffer.from('1'))],
      [{ GETXATTR: 1 }, () => dfs.getxattr('/d/f', 'x')],
      [{ LSXATTR: 1 }, () => dfs.listxattr('/d/f')],
      [{ RMXATTR: 1 }, () => dfs.removexattr('/d/f', 'x')],
      [{ RENAME: 1 }, () => dfs.rename('/d/f', '/d/g')],
      [{ UNLINK: 1 }, () => dfs.remove('/d/g')],
    ];
    for (const [expected, call] of calls) expect([call.toString(), await counted(call)]).toEqual([call.toString(), expected]);
  });

  it('do not count what fails', async () => {
    expect(await counted(() => expect(dfs.stat('/none')).rejects.toThrow('ENOENT'))).toEqual({});
    expect(await counted(() => expect(dfs.remove('/none')).rejects.toThrow('ENOENT'))).toEqual({});
  });

  it('tell how much was read and written at a time', async () => {
    await dfs.writeFile('/f', Buffer.alloc(300));
    await dfs.readFile('/f');
    for (const name of ['read', 'write']) {
      const { stats, buckets } = find(`/dfs/${name}_bytes`)!;
      expect(stats).toMatchObject({ sum: 300, sampleSize: 1 });
      expect(buckets?.slice(0, 3)).toEqual([
        { below: 256, count: 0 },
        { below: 768, count: 1 },
        { below: 1792, count: 0 },
      ]);
    }
  });
});
