/** Posts operations to one queue of an endpoint, in order. Those that libfabric has no resources for (`FI_EAGAIN`) wait for `retry`. */
export class PostQueue {
  /** At most one for each tag. */
  private readonly waiting: (() => void)[] = [];

  /** `onWaiting` has to poll the endpoint soon, which frees resources, and then call `retry`. */
  constructor(private readonly onWaiting: () => void) {}

  post(operation: () => void): void {
    if (this.waiting.length > 0 || !this.tryPost(operation)) this.waiting.push(operation);
  }

  retry(): void {
    while (this.waiting[0] && this.tryPost(this.waiting[0])) this.waiting.shift();
  }

  private tryPost(operation: () => void): boolean {
    try {
      operation();
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error;
      this.onWaiting();
      return false;
    }
  }
}
