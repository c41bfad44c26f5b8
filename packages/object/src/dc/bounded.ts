import { forEachLimit } from '@daos/gurt';

/** Requests of one operation that are under way at once. */
const IN_FLIGHT_MAX = 16;

/** Runs `work` for 0 .. count - 1, a bounded number at a time. Waits for all that was started; throws the first error. */
export async function forEachBounded(count: number, work: (index: number) => Promise<unknown>): Promise<void> {
  // most operations have one part
  await (count === 1 ? work(0) : forEachLimit(new Array<undefined>(count).keys(), IN_FLIGHT_MAX, work));
}
