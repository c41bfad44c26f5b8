import { GurtError, type MetricSnapshot } from '@daos/gurt';

import { ClientMetrics } from './client_metrics.js';

/** Room for a thread, and some forty pools and containers that it uses. */
export const METRICS_FILE_BYTES = 32 * 1024;
const HEADER_BYTES = 2048;
/** The number changes with the order of metrics in `ClientMetrics`. */
const MAGIC = 'DAOS client metrics 1\n';
const JOB_ID_BYTES_MAX = 1024;

/**
 * A file in which a client's thread keeps its metrics: whose they are, then the cells of `ClientMetrics`. All its bytes
 * are written, so that using it never wants for memory.
 */
export function newMetricsFile(jobId: string): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(METRICS_FILE_BYTES);
  const job = Buffer.from(jobId).subarray(0, JOB_ID_BYTES_MAX);
  bytes.set([...Buffer.from(MAGIC), ...job]);
  return bytes;
}

/** The cells of a file that is memory. Throws INVAL when it is of another version. */
export function metricsCells(file: ArrayBuffer): Float64Array {
  const header = Buffer.from(file, 0, HEADER_BYTES);
  if (header.toString('latin1', 0, MAGIC.length) !== MAGIC)
    throw new GurtError('INVAL', 'the client metrics file has an unsupported version');
  return new Float64Array(file, HEADER_BYTES);
}

/** What a client has left in its file so far. Throws INVAL as `metricsCells`. */
export function readMetricsFile(file: ArrayBuffer): { readonly jobId: string; readonly metrics: readonly MetricSnapshot[] } {
  const cells = metricsCells(file);
  const job = Buffer.from(file, MAGIC.length, JOB_ID_BYTES_MAX);
  const end = job.indexOf(0);
  return { jobId: job.toString('utf8', 0, end < 0 ? job.length : end), metrics: new ClientMetrics(cells).snapshot() };
}

/** Whether a metric is one of the thread: all others are the process's, as long as one thread uses DAOS. */
export function isOfThread({ path }: MetricSnapshot): boolean {
  return path.startsWith('io/');
}
