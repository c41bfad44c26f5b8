/**
 * An engine in which an invariant does not hold. Arguments: the storage folder, and where it is found out: in a request on tag 0
 * (`system`) or on that of a target (`target`), in an operation on a target that another thread asks for (`operation`), or in work
 * that nobody waits for (`background`).
 */
import { cartClient, targetTag } from '@daos/cart';

import { startEngine } from '../../src/index.js';
import { HELLO } from '../sample_module.js';

const [dir = '', where = ''] = process.argv.slice(2);
const modules = [{ url: new URL('./broken_module.js', import.meta.url).href, exportName: 'brokenInvariantModule' }];
const engine = await startEngine({ modules, targetCount: 2, storageDir: dir, socketDir: dir, standalone: { rank: 0 } });
const client = cartClient();
client.setGroup([{ rank: 0, uri: engine.uri }]);
const answer = client.call({ rank: 0, tag: where === 'target' ? targetTag(1) : 0 }, HELLO, { text: where });
process.stdout.write(
  await answer.then(
    () => 'answered',
    (error: Error) => `answered ${error.message}`,
  ),
);
process.exit(0);
