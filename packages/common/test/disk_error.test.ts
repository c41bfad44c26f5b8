import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';

import { DaosError, diskError, isNoRoom, lmdbError } from '../src/index.js';

const nodeError = (code: string): Error => Object.assign(new Error(`${code}: it failed`), { code });
const numbered = (code: number): Error => Object.assign(new Error('it failed'), { code });

describe('an error of writing', () => {
  it.each([
    ['ENOSPC', 'free up space'],
    ['EDQUOT', 'quota'],
    ['EFBIG', 'limit'],
  ])('%s is DER_NOSPACE, with what to do', (code, advice) => {
    const number = constants.errno[code as 'ENOSPC'];
    const nameless = Object.assign(new Error('it failed'), { code: `Unknown system error ${-number}`, errno: -number });
    for (const error of [nodeError(code), numbered(number), nameless]) {
      expect(isNoRoom(error)).toBe(true);
      expect(diskError(error, 'write to /a/file')).toMatchObject({ der: 'NOSPACE', message: expect.stringContaining(advice) });
      expect(diskError(error, 'write to /a/file').message).toContain('/a/file');
    }
  });

  it('of another kind is named by the table, or by who asks', () => {
    expect(isNoRoom(nodeError('EIO'))).toBe(false);
    expect(diskError(nodeError('EIO'), 'x').der).toBe('NVME_IO');
    expect(diskError(nodeError('EACCES'), 'x').der).toBe('NO_PERM');
    expect(diskError(nodeError('EACCES'), 'x', { other: 'IO', isStrict: true }).der).toBe('IO');
    expect(diskError(new Error('odd'), 'x').der).toBe('IO');
  });

  it('that is judged already stays as it is', () => {
    const error = new DaosError('BUSY', 'x');
    expect(diskError(error, 'y')).toBe(error);
    expect(isNoRoom(new DaosError('NOSPACE', 'x'))).toBe(true);
  });
});

describe('a failed transaction of LMDB', () => {
  const MAP_FULL = -30792;

  it('is told by its number', () => {
    const path = join(tmpdir(), 'index');
    expect(lmdbError(numbered(constants.errno.ENOSPC), 'index', path).der).toBe('NOSPACE');
    expect(lmdbError(numbered(MAP_FULL), 'index', path).der).toBe('NOSPACE');
    expect(lmdbError(numbered(constants.errno.EIO), 'index', path).der).toBe('NVME_IO');
    expect(lmdbError(numbered(constants.errno.EIO), 'index', path, 'IO').der).toBe('IO');
  });
});
