import { statSync } from 'node:fs';

import { errorMessage } from './error.js';
import { getLogger } from './log/log.js';

/**
 * A value that is loaded from files, and loaded again when one of them has changed. Files are replaced one at a time, so a set that
 * cannot be loaded is reported once, and the previous value stays in use.
 */
export class Reloading<T> {
  private value: T;
  private loaded: string;
  private reported: string | undefined;

  /** Throws what `load` throws. */
  constructor(
    private readonly paths: readonly string[],
    private readonly load: () => T,
    private readonly report: (text: string) => void = (text) => getLogger('misc').warn(text),
  ) {
    this.loaded = this.stamp();
    this.value = load();
  }

  /** The same object as long as the files are unchanged. Costs one `stat` per file. */
  get current(): T {
    const stamp = this.stamp();
    if (stamp === this.loaded) return this.value;
    try {
      this.value = this.load();
      this.loaded = stamp;
    } catch (error) {
      if (stamp !== this.reported) this.report(`keeping the previous content of ${this.paths.join(', ')}: ${errorMessage(error)}`);
      this.reported = stamp;
    }
    return this.value;
  }

  /** Returns a function that passes the value to `apply` if it has changed since this call, or since the function's last. */
  follow(apply: (value: T) => void): () => void {
    let applied = this.value;
    return () => {
      const { current } = this;
      if (current !== applied) apply((applied = current));
    };
  }

  private stamp(): string {
    return this.paths.map(stampOf).join();
  }
}

function stampOf(path: string): string {
  try {
    const { ino, size, ctimeMs } = statSync(path);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    // `load` names the error.
    return '';
  }
}
