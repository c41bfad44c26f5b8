// For the packages of this project only: not part of the public API.
export { setAssertionHandler } from './assert.js';
export { BufferPool } from './buffer_pool.js';
export { HEARTBEAT_VARIABLE, answerHeartbeats } from './heartbeat.js';
export { shellExports, shellWord } from './shell.js';
