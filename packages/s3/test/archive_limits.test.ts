import { ArchiveSlot, KEYS_MAX } from '../src/extensions/archive_limits.js';

it('one user cannot take all keys, and all users together have a limit', () => {
  const [large, another, others] = [new ArchiveSlot('alice'), new ArchiveSlot('alice'), new ArchiveSlot('bob')];
  large.reserve(KEYS_MAX);
  const limit = '180000 keys at a time, and 150000 per user';
  expect(() => another.reserve(1)).toThrow(limit);
  others.reserve(30_000);
  expect(() => others.reserve(1)).toThrow(limit);
  large.release();
  another.reserve(KEYS_MAX);
  for (const slot of [another, others]) slot.release();
});
