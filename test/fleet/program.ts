/** The programs that the fleet runs, and the generator that draws them from a seed. */
import type { Random } from '../support/random';

/** The limit of the agent with a throttle. */
export const AT_ONCE = 2;

/** An effect that can be undone. `fails`: the agent fails on purpose, before or after its effect. */
export interface Booking {
  readonly kind: 'book';
  readonly id: string;
  readonly fails?: 'before' | 'after';
  /** The answer of the person who must approve the call. */
  readonly approval?: 'yes' | 'no';
  /** Present if the input is so large that `run` must put it into the bucket. */
  readonly isLarge?: true;
  /** Present if an agent with a throttle makes the booking. */
  readonly isThrottled?: true;
  /** True if `run` catches the failure, or if the booking is in a row that fails. Its task continues without it. */
  readonly isCaught?: true;
}

/** An answer of the model. After the last move, it answers with a text. */
export type Move =
  | { readonly kind: 'lookup' }
  /** Saves a fact about the customer, and increments the job's counter for the customer and for the team. */
  | { readonly kind: 'note'; readonly id: string }
  /** Lists the saved facts about the customer. */
  | { readonly kind: 'recall' }
  /** Calls a write tool, which needs an approval and cannot be undone. */
  | { readonly kind: 'notify'; readonly id: string; readonly approval: 'yes' | 'no' }
  | { readonly kind: 'delegate'; readonly bookings: readonly Booking[] }
  /** Runs a command that adds its id to the file `ID.txt`, and to one end of the file `log.txt`. */
  | { readonly kind: 'command'; readonly id: string; readonly end: 'top' | 'bottom' }
  /** Calls helpers in parallel. Each works on a copy of the workspace, and on its own end of `log.txt`. */
  | { readonly kind: 'share'; readonly helpers: readonly Chat[] };

/** A step of a model agent. With `code`, the agent has a workspace. */
export interface Chat {
  readonly kind: 'chat' | 'code';
  readonly id: string;
  readonly moves: readonly Move[];
}

export type Part =
  | Booking
  | Chat
  /** An effect of `once` without `reconcile`. If it is interrupted, a person decides. */
  | { readonly kind: 'pay'; readonly id: string }
  /** An agent that delegates from code. */
  | { readonly kind: 'lead'; readonly id: string; readonly bookings: readonly Booking[] }
  /** A `map`. The parts of each row run one after another. */
  | { readonly kind: 'map'; readonly id: string; readonly rows: readonly (readonly (Booking | Chat)[])[] }
  | { readonly kind: 'sleep'; readonly id: string; readonly ms: number }
  | { readonly kind: 'all' | 'race'; readonly parts: readonly Part[] };

/** A task with `run`, or a turn of a thread. Its parts run one after another. */
export interface Job {
  readonly id: string;
  readonly parts: readonly Part[];
  /** Present if the parts from the index `from` to just before `to` run in a called task. */
  readonly called?: { readonly from: number; readonly to: number };
  /** The user whose memory the job reads and writes. */
  readonly customer: string;
  /** Present if the task has `sharesKnowledge: false`. */
  readonly isolatesSteps?: true;
  /** Budget of model calls. */
  readonly calls?: number;
  /** Present if the job is undone after it has completed: by its user, or by the edit that replaces it. */
  readonly undoneBy?: 'user' | 'edit';
  readonly turn?: Turn;
  /** Present in a background job: the thread whose model starts it. */
  readonly startedIn?: string;
  /** Present if the task has `queue`. `after`: the ids of the jobs that join the queue before it. */
  readonly queue?: { readonly key: string; readonly after: readonly string[] };
}

export interface Turn {
  readonly thread: string;
  /** The ids of the turns before this one that were not replaced. */
  readonly after: readonly string[];
  /** Present in an edit. It replaces the turn `replaces` and all later ones. `undo` undoes only the last one. */
  readonly edit?: { readonly replaces: string; readonly undo: boolean };
}

/** Returns a part and everything in it. */
export function flatten(part: Part): (Part | Move)[] {
  if ('parts' in part) return [part, ...part.parts.flatMap(flatten)];
  if (part.kind === 'lead') return [part, ...part.bookings];
  if (part.kind === 'map') return [part, ...part.rows.flat().flatMap(flatten)];
  if (!('moves' in part)) return [part];
  const delegated = part.moves.flatMap((move): readonly Part[] =>
    'bookings' in move ? move.bookings : 'helpers' in move ? move.helpers : [],
  );
  return [part, ...part.moves, ...delegated.flatMap(flatten)];
}

/** Returns the ids of the notes in the parts, in order. */
export function listNotes(parts: readonly Part[]): string[] {
  return parts.flatMap(flatten).flatMap((one) => (one.kind === 'note' ? [one.id] : []));
}

/** Returns the rows of all maps in the parts. */
export function listRows(parts: readonly Part[]): (readonly (Booking | Chat)[])[] {
  return parts.flatMap((part) => (part.kind === 'map' ? part.rows : []));
}

/** Returns the fact that a note saves. */
export function formatFact({ customer, id: job }: Job, note: string): string {
  return `fact:${customer}/${job}/${note}`;
}

/** Returns the files that a step with a workspace leaves without faults, by path. */
export function predictTree(chat: Chat): Record<string, string> {
  const tree: Record<string, string> = {};
  const play = (move: Move): void => {
    if (move.kind === 'share') for (const { moves } of move.helpers) moves.forEach(play);
    if (move.kind !== 'command') return;
    const [line, log = ''] = [`${move.id}\n`, tree['log.txt']];
    tree[`${move.id}.txt`] = line;
    tree['log.txt'] = move.end === 'top' ? line + log : log + line;
  };
  chat.moves.forEach(play);
  return tree;
}

/** Returns the number of model calls that the parts need without faults. */
export function countCalls(parts: readonly Part[]): number {
  return parts.flatMap(flatten).reduce((sum, one) => sum + ('moves' in one ? one.moves.length + 1 : 0), 0);
}

export class Programs {
  private jobs = 0;
  private ids = 0;
  private threads = 0;
  private draws = 0;

  constructor(private readonly random: Random) {}

  /** Returns one task, the tasks of one queue, or the turns or background jobs of one thread. */
  next(): Job[] {
    if ((this.draws += 1) % 10 === 1) return this.queue();
    if (this.draws % 10 === 2) return this.background();
    return this.chance(0.1) ? this.thread() : [this.task()];
  }

  /** The tasks are short, because the last one waits for all others. */
  private queue(): Job[] {
    const jobs = this.several(2, 3, () => this.task({ isQueued: true }));
    const ids = jobs.map(({ id }) => id);
    return jobs.map((job, index) => ({
      ...job,
      queue: { key: `key${this.draws}`, after: ids.slice(0, index) },
    }));
  }

  /** A background job has no budget apart from its thread's. The first one fails, so a short run has both ends. */
  private background(): Job[] {
    const failing: Job = {
      id: this.jobId(),
      parts: [this.direct(), this.failure()],
      customer: this.customer(),
    };
    return [failing, ...this.several(2, 3, () => this.task())].map(({ id, parts, called }) => ({
      id,
      parts,
      ...(called && { called }),
      customer: failing.customer,
      startedIn: `background${this.draws}`,
    }));
  }

  private task({ isQueued = false } = {}): Job {
    const id = this.jobId();
    const middle = this.several(1, isQueued ? 1 : 3, () => this.part());
    const hasNotes = !isQueued && this.chance(0.2);
    const parts = hasNotes ? [this.notes(), ...middle, this.notes()] : middle;
    if (this.chance(0.25)) parts.push(this.failure());
    const needed = countCalls(parts);
    const job: Job = {
      id,
      parts,
      ...(this.chance(0.3) && { called: this.range(parts.length) }),
      customer: this.customer(),
      ...(!isQueued && this.chance(0.2) && { isolatesSteps: true }),
      ...(this.chance(0.2) && { undoneBy: 'user' }),
    };
    if (needed === 0 || this.chance(0.6)) return job;
    return { ...job, calls: needed + this.random.oneOf([-1, 0, 0, 3]) };
  }

  /** Threads take turns to have an edit with undo, an edit without undo, and no edit. So a short run has each. */
  private thread(): Job[] {
    const thread = `thread${(this.threads += 1)}`;
    const customer = this.customer();
    const jobs: Job[] = [];
    let after: string[] = [];
    const add = (chat: Chat, edit?: Turn['edit'], more: Partial<Job> = {}): void => {
      const id = this.jobId();
      jobs.push({ id, parts: [chat], customer, turn: { thread, after, ...(edit && { edit }) }, ...more });
      after = [...after, id];
    };
    const anyChat = (): Chat => this.chat(this.chance(0.2));
    if (this.threads % 3 === 0) {
      this.several(2, 3, () => add(anyChat()));
      return jobs;
    }
    const undo = this.threads % 3 === 1;
    this.several(0, 2, () => add(anyChat()));
    // The last replaced turn always books, so that the edit has an effect to undo or to keep.
    const last = anyChat();
    const books: Move = { kind: 'delegate', bookings: [this.booking()] };
    add({ ...last, moves: [books, ...last.moves] }, undefined, undo ? { undoneBy: 'edit' } : {});
    const replaces = this.random.oneOf(after);
    after = after.slice(0, after.indexOf(replaces));
    add(anyChat(), { replaces, undo });
    this.several(0, 1, () => add(anyChat()));
    return jobs;
  }

  private part(): Part {
    return this.random.oneOf<() => Part>([
      () => this.single(),
      () => this.single(),
      () => ({ kind: 'all', parts: this.several(2, 3, () => this.single()) }),
      () => ({ kind: 'all', parts: this.several(2, 4, () => this.booking({ isThrottled: true })) }),
      () => ({ kind: 'map', id: this.id(), rows: this.several(2, 4, () => this.row()) }),
      () => ({ kind: 'race', parts: [this.direct(), this.chance(0.5) ? this.direct() : this.sleep()] }),
    ])();
  }

  private single(): Part {
    return this.random.oneOf<() => Part>([
      () => this.booking(),
      () => this.booking({ isLarge: true }),
      () => this.direct({ approval: 'yes' }),
      () => this.direct({ fails: this.when(), isCaught: true }),
      () => ({ kind: 'pay', id: this.id() }),
      () => ({ kind: 'lead', id: this.id(), bookings: this.several(1, 2, () => this.booking()) }),
      () => this.chat(false),
      () => this.chat(false),
      () => this.code(),
    ])();
  }

  private row(): (Booking | Chat)[] {
    return this.random.oneOf<() => (Booking | Chat)[]>([
      () => [this.direct()],
      () => [this.direct(), this.direct()],
      () => [this.direct(), this.direct({ approval: 'yes' })],
      () => [this.direct(), { kind: 'chat', id: this.id(), moves: [{ kind: 'lookup' }] }],
      () => [this.direct({ isCaught: true }), this.direct({ fails: this.when(), isCaught: true })],
    ])();
  }

  /** Returns a part that fails its task. */
  private failure(): Part {
    const failing = (): Booking => this.booking({ fails: this.when() });
    return this.random.oneOf<() => Part>([
      failing,
      () => this.booking({ approval: 'no' }),
      () => ({ kind: 'all', parts: [failing(), this.direct()] }),
      () => ({ kind: 'lead', id: this.id(), bookings: [this.booking(), failing()] }),
      () => this.chat(true),
    ])();
  }

  private chat(fails: boolean): Chat {
    const moves = this.several(0, 2, () =>
      this.random.oneOf<() => Move>([
        () => ({ kind: this.random.oneOf(['lookup', 'recall'] as const) }),
        () => ({ kind: 'note', id: this.id() }),
        () => ({ kind: 'notify', id: this.id(), approval: this.random.oneOf(['yes', 'yes', 'no']) }),
        () => ({ kind: 'delegate', bookings: this.several(1, 2, () => this.booking()) }),
      ])(),
    );
    if (fails) moves.push({ kind: 'delegate', bookings: [this.booking({ fails: this.when() })] });
    return { kind: 'chat', id: this.id(), moves };
  }

  /** Returns one chat that takes notes, or two in parallel. */
  private notes(): Part {
    const chat = (): Chat => ({
      kind: 'chat',
      id: this.id(),
      moves: this.several<Move>(1, 2, () => ({ kind: 'note', id: this.id() })),
    });
    return this.chance(0.3) ? { kind: 'all', parts: [chat(), chat()] } : chat();
  }

  /** The first command makes the line that separates the changes of parallel helpers. */
  private code(): Chat {
    const command = (end: 'top' | 'bottom'): Move => ({ kind: 'command', id: this.id(), end });
    const helper = (end: 'top' | 'bottom'): Chat => ({
      kind: 'code',
      id: this.id(),
      moves: this.several(1, 2, () => command(end)),
    });
    const moves = [command('bottom')];
    if (this.chance(0.7))
      moves.push({
        kind: 'share',
        helpers: (['top', 'bottom'] as const).slice(this.chance(0.3) ? 1 : 0).map(helper),
      });
    moves.push(...this.several(0, 1, () => command('bottom')));
    return { kind: 'code', id: this.id(), moves };
  }

  private booking(more: Partial<Booking> = {}): Booking {
    return { kind: 'book', id: this.id(), ...more };
  }

  /** Returns a booking that `run` makes itself. */
  private direct(more: Partial<Booking> = {}): Booking {
    return this.booking({ ...(this.chance(0.2) && { isThrottled: true }), ...more });
  }

  /** Returns a range of one or more indices below `length`. */
  private range(length: number): NonNullable<Job['called']> {
    const from = Math.floor(this.random.between(0, length));
    return { from, to: Math.floor(this.random.between(from, length)) + 1 };
  }

  private sleep(): Part {
    return { kind: 'sleep', id: this.id(), ms: Math.round(this.random.between(100, 2000)) };
  }

  private when(): 'before' | 'after' {
    return this.random.oneOf(['before', 'after']);
  }

  /** Four customers are active at a time. They change, so that a long run does not fill their memory. */
  private customer(): string {
    return `customer${Math.floor(this.jobs / 50 + this.random.between(0, 4))}`;
  }

  private jobId(): string {
    this.ids = 0;
    return `job${(this.jobs += 1)}`;
  }

  private id(): string {
    return `s${(this.ids += 1)}`;
  }

  private several<Value>(least: number, most: number, make: () => Value): Value[] {
    return Array.from({ length: Math.floor(this.random.between(least, most + 1)) }, make);
  }

  private chance(share: number): boolean {
    return this.random.between(0, 1) < share;
  }
}
