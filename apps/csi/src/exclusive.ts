import { CsiError } from './status.js';

/** One operation per subject at a time. As the specification asks, another one fails with ABORTED, and its caller retries. */
export class Exclusive {
  private readonly busy = new Set<string>();

  async run<T>(subject: string, work: () => Promise<T>): Promise<T> {
    if (this.busy.has(subject)) throw new CsiError('ABORTED', `another operation on ${subject} is still in progress`);
    this.busy.add(subject);
    try {
      return await work();
    } finally {
      this.busy.delete(subject);
    }
  }
}
