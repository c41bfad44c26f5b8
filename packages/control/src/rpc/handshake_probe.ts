import { X509Certificate } from 'node:crypto';
import { connect, type PeerCertificate } from 'node:tls';

import { pemCertificates } from '@daos/gurt';

import { SERVER_COMMON_NAME, type ClientTls } from './client_credentials.js';

/**
 * A server that rejects a client's certificate closes the connection during the handshake without an alert, exactly as one that crashes
 * does. The first is final, the second a reason to fail over. This repeats the handshake to see the server's certificate, and returns what
 * is wrong with it or with ours; undefined when nothing can be shown to be.
 */
export async function findCertificateProblem(
  address: string,
  tls: ClientTls,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  if (timeoutMs <= 0 || signal?.aborted) return undefined;
  const theirs = await certificateOfRejectingServer(address, tls, timeoutMs, signal);
  if (!theirs) return undefined;
  const authorities = pemCertificates(tls.ca);
  return (
    problemOf("the server's", new X509Certificate(theirs), authorities) ??
    problemOf("this client's", new X509Certificate(tls.cert), authorities)
  );
}

/** The certificate (DER) of a server that presents it and then fails the handshake; undefined for any other outcome. */
function certificateOfRejectingServer(
  address: string,
  tls: ClientTls,
  timeoutMs: number,
  signal: AbortSignal | undefined,
): Promise<Buffer | undefined> {
  const [, host = '', port = ''] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? [];
  return new Promise((resolve) => {
    const socket = connect({
      host,
      port: Number(port),
      secureContext: tls.secureContext,
      servername: SERVER_COMMON_NAME,
      ALPNProtocols: ['h2'],
    });
    const end = (certificate: Buffer | undefined): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', giveUp);
      socket.destroy();
      resolve(certificate);
    };
    const giveUp = (): void => end(undefined);
    const timer = setTimeout(giveUp, timeoutMs);
    signal?.addEventListener('abort', giveUp, { once: true });
    let presented: Buffer | undefined;
    // The only event between the server's certificate and the end of the handshake. The key material is not looked at.
    socket.once('keylog', () => (presented = (socket.getPeerCertificate() as Partial<PeerCertificate> | null)?.raw));
    socket.once('secureConnect', giveUp).on('error', () => end(presented));
  });
}

function problemOf(whose: string, certificate: X509Certificate, authorities: readonly X509Certificate[]): string | undefined {
  if (!authorities.some((authority) => certificate.verify(authority.publicKey)))
    return `${whose} certificate is not signed by the CA in ca_cert`;
  if (Date.parse(certificate.validTo) < Date.now()) return `${whose} certificate has expired (${certificate.validTo})`;
  if (Date.parse(certificate.validFrom) > Date.now()) return `${whose} certificate is not valid before ${certificate.validFrom}`;
  return undefined;
}
