import { ManualClock } from '@daos/gurt/testing';

import { DaosError, TaskScheduler, type Task, type TaskOptions } from '../src/index.js';

/** A scheduler whose tasks note their names when they run. */
class Traced {
  readonly clock = new ManualClock();
  readonly scheduler = new TaskScheduler(this.clock);
  readonly trace: string[] = [];

  /** A task that runs and is done at once. */
  task(name: string, options: TaskOptions = {}): Task {
    return this.scheduler.create(() => this.note(name), { name, ...options });
  }

  /** A task that runs until it is told to end. */
  openTask(name: string): { task: Task; end: (error?: Error) => void } {
    let end: (error?: Error) => void = () => undefined;
    const task = this.scheduler.create(
      () =>
        new Promise((resolve, reject) => {
          this.note(name);
          end = (error) => (error ? reject(error) : resolve());
        }),
      { name },
    );
    return { task, end: (error) => end(error) };
  }

  failing(name: string, error: Error): Task {
    return this.scheduler.create(
      () => {
        this.note(name);
        throw error;
      },
      { name },
    );
  }

  note(word: string): void {
    this.trace.push(word);
  }
}

const BUSY = new DaosError('BUSY', 'device in use');
const der = (name: string): Error => expect.objectContaining({ der: name }) as Error;
/** Lets promises that are settled be noticed. */
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

describe('tasks and what they depend on', () => {
  it('run when they are scheduled, by themselves or by progress', async () => {
    const t = new Traced();
    const a = t.task('a').schedule();
    expect([t.trace, t.scheduler.isComplete]).toEqual([[], false]);
    expect(t.scheduler.progress()).toBe(true);
    expect([t.trace, a.isCompleted]).toEqual([['a'], true]);
    await t.task('b').schedule().finished();
    t.task('instant').schedule({ instant: true });
    expect(t.trace).toEqual(['a', 'b', 'instant']);
  });

  it('wait for one (1 to N), and one for all (N to 1)', async () => {
    const t = new Traced();
    const first = t.openTask('first');
    const middle = ['m1', 'm2', 'm3'].map((name) => t.task(name).dependOn(first.task).schedule());
    const last = t
      .task('last')
      .dependOn(...middle, first.task)
      .schedule({ instant: true });
    first.task.schedule();
    await turn();
    expect(t.trace).toEqual(['first']);
    first.end();
    await last.finished();
    expect(t.trace).toEqual(['first', 'm1', 'm2', 'm3', 'last']);
  });

  it('run in a chain of any length', async () => {
    const t = new Traced();
    let previous = t.task('0');
    const first = previous;
    for (let i = 1; i < 15_000; i++) previous = t.task(String(i)).dependOn(previous).schedule();
    first.schedule();
    await previous.finished();
    expect(t.trace).toEqual(Array.from({ length: 15_000 }, (_, i) => String(i)));
  });

  it('fail without running when one that they depend on fails', async () => {
    const t = new Traced();
    const failing = t.failing('failing', BUSY);
    const ok = t.task('ok');
    const after = t.task('after').dependOn(failing, ok);
    const later = t.task('later').dependOn(after);
    const careless = t.task('careless', { propagate: false }).dependOn(failing);
    for (const task of [later, after, careless, ok, failing]) task.schedule();
    await expect(later.finished()).rejects.toBe(BUSY);
    expect(t.trace).toEqual(['ok', 'failing', 'careless']);
    expect([after.error, careless.error]).toEqual([BUSY, undefined]);
    const late = t.task('late').dependOn(failing).schedule();
    await expect(late.finished()).rejects.toBe(BUSY);
  });

  it('cannot wait for each other', () => {
    const t = new Traced();
    const a = t.task('a');
    const b = t.task('b').dependOn(a);
    const c = t.task('c').dependOn(b);
    expect(() => a.dependOn(c)).toThrow(/DER_INVAL.*: a cannot depend on c, which waits for it/);
    expect(() => a.dependOn(a)).toThrow(der('INVAL'));
  });

  it('are scheduled once, and are closed when they are complete', () => {
    const t = new Traced();
    const a = t.task('a').schedule();
    expect(() => a.schedule()).toThrow(der('INVAL'));
    expect(() => a.complete()).toThrow(der('INVAL'));
    expect(() => a.reinit()).toThrow(der('INVAL'));
    t.scheduler.progress();
    for (const change of [() => a.dependOn(t.task('b')), () => a.onPrepare(() => undefined), () => a.onComplete(() => undefined)]) {
      expect(change).toThrow(der('NO_PERM'));
    }
  });

  it('may be completed before their body ends, which is then not waited for', async () => {
    const t = new Traced();
    const { task, end } = t.openTask('a');
    task.schedule({ instant: true });
    task.complete(BUSY);
    end();
    await turn();
    expect([task.isCompleted, task.error]).toEqual([true, BUSY]);
  });

  it('turn what is thrown and no error into one', async () => {
    const task = new TaskScheduler()
      .create(async () => {
        await turn();
        // Libraries do such things.
        throw 'text' as unknown;
      })
      .schedule();
    await expect(task.finished()).rejects.toMatchObject({ der: 'MISC', cause: 'text' });
  });
});

describe('callbacks of a task', () => {
  it('prepare in order, and complete in the opposite order', () => {
    const t = new Traced();
    const task = t.task('body');
    for (const n of [1, 2, 3]) {
      task.onPrepare(() => t.note(`prepare ${n}`));
      task.onComplete((completed) => t.note(`complete ${n} ${completed === task}`));
    }
    task.schedule({ instant: true });
    expect(t.trace).toEqual(['prepare 1', 'prepare 2', 'prepare 3', 'body', 'complete 3 true', 'complete 2 true', 'complete 1 true']);
  });

  it('make the task fail, the first error counting', () => {
    const t = new Traced();
    const task = t
      .task('body')
      .onComplete(() => new DaosError('IO'))
      .onComplete(() => {
        throw BUSY;
      });
    task.schedule({ instant: true });
    expect([t.trace, task.error]).toEqual([['body'], BUSY]);
    const failing = t
      .failing('failing', BUSY)
      .onComplete(() => new DaosError('IO'))
      .schedule({ instant: true });
    expect(failing.error).toBe(BUSY);
  });

  it('keep the body from running when preparing fails', () => {
    const t = new Traced();
    const task = t
      .task('body')
      .onPrepare(() => BUSY)
      .onPrepare(() => t.note('second'))
      .onComplete(({ error }) => t.note(String(error)));
    task.schedule({ instant: true });
    expect(t.trace).toEqual([String(BUSY)]);
    expect(task.error).toBe(BUSY);
  });

  it('complete the task instead of its body', () => {
    const t = new Traced();
    const task = t
      .task('body')
      .onPrepare((self) => self.complete())
      .schedule({ instant: true });
    expect([t.trace, task.isCompleted, task.error]).toEqual([[], true, undefined]);
  });

  it('add a task to wait for while they prepare', async () => {
    const t = new Traced();
    const task = t
      .task('body')
      .onPrepare((self) => {
        self.dependOn(t.task('needed').schedule());
      })
      .onPrepare(() => t.note('second'));
    await task.schedule().finished();
    expect(t.trace).toEqual(['needed', 'second', 'body']);
  });
});

describe('a task that is put back', () => {
  it('runs again, with the callbacks that are left', () => {
    const t = new Traced();
    let tries = 0;
    const task = t.scheduler.create(() => {
      t.note(`try ${++tries}`);
      if (tries === 1) throw BUSY;
    });
    task.onPrepare(() => t.note('prepared once')).onComplete(({ error }) => t.note(`last, ${error === undefined}`));
    task.onComplete((self) => {
      t.note(`retry after ${self.error === BUSY}`);
      self.reinit();
      return new DaosError('IO', 'counts for nothing, the task was put back');
    });
    task.schedule();
    t.scheduler.progress();
    expect(t.trace).toEqual(['prepared once', 'try 1', 'retry after true', 'try 2', 'last, true']);
    expect([task.isCompleted, task.error]).toEqual([true, undefined]);
  });

  it('waits for its delay, and takes a callback along', () => {
    const t = new Traced();
    let tries = 0;
    const retry = (self: Task): void => {
      if (tries < 3) self.reinitWith(retry, { delayMs: 10 });
    };
    const task = t.scheduler
      .create(() => t.note(`try ${++tries} at ${t.clock.monotonicMs()}`))
      .onComplete(retry)
      .schedule();
    for (let i = 0; i < 5; i++) {
      t.scheduler.progress();
      t.clock.advance(5);
    }
    expect(t.trace).toEqual(['try 1 at 0', 'try 2 at 10', 'try 3 at 20']);
    expect(task.isCompleted).toBe(true);
  });

  it('may be put back by its body, after a task that it then needs', async () => {
    const t = new Traced();
    let tries = 0;
    const task = t.scheduler.create(async (self) => {
      t.note(`try ${++tries}`);
      if (tries > 1) return;
      self.dependOn(t.task('query').schedule());
      self.reinit();
      // What the first run says now is of no account.
      throw BUSY;
    });
    await task.schedule().finished();
    expect(t.trace).toEqual(['try 1', 'query', 'try 2']);
  });

  it('holds up those that depend on it until it is really done', async () => {
    const t = new Traced();
    let again = true;
    const task = t.task('a').onComplete((self) => {
      if (again) self.reinit({ delayMs: 5 });
      again = false;
    });
    t.task('b').dependOn(task).schedule();
    task.schedule();
    t.scheduler.progress();
    expect(t.trace).toEqual(['a']);
    t.clock.advance(5);
    await task.finished();
    t.scheduler.progress();
    expect(t.trace).toEqual(['a', 'a', 'b']);
  });
});

describe('delayed tasks', () => {
  it('run in the order of their times', () => {
    const t = new Traced();
    for (const delayMs of [30, 10, 20, 0]) t.task(`after ${delayMs}`).schedule({ delayMs });
    for (let i = 0; i < 4; i++) {
      t.scheduler.progress();
      t.note(String(t.clock.monotonicMs()));
      t.clock.advance(10);
    }
    expect(t.trace).toEqual(['after 0', '0', 'after 10', '10', 'after 20', '20', 'after 30', '30']);
  });

  it('wait for their delay and their dependencies, whichever takes longer', () => {
    const t = new Traced();
    const slow = t.task('slow').schedule({ delayMs: 20 });
    t.task('a').dependOn(slow).schedule({ delayMs: 10 });
    t.task('b').dependOn(slow).schedule({ delayMs: 30, instant: true });
    t.clock.advance(10);
    t.scheduler.progress();
    expect(t.trace).toEqual([]);
    t.clock.advance(10);
    t.scheduler.progress();
    expect(t.trace).toEqual(['slow', 'a']);
    t.clock.advance(10);
    expect(t.scheduler.progress()).toBe(true);
    expect(t.trace).toEqual(['slow', 'a', 'b']);
  });
});

describe('a scheduler', () => {
  it('tells once that no task is left', async () => {
    const t = new Traced();
    for (const n of [1, 2]) t.scheduler.onComplete((error) => t.note(`complete ${n} ${error === undefined}`));
    t.task('a').schedule();
    const b = t.openTask('b');
    b.task.schedule();
    await turn();
    expect(t.trace).toEqual(['a', 'b']);
    b.end();
    await turn();
    t.task('c').schedule();
    await turn();
    expect(t.trace).toEqual(['a', 'b', 'complete 1 true', 'complete 2 true', 'c']);
  });

  it('lets its tasks end before it is complete, and takes no more', async () => {
    const t = new Traced();
    t.scheduler.onComplete((error) => t.note(String(error)));
    const a = t.openTask('a');
    a.task.schedule();
    t.task('b').dependOn(a.task).schedule();
    const complete = t.scheduler.complete(BUSY);
    expect(() => t.task('c').schedule()).toThrow(/DER_CANCELED.*: c was rejected/);
    a.end();
    await complete;
    expect(t.trace).toEqual(['a', 'b', String(BUSY)]);
    await t.scheduler.complete(BUSY);
  });

  it('cancels what does not run yet', async () => {
    const t = new Traced();
    const a = t.openTask('a');
    a.task.schedule({ instant: true });
    const tasks = [
      t.task('ready').schedule(),
      t.task('delayed').schedule({ delayMs: 1000 }),
      t.task('waiting').dependOn(a.task).schedule(),
    ];
    tasks.forEach((task) => task.onComplete(({ name }) => t.note(`canceled ${name}`)));
    const complete = t.scheduler.complete(undefined, { cancel: true });
    for (const task of tasks) await expect(task.finished()).rejects.toMatchObject({ der: 'CANCELED' });
    expect(t.clock.pendingMs).toEqual([]);
    expect([a.task.isCompleted, t.scheduler.isComplete]).toEqual([false, false]);
    a.end();
    await complete;
    expect(t.trace).toEqual(['a', 'canceled ready', 'canceled delayed', 'canceled waiting']);
  });

  it('lets no task be put back when it cancels', async () => {
    const t = new Traced();
    const a = t.openTask('a');
    a.task.onComplete((self) => self.reinit()).schedule({ instant: true });
    const complete = t.scheduler.complete(undefined, { cancel: true });
    a.end();
    await complete;
    expect([t.trace, (a.task.error as DaosError).der]).toEqual([['a'], 'CANCELED']);
  });
});
