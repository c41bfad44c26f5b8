export { CALL_TIMEOUT_MS as DRPC_CALL_TIMEOUT_MS, DrpcClient, DrpcLostError, drpcCall, type DrpcCallOptions } from './client.js';
export { DrpcStatus } from './message.js';
export { CheckMethod, DrpcModule, MgmtMethod, SecAgentMethod, SecMethod, SrvMethod, TelemetryMethod } from './methods.js';
export { DrpcRegistry, type DrpcHandler } from './registry.js';
export { DrpcServer, type DrpcServerOptions } from './server.js';
