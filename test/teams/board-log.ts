/** The outside record of a task's board: what was posted, and what each reader has got. Times are from `performance.now()`. */

/** A place at which code, a tool or a prompt function may use the board. */
export interface BoardPlace {
  /** The receipt of the actor, or `run` for the witness. */
  readonly owner: string;
  /** The receipt of the step that posts. It differs from `owner` in a tool with a compensation. */
  readonly by: string;
  readonly place: string;
  /** The id of the move, in a tool. */
  readonly move?: string;
}

export type BoardReport = BoardPlace &
  ({ readonly type: 'reach' | 'posted' } | { readonly type: 'read'; readonly notes: readonly ReadNote[] });

/** The reply to `reach`. */
export interface BoardPlan {
  readonly note: string | undefined;
  readonly reads: boolean;
}

export interface ReadNote {
  readonly value: unknown;
  readonly step: string;
}

export interface Post extends BoardPlace {
  readonly text: string;
  /** The first time at which the world knew that `post` had returned. */
  confirmed?: number;
}

export interface Read {
  /** A receipt, or `run`. */
  readonly owner: string;
  readonly place: string;
  readonly notes: readonly ReadNote[];
  /** The board was read between these times. A retry may get an earlier result, so it keeps the first `began`. */
  readonly began: number;
  readonly ended: number;
  /** True if a retry must get the same notes. */
  readonly isRecorded: boolean;
  /** Present if the notes are those in a model's prompt. */
  readonly turn?: number;
}

export interface Messages {
  readonly messages: readonly { readonly role: string; readonly text: string }[];
}

export class BoardLog {
  readonly posts: Post[] = [];
  /** The reads of code, tools and prompt functions. */
  readonly reads: Read[] = [];
  /** The first time of each event, by a name from {@link EVENTS}. */
  private readonly times = new Map<string, number>();

  mark(event: string): void {
    if (!this.times.has(event)) this.times.set(event, performance.now());
  }

  /** Returns Infinity if the event has not happened. */
  findTime(event: string): number {
    return this.times.get(event) ?? Infinity;
  }

  /** Returns the note of a place. Its text has no receipt, because other rules search the prompts for those. */
  planPost(where: BoardPlace): Post {
    const known = this.posts.find(({ by, place }) => by === where.by && place === where.place);
    if (known !== undefined) return known;
    const post = { ...where, text: `finding#${this.posts.length};` };
    this.posts.push(post);
    return post;
  }
}

export const EVENTS = {
  start: (receipt: string) => `${receipt} starts`,
  reach: (by: string, place: string) => `${by} reaches ${place}`,
  result: (receiver: string, move: string) => `${receiver} gets the result of ${move}`,
  undo: (by: string) => `${by} is undone`,
};

/** A note that a prompt delivers or withdraws. */
export interface Delivery extends ReadNote {
  readonly isWithdrawal: boolean;
}

/** A handoff may quote these texts as JSON. */
const DELIVERY =
  /(These notes are withdrawn)|(Notes of other agents)|from=\\*"note of step ([^"\\]+)\\*">(?:\n|\\+n)(finding#\d+;)/g;

export function listDeliveries({ messages }: Messages): Delivery[] {
  const deliveries: Delivery[] = [];
  let isWithdrawal = false;
  for (const [, withdrawal, , step, value] of messages.flatMap(({ text }) => [...text.matchAll(DELIVERY)])) {
    if (step === undefined) isWithdrawal = withdrawal !== undefined;
    else deliveries.push({ value, step, isWithdrawal });
  }
  return deliveries;
}

/** Returns the notes that a model may rely on. A note that was delivered twice appears twice. */
export function listShown(prompt: Messages): ReadNote[] {
  return listDeliveries(prompt).reduce<ReadNote[]>(
    (shown, note) =>
      note.isWithdrawal ? shown.filter(({ value }) => value !== note.value) : [...shown, note],
    [],
  );
}
