import {
  ClientFault,
  faultBadHost,
  faultClosed,
  faultConnectTimeout,
  faultInvalidCertificate,
  faultNoRoute,
  faultRefused,
} from '../client_faults.js';
import { Fault } from '../fault.js';

/** Fault 507 for a connection that was lost after the request was sent. With every other connection fault, it was not executed. */
export class ReplyLostFault extends Fault {
  constructor(address: string, cause?: unknown) {
    const description = `the server at ${address} closed the connection before it replied; the request may have been executed`;
    const resolution = 'check whether the request took effect, and retry it if not';
    super({ domain: 'client', code: ClientFault.CLOSED, description, resolution }, { cause });
  }
}

// grpc-js reports the cause of a failure only in the text of its status.

/** A failed attempt to connect, around the message of the operating system, TLS or HTTP/2. */
const NOT_CONNECTED = /^No connection established\. Last error: (?:Error: )?(.*?)(?: \(\d{4}-[^)]*\))?\. Resolution note:/s;
const NOT_RESOLVED = /^(Name resolution failed|Failed to parse DNS address)/;
/** The call never left the client, or the server declined it with REFUSED_STREAM or GOAWAY. */
const NOT_STARTED = /^(Stream refused by server|Channel closed before call started|Failed to start HTTP\/2 stream)/;
const LOST = /^(Connection dropped|Call cancelled|Received RST_STREAM|Write (error|failed)|(read|write) E[A-Z]+)|transport is closing/;

/** The fault behind the text of a gRPC status, or undefined when it is not about the connection. */
export function connectionFault(address: string, text: string, cause: unknown): Fault | undefined {
  const reason = NOT_CONNECTED.exec(text)?.[1];
  if (reason !== undefined) return connectFault(address, reason.trim(), cause);
  if (NOT_RESOLVED.test(text)) return faultBadHost(address, cause);
  if (NOT_STARTED.test(text)) return faultClosed(address, cause);
  return LOST.test(text) ? new ReplyLostFault(address, cause) : undefined;
}

function connectFault(address: string, reason: string, cause: unknown): Fault {
  if (reason.includes('ECONNREFUSED')) return faultRefused(address, cause);
  if (reason.includes('ETIMEDOUT')) return faultConnectTimeout(address, cause);
  // Before the certificates: Node's message for a connection that is lost during the handshake mentions TLS.
  if (/ECONNRESET|EPIPE|socket disconnected|closed|Failed to connect|Protocol error/i.test(reason)) return faultClosed(address, cause);
  if (reason.includes('certificate has expired')) return faultInvalidCertificate(`${address}: certificate has expired`, cause);
  if (/certificate|SSL|TLS/i.test(reason)) return faultInvalidCertificate(`connection to ${address}: ${reason}`, cause);
  return faultNoRoute(address, cause);
}
