/** An engine whose system xstream does not come back. The storage folder is the argument. */
import { startEngine } from '../../src/index.js';

const [, , dir = ''] = process.argv;
await startEngine({ modules: [], targetCount: 1, storageDir: dir, socketDir: dir, standalone: { rank: 0 } });
process.stdout.write('started\n');
for (;;);
