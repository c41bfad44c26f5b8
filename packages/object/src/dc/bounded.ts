import { forEachLimit } from '@daos/gurt';

/** Requests of one operation that are under way at once. */
const IN_FLIGHT_MAX = 16;

/** Runs `work` for 0 .. count - 1, a bounded number at a time. Waits for all that was started; throws the first error. */
export function forEachBounded(count: number, work: (index: number) => Promise<unknown>): Promise<void> {
  try {
    // most operations have one part
    return count === 1 ? (work(0) as Promise<void>) : forEachLimit(new Array<undefined>(count).keys(), IN_FLIGHT_MAX, work);
  } catch (error) {
    return Promise.reject(error as Error);
  }
}
