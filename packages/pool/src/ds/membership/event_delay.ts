import { parseUnsigned } from '@daos/gurt';

export const EVENT_DELAY_MS_DEFAULT = 10_000;

/** How long a pool waits before it acts on the absence of a rank (`CRT_EVENT_DELAY`). */
export function eventDelayMs(): number {
  const seconds = parseUnsigned(process.env['CRT_EVENT_DELAY'], 0, 99_999);
  return seconds === undefined ? EVENT_DELAY_MS_DEFAULT : 1000 * seconds;
}
