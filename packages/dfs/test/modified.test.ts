import { mayBeModified } from '../src/vfs/store/modified.js';

it.each([
  ['is as the client has left it', false, { known: 9n, size: 1n, born: 9n }],
  ['is new, and has had only an aborted write', false, {}],
  ['is new, and was written beyond its first group', true, { size: 1n }],
  ['is new, and was written and truncated', true, { born: 8n }],
  ['is new, and was removed', true, { punched: 9n }],
  ['was stored, and has lost its data', true, { known: 5n }],
])('a file that %s conflicts with a buffered write: %s', async (_, conflicts, state) => {
  const file = { known: 0n, size: 0n, born: 0n, punched: 0n, maxEpoch: 9n, isWhole: true, ...state };
  expect(await mayBeModified({ stat: async () => file, life: async () => file }, file.known, undefined as never)).toBe(conflicts);
});
