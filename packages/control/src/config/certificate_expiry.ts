import { pemCertificates, readPem, type MetricSource } from '@daos/gurt';

import type { ControlLog } from '../control_log.js';

const DAY_MS = 24 * 3600 * 1000;
const WARNING_MS = 30 * DAY_MS;

export interface CertificateExpiry {
  readonly file: string;
  /** Unix time. */
  readonly atMs: number;
}

/**
 * When a program's own certificate expires, and the files that it trusts. Such a file lasts as long as its longest-lived certificate. One
 * that cannot be read is left out: whoever loads it reports that.
 */
export function certificateExpiries(own: string, trusted: readonly string[]): CertificateExpiry[] {
  return [own, ...trusted].flatMap((file) => {
    const times = expiryTimes(file).slice(0, file === own ? 1 : undefined);
    return times.length === 0 ? [] : { file, atMs: Math.max(...times) };
  });
}

/** A sentence for each file that expires within 30 days. */
export function expiryWarnings(expiries: readonly CertificateExpiry[], nowMs = Date.now()): string[] {
  return expiries
    .filter(({ atMs }) => atMs - nowMs < WARNING_MS)
    .map(({ file, atMs }) => `certificate ${file} ${atMs < nowMs ? 'expired' : 'expires'} on ${new Date(atMs).toISOString()}`);
}

/** Logs the warnings now and once a day, until the signal aborts. */
export function logExpiry(expiries: () => readonly CertificateExpiry[], log: Pick<ControlLog, 'error'>, signal: AbortSignal): void {
  const warn = (): void => {
    for (const text of expiryWarnings(expiries())) log.error(`${text}; renew it with: daos_server cert renew`);
  };
  warn();
  const timer = setInterval(warn, DAY_MS).unref();
  signal.addEventListener('abort', () => clearInterval(timer), { once: true });
}

export function expiryMetrics(expiries: readonly CertificateExpiry[]): MetricSource[] {
  const description = 'Unix time at which a certificate file of this server expires';
  return expiries.map(({ file, atMs }) => ({
    labels: { file },
    metrics: [{ path: 'certificate_expires_at', type: 'gauge', description, unit: '', value: atMs / 1000 }],
  }));
}

function expiryTimes(file: string): number[] {
  try {
    return pemCertificates(readPem(file)).map(({ validTo }) => Date.parse(validTo));
  } catch {
    return [];
  }
}
