// Goes round suites with seeds that nobody ran yet, until the time is over.
import { keepSeed, replayOf } from './suites.mjs';

/** A round of a suite is to take about so long: it gets more seeds until it does. */
const ROUND_MS = 10_000;
const GROWTH_MAX = 4;
/** A suite that failed at so many seeds has a fault that more of them do not tell more about. */
const FAILURES_MAX = 5;
const OUTPUT_LINES_MAX = 40;

/**
 * Runs rounds until `endsAt` (ms since 1970) or an abort. `run(suite, seed, seeds)` resolves to `{ passed, output }`. Failing
 * seeds are found by halves, printed with what replays them, and kept. Returns `{ rounds, seeds, failures }`, each failure as the
 * command that replays it.
 */
export async function explore({ root, suites, firstSeed, endsAt, run, print, signal, now = Date.now }) {
  const states = suites.map((suite) => ({ suite, next: firstSeed, seeds: 1, failures: 0 }));
  const done = { rounds: 0, seeds: 0, failures: [] };
  const isOver = () => signal?.aborted || now() >= endsAt;

  // Any change of the code gives a seed of the whole system another schedule, so it would not find its bug again.
  const keep = (suite, seed) => (suite.folder === 'tests' ? 'which needs a directed test' : `now in ${keepSeed(root, suite, seed)}`);

  const report = (state, seed, seeds, output) => {
    const { suite } = state;
    state.failures++;
    const replay = replayOf(suite, seed, seeds);
    done.failures.push(replay);
    print(failureIn(output));
    if (seeds === 1) print(`FAILED ${suite.name} at seed ${seed}, ${keep(suite, seed)}: ${replay}`);
    else print(`FAILED ${suite.name} at seeds ${seed} to ${seed + seeds - 1}, which one is not known: ${replay}`);
  };

  /** Narrows seeds that failed together down to those that fail alone. */
  const narrow = async (state, seed, seeds, output) => {
    if (seeds === 1) return report(state, seed, 1, output);
    const half = Math.ceil(seeds / 2);
    let found = false;
    for (const [from, count] of [
      [seed, half],
      [seed + half, seeds - half],
    ]) {
      if (state.failures >= FAILURES_MAX) return;
      const result = await run(state.suite, from, count);
      if (signal?.aborted) break;
      if (result.passed) continue;
      found = true;
      await narrow(state, from, count, result.output);
    }
    if (!found) report(state, seed, seeds, output);
  };

  while (!isOver()) {
    const active = states.filter(({ failures }) => failures < FAILURES_MAX);
    if (active.length === 0) break;
    for (const state of active) {
      if (isOver()) break;
      const { suite, next, seeds } = state;
      const began = now();
      const { passed, output } = await run(suite, next, seeds);
      if (signal?.aborted) break;
      const tookMs = now() - began;
      done.rounds++;
      done.seeds += seeds;
      const which = seeds === 1 ? `seed ${next}` : `seeds ${next} to ${next + seeds - 1}`;
      print(`${suite.name}: ${which}, ${(tookMs / 1000).toFixed(1)} s${passed ? '' : ', FAILED'}`);
      if (!passed) await narrow(state, next, seeds, output);
      if (state.failures >= FAILURES_MAX) print(`${suite.name} failed at ${state.failures} seeds and is left out from here on`);
      state.next += seeds;
      state.seeds = Math.max(1, Math.min(seeds * GROWTH_MAX, Math.round((seeds * ROUND_MS) / Math.max(1, tookMs))));
    }
  }
  return done;
}

/** What jest says of the first failure, or the end of an output without one. */
function failureIn(output) {
  const lines = output.trimEnd().split('\n');
  const at = lines.findIndex((line) => line.trimStart().startsWith('●'));
  return (at < 0 ? lines.slice(-OUTPUT_LINES_MAX) : lines.slice(at, at + OUTPUT_LINES_MAX)).join('\n');
}
