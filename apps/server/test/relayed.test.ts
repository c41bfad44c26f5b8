import { NotLeaderError, NotReplicaError } from '@daos/control';

import { relayOf, relayedAddress, relayedError } from '../src/grpc/relayed.js';

it('only a server on loopback takes a caller with another address for a relay', () => {
  expect(relayOf('127.0.0.1', '192.0.2.1:5')).toBe('192.0.2.1');
  expect([relayOf('127.0.0.1', '127.0.0.1:5'), relayOf('0.0.0.0', '192.0.2.1:5')]).toEqual([undefined, undefined]);
});

it('a relayed caller is sent to the relay for engines and replicas', () => {
  expect(relayedAddress('ofi+tcp://127.0.0.1:7', '192.0.2.1')).toBe('ofi+tcp://192.0.2.1:7');
  expect(relayedError(new NotLeaderError('127.0.0.1:7', []), '192.0.2.1')).toMatchObject({ leaderHint: '192.0.2.1:7' });
  expect(relayedError(new NotReplicaError(['127.0.0.1:7']), '192.0.2.1')).toMatchObject({ replicas: ['192.0.2.1:7'] });
});
