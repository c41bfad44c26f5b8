interface Turn {
  /** Resolves when the earlier requests have ended; undefined if there are none. */
  readonly earlier: Promise<void> | undefined;
  readonly end: () => void;
}

/** Node.js passes pipelined requests on at once, but they have to take effect in their order (RFC 9112, section 9.3.2). */
export class ConnectionTurns {
  private readonly last = new WeakMap<object, Promise<void>>();

  next(connection: object): Turn {
    const earlier = this.last.get(connection);
    let release = (): void => undefined;
    const ended = new Promise<void>((resolve) => (release = resolve));
    this.last.set(connection, ended);
    const end = (): void => {
      if (this.last.get(connection) === ended) this.last.delete(connection);
      release();
    };
    // A request that is refused ends before its turn.
    return { earlier, end: earlier ? () => void earlier.then(end) : end };
  }
}
