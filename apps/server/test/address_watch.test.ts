import { AddressWatch } from '../src/host/address_watch.js';
import { findOwnAddress } from '../src/system/own_address.js';

it('an address has changed only when its interface has another one instead', () => {
  let addresses = ['10.0.0.1'];
  const watch = new AddressWatch(() => ({ eth0: addresses.map((address) => ({ address, family: 'IPv4' as const })) }));
  watch.add('0.0.0.0');
  watch.add('10.0.0.1');
  for (addresses of [[], ['10.0.0.1'], ['10.0.0.9', '10.0.0.1']]) expect(watch.change()).toBeUndefined();
  addresses = ['10.0.0.9'];
  expect(watch.change()).toBe('the address of eth0 has changed from 10.0.0.1 to 10.0.0.9');
});

it('a replica stays one while DNS still has its former address', async () => {
  const former = { address: '192.0.2.1:1', replica: 'alias:1', unresolved: [] };
  const own = await findOwnAddress('192.0.2.9', 1, ['other:1', 'alias:1'], { former, resolve: () => Promise.resolve(['192.0.2.1']) });
  expect(own).toMatchObject({ address: '192.0.2.9:1', replica: 'alias:1' });
});
