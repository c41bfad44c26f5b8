import { DaosError } from '@daos/common';
import { assert, errorMessage } from '@daos/gurt';

/** How a collective RPC ended at a node: what it answers. `output` is undefined when no handler ran in its subtree. */
export type CollectiveOutcome<Rep> = { readonly error: DaosError } | { readonly error: undefined; readonly output: Rep | undefined };

/** What came back from a handler or a child. */
export type CollectiveReply<Rep> = CollectiveOutcome<Rep>;

export interface CollectiveNodeOptions<Rep> {
  /** Children that the request was sent to. */
  readonly childCount: number;
  /** False at a root that only forwards, and where forwarding failed and the handler shall not run then. */
  readonly runsHandler: boolean;
  /** Forwarding failed: nothing was sent on, this is answered unless something worse comes. */
  readonly forwardError?: DaosError;
  /** Combines a child's reply with what there is; without it, children's replies are not looked at. */
  readonly aggregate?: ((source: Rep, result: Rep) => Rep) | undefined;
}

/**
 * One node of a collective RPC as a pure state machine: events are the replies of its own handler and of its children,
 * the result is `outcome`. Life: made when the request was sent to the children; `handlerReplied` once if the handler
 * runs; `childReplied` once per child; when all have come, the node replies to its parent.
 *
 * Children's replies wait until the handler has replied, because they are combined with its reply. Of several errors
 * the last one counts; an error of combining counts only when there is no other.
 */
export class CollectiveNode<Rep> {
  private childrenLeft: number;
  private isHandlerDone: boolean;
  private readonly parked: CollectiveReply<Rep>[] = [];
  private output: { readonly value: Rep } | undefined;
  private error: DaosError | undefined;
  /** Nothing is combined with what a failed handler did not give. */
  private hasHandlerFailed = false;

  constructor(private readonly options: CollectiveNodeOptions<Rep>) {
    this.childrenLeft = options.childCount;
    this.isHandlerDone = !options.runsHandler;
    this.error = options.forwardError;
  }

  /** What this node answers; undefined while something is still to come. */
  get outcome(): CollectiveOutcome<Rep> | undefined {
    if (!this.isHandlerDone || this.childrenLeft > 0) return undefined;
    return this.error ? { error: this.error } : { error: undefined, output: this.output?.value };
  }

  handlerReplied(reply: CollectiveReply<Rep>): void {
    assert(!this.isHandlerDone, 'a handler replies once');
    this.isHandlerDone = true;
    if (reply.error) {
      this.error = reply.error;
      this.hasHandlerFailed = true;
    } else if (reply.output !== undefined) {
      this.output = { value: reply.output };
    }
    for (const child of this.parked.splice(0)) this.combine(child);
  }

  childReplied(reply: CollectiveReply<Rep>): void {
    assert(this.childrenLeft > 0, 'a child replies once');
    this.childrenLeft--;
    if (this.isHandlerDone) this.combine(reply);
    else this.parked.push(reply);
  }

  private combine(reply: CollectiveReply<Rep>): void {
    if (reply.error) {
      this.error = reply.error;
    } else if (reply.output !== undefined && !this.hasHandlerFailed) {
      this.combineOutput(reply.output);
    }
  }

  /** The first reply is the result where no handler runs. */
  private combineOutput(source: Rep): void {
    const { aggregate } = this.options;
    if (!this.output) {
      this.output = { value: source };
      return;
    }
    if (!aggregate) return;
    try {
      this.output = { value: aggregate(source, this.output.value) };
    } catch (error) {
      this.error ??= asDaosError(error, 'combining replies failed');
    }
  }
}

/** Errors that are none of ours become DER_MISC. */
export function asDaosError(error: unknown, what: string): DaosError {
  if (error instanceof DaosError) return error;
  return new DaosError('MISC', `${what}: ${errorMessage(error)}`, { cause: error });
}
