// For the packages of this project only: not part of the public API.
export { replaceReserved, reserveBlocks, reserveReplacement } from './files/reserved_file.js';
export { cannotAllocate } from './files/room.js';
