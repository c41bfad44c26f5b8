import { Socket } from 'node:net';

/** Names the descriptor of a socket over which a supervisor tests the event loop of its child. */
export const HEARTBEAT_VARIABLE = 'DAOS_HEARTBEAT_FD';

/** Echoes what the supervisor sends, if there is one. The reply depends on nothing but the event loop. */
export function answerHeartbeats(): void {
  const fd = Number(process.env[HEARTBEAT_VARIABLE]);
  // Children do not inherit the descriptor.
  Reflect.deleteProperty(process.env, HEARTBEAT_VARIABLE);
  if (!fd) return;
  const socket = new Socket({ fd }).on('error', () => undefined).unref();
  socket.pipe(socket);
}
