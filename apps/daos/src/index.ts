export { useByteStreams } from './filesystem/stream.js';
export { PROGRAM } from './program.js';
export { useDaos } from './session.js';
