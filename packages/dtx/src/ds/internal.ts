// For the packages of this project only: not part of the public API.
export { isAbsent } from './host.js';
export { dtxStanding } from './known.js';
export { participantsEncode } from './participants.js';
export { abortHere } from './take_back.js';
export { TargetHost } from './target_host.js';
