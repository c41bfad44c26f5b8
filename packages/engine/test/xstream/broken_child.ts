/** An engine in which an assertion fails. Arguments: the storage directory, and where that happens (see the test). */
import { join } from 'node:path';

import { cartClient, targetTag } from '@daos/cart';

import { startEngine } from '../../src/index.js';
import { HELLO } from '../sample_module.js';
import { checkAndCatch } from './broken_module.js';

const [dir = '', where = ''] = process.argv.slice(2);
const modules = [{ url: new URL('./broken_module.js', import.meta.url).href, exportName: 'brokenInvariantModule' }];
const options = { modules, targetCount: 2, helperCount: 1, storageDir: dir, socketDir: dir, standalone: { rank: 0 } };
const engine = await startEngine(options);

async function greet(): Promise<void> {
  const client = cartClient();
  client.setGroup([{ rank: 0, uri: engine.uri }]);
  await client.call({ rank: 0, tag: where.endsWith('target') ? targetTag(1) : 0 }, HELLO, { text: where }).catch(() => undefined);
}

if (where === 'after the stop') {
  await engine.stop();
  await startEngine({ ...options, modules: [{ url: 'node:path', exportName: 'missing' }] }).catch(() => undefined);
  checkAndCatch();
} else if (where === 'caught after another engine has stopped') {
  const other = await startEngine({ ...options, storageDir: join(dir, 'other') });
  await other.stop();
  await greet();
} else await greet();
process.stdout.write('survived');
process.exit(0);
