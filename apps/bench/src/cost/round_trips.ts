/** A line of CaRT's frame trace (`D_LOG_MASK=hg=DEBUG`). */
export interface FrameEvent {
  /** `PID/THREAD`. */
  readonly thread: string;
  readonly isSent: boolean;
  /** Equal at the sender and the receiver. */
  readonly frame: string;
  readonly atNs: bigint;
}

const TRACE_LINE = /\[(\d+\/\d+)\/\d+\] hg +(sent|received) frame \[(.*)\] at (\d+) ns$/gm;

export function parseFrameTrace(log: string): FrameEvent[] {
  return Array.from(log.matchAll(TRACE_LINE), ([, thread = '', event, frame = '', atNs = '']) => ({
    thread,
    isSent: event === 'sent',
    frame,
    atNs: BigInt(atNs),
  }));
}

/**
 * Half the length of the longest causal chain of frames that starts and ends at the client within an interval, by Lamport's
 * happened-before relation. Parallel frames count once. Unrelated frames can only lengthen a chain, so of several operations the smallest
 * result is the most accurate.
 */
export function serialRoundTrips(events: readonly FrameEvent[], clientThread: string, fromNs: bigint, toNs: bigint): number {
  const threadHops = new Map([[clientThread, 0]]);
  const frameHops = new Map<string, number>();
  const within = events.filter(({ atNs }) => atNs >= fromNs && atNs <= toNs).sort((a, b) => Number(a.atNs - b.atNs));
  for (const { thread, isSent, frame } of within) {
    const [atThread, atFrame] = [threadHops.get(thread), frameHops.get(frame)];
    if (isSent && atThread !== undefined) frameHops.set(frame, atThread + 1);
    if (!isSent && atFrame !== undefined) threadHops.set(thread, Math.max(atThread ?? 0, atFrame));
  }
  return (threadHops.get(clientThread) ?? 0) / 2;
}
