import { closeSync, lstatSync, mkdtempSync, openSync, rmSync, symlinkSync, truncateSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { fileXattrs, makeSpecialFile, nextFileData, removeFileXattr, setFileModified, setFileXattr } from '../src/index.js';

describe('what a file has besides its bytes', () => {
  let dir = '';
  beforeEach(() => (dir = mkdtempSync(join(tmpdir(), 'daos-attributes-'))));
  afterEach(() => rmSync(dir, { recursive: true }));
  const pathOf = (name: string): Buffer => Buffer.concat([Buffer.from(`${dir}/`), Buffer.from(name, 'latin1')]);

  it('sets, reads and removes extended attributes, also of names that are no UTF-8', () => {
    const path = pathOf('caf\xe9');
    writeFileSync(path, 'x');
    setFileXattr(path, 'user.empty', Buffer.alloc(0));
    setFileXattr(path, 'user.colour', Buffer.from([0, 255, 1]));
    expect([...fileXattrs(path)].filter(([name]) => name.startsWith('user.')).sort()).toEqual([
      ['user.colour', Buffer.from([0, 255, 1])],
      ['user.empty', Buffer.alloc(0)],
    ]);
    removeFileXattr(path, 'user.colour');
    expect(fileXattrs(path).has('user.colour')).toBe(false);
    expect(() => removeFileXattr(path, 'user.colour')).toThrow(expect.objectContaining({ code: 'ENODATA', syscall: 'lremovexattr' }));
    expect(() => fileXattrs(pathOf('none'))).toThrow(expect.objectContaining({ code: 'ENOENT' }));
  });

  it('keeps attribute names apart that differ in a byte that is not UTF-8', () => {
    const path = pathOf('file');
    writeFileSync(path, 'x');
    setFileXattr(path, 'user.\udce4', Buffer.from('1'));
    setFileXattr(path, 'user.\udcf6', Buffer.from('2'));
    expect(['user.\udce4', 'user.\udcf6'].map((name) => String(fileXattrs(path).get(name)))).toEqual(['1', '2']);
  });

  it('creates a FIFO', () => {
    makeSpecialFile(pathOf('fifo'), 0o010600, 0);
    expect(lstatSync(pathOf('fifo')).mode).toBe(0o010600);
    expect(() => makeSpecialFile(pathOf('fifo'), 0o010600, 0)).toThrow(expect.objectContaining({ code: 'EEXIST' }));
  });

  it('finds data between holes', () => {
    const path = pathOf('sparse');
    writeFileSync(path, '');
    truncateSync(path, 1 << 30);
    const fd = openSync(path, 'r+');
    writeSync(fd, 'data', 500 << 20);
    const [start = -1, end = -1] = nextFileData(fd, 0) ?? [];
    expect(start).toBeLessThanOrEqual(500 << 20);
    expect(end).toBeGreaterThanOrEqual((500 << 20) + 4);
    // Where the file system keeps holes, there is nothing behind; else all is data.
    if (Number.isFinite(end) && end < 1 << 30) expect(nextFileData(fd, end)).toBeUndefined();
    expect(nextFileData(fd, 1 << 30)).toBeUndefined();
    expect(() => nextFileData(fd, -1)).toThrow();
    closeSync(fd);
  });

  it('sets times to the nanosecond, before 1970 too, and those of a symlink itself', () => {
    const path = pathOf('file');
    writeFileSync(path, 'x');
    symlinkSync('file', pathOf('link'));
    for (const time of [1_700_000_000_123_456_789n, -1n, 0n]) {
      setFileModified(path, time);
      expect(lstatSync(path, { bigint: true }).mtimeNs).toBe(time);
    }
    setFileModified(pathOf('link'), 42n);
    expect(lstatSync(pathOf('link'), { bigint: true }).mtimeNs).toBe(42n);
    expect(lstatSync(path, { bigint: true }).mtimeNs).toBe(0n);
  });
});
