/** Longer than it takes until a note is repeated. */
const KEPT_MS = 150_000;
/** In the order that `joinedRankProblems` expects. */
const TOPICS = ['space', 'ssd'] as const;

export type NoteTopic = (typeof TOPICS)[number];

/** What servers say of ranks that run all the same: a full disk, a failing SSD. In the memory of the leader; those who say it repeat it. */
export class RankNotes {
  private readonly notes = new Map<string, { readonly text: string; readonly untilMs: number }>();

  /** An empty text withdraws the note. */
  set(rank: number, topic: NoteTopic, text: string, nowMs = performance.now()): void {
    if (text === '') this.notes.delete(`${rank} ${topic}`);
    else this.notes.set(`${rank} ${topic}`, { text, untilMs: nowMs + KEPT_MS });
  }

  /** Empty: there is nothing to say. */
  of(rank: number, nowMs = performance.now()): string {
    const notes = TOPICS.flatMap((topic) => this.notes.get(`${rank} ${topic}`) ?? []);
    return notes.flatMap(({ text, untilMs }) => (nowMs < untilMs ? text : [])).join('; ');
  }
}
