// For the packages of this repository only.
export { RelayCaller } from './relay/relay_caller.js';
export { RELAYED_CALLS_MIN, defineRelay, type Relay } from './relay/rpc.js';
export { checkProvider, isProviderUsable } from './provider/choice.js';
