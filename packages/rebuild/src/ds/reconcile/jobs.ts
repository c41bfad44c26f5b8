import { waitAtMost } from '@daos/container/internal';

/** A poll replies after this long, so that a job may outlast any RPC timeout. */
const POLL_MS = 2000;
/** Results that nobody has fetched. Jobs are idempotent, so a caller that returns later starts its job again. */
const RESULTS_MAX = 256;

/** Long work whose caller polls for the result. */
export class Jobs<T> {
  private readonly jobs = new Map<string, Promise<T>>();
  private readonly ended = new Set<string>();

  get runningCount(): number {
    return this.jobs.size - this.ended.size;
  }

  /** Starts the job unless it is known. Undefined while it runs. */
  async poll(name: string, start: () => Promise<T>): Promise<T | undefined> {
    const job = this.jobs.get(name) ?? start().finally(() => this.end(name));
    this.jobs.set(name, job);
    await waitAtMost(job, POLL_MS);
    if (!this.ended.has(name)) return undefined;
    this.forget(name);
    return job;
  }

  private end(name: string): void {
    const [oldest] = this.ended.add(name);
    if (oldest !== undefined && this.ended.size > RESULTS_MAX) this.forget(oldest);
  }

  private forget(name: string): void {
    this.ended.delete(name);
    this.jobs.delete(name);
  }
}
