/** In a worker thread: takes the lock of a shard, and gives it back when told to. */
import { once } from 'node:events';
import { join } from 'node:path';
import { parentPort, workerData } from 'node:worker_threads';

import { lockShard } from '../../src/shard/shard_lock.js';

if (!parentPort || typeof workerData !== 'string') throw new Error('a worker thread with the folder of a shard');
const unlock = await lockShard(workerData, join(workerData, 'owner'));
parentPort.postMessage('locked');
await once(parentPort, 'message');
await unlock();
parentPort.postMessage('unlocked');
parentPort.close();
