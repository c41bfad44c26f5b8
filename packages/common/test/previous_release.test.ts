import { DaosError } from '../src/index.js';
import { orEarlier } from '../src/internal.js';

const unknown = new DaosError('UNREG');
const silent = new DaosError('TIMEDOUT');

it('falls back only for an unknown RPC', async () => {
  expect(await orEarlier(Promise.reject(unknown), () => 'earlier')).toBe('earlier');
  await expect(orEarlier(Promise.reject(silent), () => 'earlier')).rejects.toBe(silent);
});
