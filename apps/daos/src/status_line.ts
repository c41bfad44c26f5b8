import type { VerbContext } from '@daos/control/cli';
import type { SingleBar } from 'cli-progress';

const REFRESH_MS = 100;
const CLEAR_LINE = '\r\u001b[K';

/** A line on the terminal that shows the progress of a long command. */
export class StatusLine {
  private readonly timer: NodeJS.Timeout;
  private readonly startedMs = performance.now();

  private constructor(
    private readonly bar: SingleBar,
    private readonly text: (seconds: number) => string,
  ) {
    this.timer = setInterval(() => this.draw(), REFRESH_MS);
    this.timer.unref();
  }

  /** Starts to draw on stderr. Undefined if that is not a terminal, or if JSON was requested. */
  static async start(context: VerbContext, text: (seconds: number) => string): Promise<StatusLine | undefined> {
    if (!context.io.stderrIsTerminal || context.json) return undefined;
    const { default: cliProgress } = await import('cli-progress');
    const bar = new cliProgress.SingleBar({
      format: '{line}',
      stream: process.stderr,
      clearOnComplete: true,
      hideCursor: true,
      // Redrawn by our own timer; the library's would keep the process alive.
      synchronousUpdate: true,
      noTTYOutput: false,
      // Other lines may have been written in between.
      forceRedraw: true,
    });
    bar.start(1, 0, { line: '' });
    return new StatusLine(bar, text);
  }

  /** Clears the line for a message; the next drawing is below that. */
  makeWay(): void {
    process.stderr.write(CLEAR_LINE);
  }

  stop(): void {
    clearInterval(this.timer);
    this.draw();
    this.bar.stop();
  }

  private draw(): void {
    this.bar.update(0, { line: this.text((performance.now() - this.startedMs) / 1000) });
  }
}

/** Runs `work` under a status line. The context that it gets prints its messages above that line. */
export async function withStatusLine<T>(
  context: VerbContext,
  text: (seconds: number) => string,
  work: (context: VerbContext) => Promise<T>,
): Promise<T> {
  const line = await StatusLine.start(context, text);
  const above = (level: 'notice' | 'error') => (message: string) => {
    line?.makeWay();
    context.io[level](message);
  };
  try {
    return await work({ ...context, io: { ...context.io, notice: above('notice'), error: above('error') } });
  } finally {
    line?.stop();
  }
}
