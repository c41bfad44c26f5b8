import { VerifiedPeers } from '../../src/ds/level/verified_peers.js';

let incarnation: bigint | undefined;
let answer: () => Promise<void>;
let peers: VerifiedPeers;

beforeEach(() => {
  incarnation = 1n;
  answer = () => Promise.resolve();
  peers = new VerifiedPeers({ incarnationOf: () => incarnation, verify: () => answer() });
});

it('a peer counts from its reply until it restarts, also outside the group', async () => {
  expect(peers.has(1)).toBe(false);
  await peers.verify(1);
  incarnation = undefined;
  expect(peers.has(1)).toBe(true);
  incarnation = 2n;
  answer = () => Promise.reject(new Error('too old'));
  await peers.verify(1);
  expect(peers.has(1)).toBe(false);
});

it('a peer that is still starting holds up no renewal, and counts once it replies', async () => {
  let reply = (): void => undefined;
  answer = () => new Promise((resolve) => (reply = resolve));
  await peers.verify(1);
  expect(peers.has(1)).toBe(false);
  reply();
  await new Promise(setImmediate);
  expect(peers.has(1)).toBe(true);
});
