import { DfsStat, S_IFDIR, S_IFREG } from '@daos/dfs';

import { READS_AFTER_WRITE_MAX, RecentAttributes } from '../src/fs/nodes/recent_attributes.js';

const VALID_MS = 1000;
const statOf = (size: bigint, linkCount = 1) => new DfsStat(S_IFREG, size, 0, 0, 0, 0n, 0n, { linkCount });
const [OLD, NEW] = [statOf(1n), statOf(2n)];

function watched() {
  const time = { ms: 0 };
  const node = { recent: undefined, recentAt: 0, beforeWrites: undefined, folder: undefined };
  return { time, node, recent: new RecentAttributes(VALID_MS, () => time.ms) };
}

describe('attributes that the kernel was told', () => {
  it('stand in for a look until their time is over, counted from when the store was asked', () => {
    const { time, node, recent } = watched();
    const look = recent.begin();
    time.ms = 300;
    recent.found(node, OLD, look);
    time.ms = VALID_MS - 1;
    expect(recent.of(node)?.stat).toBe(OLD);
    time.ms = VALID_MS;
    expect(recent.of(node)).toBeUndefined();
  });

  it('get no more time from changes that are made of them', () => {
    const { time, node, recent } = watched();
    recent.found(node, OLD, recent.begin());
    time.ms = 600;
    const look = recent.begin(recent.of(node));
    recent.changed(node, NEW, look);
    expect([recent.of(node)?.stat, recent.leftMs(look)]).toEqual([NEW, 400]);
    time.ms = VALID_MS + 5;
    expect([recent.of(node), recent.leftMs(look)]).toEqual([undefined, 0]);
  });

  it('are not kept when a write has ended while they were read', () => {
    const { node, recent } = watched();
    const look = recent.begin();
    recent.outdate(node);
    recent.found(node, OLD, look);
    expect(recent.of(node)).toBeUndefined();
  });

  it('do not undo a change that has overtaken them', () => {
    const { node, recent } = watched();
    const look = recent.begin();
    recent.changed(node, NEW, recent.begin());
    recent.found(node, OLD, look);
    expect(recent.of(node)?.stat).toBe(NEW);
  });

  it('do not outlast a change that they have overtaken', () => {
    const { node, recent } = watched();
    const look = recent.begin();
    recent.found(node, OLD, recent.begin());
    recent.changed(node, NEW, look);
    expect(recent.of(node)).toBeUndefined();
  });

  it('do not outlast a change that has failed', async () => {
    const { node, recent } = watched();
    recent.found(node, OLD, recent.begin());
    await expect(recent.outdatedBy(node, Promise.reject(new Error('no answer')))).rejects.toThrow('no answer');
    expect(recent.of(node)).toBeUndefined();
  });

  it('are not kept of a file with several names', () => {
    const { node, recent } = watched();
    recent.found(node, OLD, recent.begin());
    recent.found(node, statOf(1n, 2), recent.begin());
    expect(recent.of(node)).toBeUndefined();
  });

  it('of a folder tell of the last change that this mount has made in it', () => {
    const { node, recent } = watched();
    const lastOwnChange = 1n << 40n;
    const folder = { ...node, folder: { lastOwnChange } as never };
    recent.found(folder, new DfsStat(S_IFDIR, 0n, 0, 0, 0, 0n, 0n), recent.begin());
    expect(recent.of(folder)?.stat.content.epoch).toBe(lastOwnChange);
  });
});

describe('attributes for a read after writes', () => {
  function written(stat = OLD) {
    const all = watched();
    all.recent.found(all.node, stat, all.recent.begin());
    all.recent.writtenThroughCache(all.node, 9n);
    return all;
  }

  it('have the size that the writes give, stand in for no other look, and get no more time', () => {
    const { time, node, recent } = written();
    time.ms = VALID_MS - 1;
    recent.writtenThroughCache(node, 5n);
    expect([recent.forRead(node)?.size, recent.of(node)]).toEqual([9n, undefined]);
    time.ms = VALID_MS;
    expect(recent.forRead(node)).toBeUndefined();
  });

  it('serve a number of reads after each write', () => {
    const { node, recent } = written();
    const served = () => Array.from({ length: 99 }, () => recent.forRead(node)).filter(Boolean).length;
    expect(served()).toBe(READS_AFTER_WRITE_MAX);
    recent.writtenThroughCache(node, 1n);
    expect(served()).toBe(READS_AFTER_WRITE_MAX);
  });

  it('end with any other change, and with a look that is not kept: the kernel may know more then', () => {
    const [changed, looked] = [written(), written()];
    changed.recent.outdate(changed.node);
    const look = looked.recent.begin();
    looked.recent.writtenThroughCache(looked.node, 1n);
    looked.recent.found(looked.node, statOf(99n), look);
    for (const { node, recent } of [changed, looked]) {
      recent.writtenThroughCache(node, 1n);
      expect(recent.forRead(node)).toBeUndefined();
    }
  });

  it('are not told of a file with set-id bits', () => {
    const { node, recent } = written(OLD.withFields({ mode: S_IFREG | 0o4755 }));
    expect(recent.forRead(node)).toBeUndefined();
  });
});
