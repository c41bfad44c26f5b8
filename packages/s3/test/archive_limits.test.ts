import { ArchiveSlot, KEYS_MAX } from '../src/extensions/archive_limits.js';

it('ZIP files in progress share the limit on keys', () => {
  const [first, second] = [new ArchiveSlot('alice'), new ArchiveSlot('bob')];
  first.reserve(KEYS_MAX - 1);
  expect(() => second.reserve(2)).toThrow('150000 keys at a time');
  second.reserve(1);
  first.release();
  second.reserve(KEYS_MAX - 1);
  second.release();
});
