/** The outside record of one task: its effects, and what each agent, caller and person has really seen. */
import type { QuestionEvent } from 'cadre';
import { BoardLog, EVENTS, type Messages } from './board-log';
import { type Call, JUST_ANSWERS, type Move, type Script, type Write, isCall } from './team';

/** One agent in one step. A replacement is another actor in the same step. */
export interface Actor {
  readonly task: string;
  readonly step: string;
  readonly agent: string;
  /** The id of the move that has called it. */
  readonly move: string;
  /** The step that has called it. */
  readonly caller: string;
}

/** Returns the name of an actor. Each output contains it, so a caller's results show whose work it relies on. */
export function formatReceipt({ step, agent }: Pick<Actor, 'step' | 'agent'>): string {
  return `(${agent}@${step})`;
}

export const RECEIPT = /\([a-z]+@[^()\s]+\)/;

export interface Played extends Actor {
  readonly receipt: string;
  readonly call: Call;
  readonly script: Script;
  /** The actor that has called it. Absent if `run` has. */
  readonly parent: Played | undefined;
  /** The actors that had the step before. */
  readonly replaces: readonly Played[];
  /** The round of its caller that has called it, counted from 1. */
  readonly round: number;
  /** True if the last answer before its start was a yes to an approval of its step. */
  readonly isApproved: boolean;
  /** The messages of the first request to its model. */
  prompt?: string;
  /** The last answer of a model, if it had no tool calls. */
  ended?: 'answered' | 'cut off' | 'silent' | 'failed';
  /** The requests to its model, in the order of the conversation. A retry replaces its entry. */
  readonly turns: Turn[];
}

export interface Turn {
  readonly hasTools: boolean;
  /** True if the request says that the last answer was not used. */
  readonly isSentBack: boolean;
  /** True if the calls so far satisfy `min` and `check`. Undefined if the ledger cannot tell. */
  readonly isComplete: boolean | undefined;
  /** The scripted moves of the reply. */
  readonly moves: readonly Move[];
  /** True if the reply claims success. */
  readonly isAnswer: boolean;
}

/** A request to a model, in a team that uses its board. */
export interface Prompt extends Messages {
  readonly actor: Played;
  readonly turn: number;
  /** From `performance.now()`. */
  readonly at: number;
  readonly system: string;
  /** The call may be made again after `error` and `empty`. */
  readonly reply: 'calls' | 'answer' | 'error' | 'empty';
  /** The ids of the moves in the reply. */
  readonly moves: readonly string[];
}

/** The result of a call. Code gets a `value` or a `failure`, and a model gets `text`. */
export interface Given {
  readonly move: string;
  /** The agent or the tool. */
  readonly called: string;
  readonly value?: unknown;
  readonly failure?: string;
  readonly text?: string;
}

interface Effect {
  /** The receipt of the actor, or of a tool's step. */
  readonly by: string;
  readonly key: string;
  readonly losesReply?: boolean | undefined;
}

export interface Booking extends Effect {
  /** The receipt of the actor, also if its tool has booked. */
  readonly owner: string;
  /** Only for a tool: the id of its move. */
  readonly id?: string;
  /** Only for code. A step that is handed back keeps its number. */
  readonly attempt?: number;
}

export interface PlacedBooking extends Booking {
  readonly actor: Played;
  /** The round of a model, counted from 1. Code books before its calls, in round 0. */
  readonly round: number;
  /** In ms since 1970. */
  readonly at: number;
}

export interface Change {
  readonly type: 'booked' | 'undone' | 'undo failed';
  readonly booking: PlacedBooking;
}

export interface Mail extends Effect {
  readonly id: string;
  /** `tool`, or `once` with the effect's name. */
  readonly channel: string;
  readonly failsWith?: Write['failsWith'];
}

/** A request to book or to mail, also one that the service has rejected. */
export interface WriteRequest {
  readonly actor: Played;
  /** The id of the move, if a model has called a tool. */
  readonly id: string | undefined;
  /** The number of the model's reply that has the call. */
  readonly turn: number;
  /** True if the tool has thrown, or has reported a failure. */
  readonly hasFailed: boolean;
  readonly failsWith: Write['failsWith'];
}

/** The reply to a write. A mail has a `confirmation`. */
export interface WriteReply {
  readonly confirmation?: string;
  readonly error?: string;
  readonly failsWith?: Write['failsWith'];
}

export interface Note {
  readonly by: string;
  readonly value: string;
  /** The values of the register before the note. */
  readonly seen: readonly string[];
}

export interface Answer {
  readonly kind: 'approval' | 'question';
  readonly step: string;
  readonly text: string;
  readonly about: unknown;
  /** `always` is recorded as `yes`, with `isAlways`. */
  readonly answer: string;
  readonly isAlways: boolean;
  /** The number of mail requests before it. */
  readonly after: number;
  /** The number of successful write requests before it. */
  readonly afterWrites: number;
  /** Present if the question is about a call of a model. */
  readonly call: AskedCall | undefined;
}

/** A question `unfinished-work`, and the person's answer. */
export interface Doubt {
  readonly actor: Played;
  /** The number of the model's answer. */
  readonly turn: number;
  readonly text: string;
  readonly answer: 'keep' | 'continue' | 'undo';
}

export interface AskedCall {
  readonly actor: Played;
  readonly move: Move;
  /** The number of the model's reply that has the call. */
  readonly turn: number;
  /** True if its `min` was unmet at the time of the question. */
  readonly isRequired: boolean;
}

export type Report =
  | { readonly type: 'start'; readonly actor: Actor }
  | ({ readonly type: 'book' } & Booking)
  | ({ readonly type: 'mail' } & Mail)
  | ({ readonly type: 'note' } & Note)
  | { readonly type: 'cancel' | 'findMail'; readonly key: string }
  | { readonly type: 'given'; readonly by: string; readonly round: number; readonly given: readonly Given[] }
  | { readonly type: 'question'; readonly event: QuestionEvent };

/** The first request of a row or a turn, whose task id the stage does not choose. */
export interface Entry {
  readonly type: 'enter';
  readonly world: string;
}

/** The id of a task that uses its board starts with this, so that other tasks make no requests about it. */
export const BOARD_PREFIX = 'board';

/** The header in which a worker sends the id of its process. */
export const WORKER_HEADER = 'x-worker';

/** The header with the id of the workflow for which a request is made. The prompt of a control names no task. */
export const TASK_HEADER = 'x-task';

export class Ledger {
  readonly actors = new Map<string, Played>();
  /** All requests, also those whose key the service already knew. */
  readonly bookings: Booking[] = [];
  readonly mails: Mail[] = [];
  /** The bookings and mails in the order of their arrival. */
  readonly writes: WriteRequest[] = [];
  readonly cancelled = new Set<string>();
  /** The history of the bookings, without the requests that their key has made ineffective. */
  readonly changes: Change[] = [];
  /** The moves for whose results `run` has waited. The losers of races are missing. */
  readonly awaited = new Set<string>();
  readonly notes: Note[] = [];
  readonly board = new BoardLog();
  readonly prompts: Prompt[] = [];
  readonly answers: Answer[] = [];
  readonly doubts: Doubt[] = [];
  /** The steps that have waited for an operator. No script leads to that. */
  readonly parked: Pick<Answer, 'step' | 'text'>[] = [];
  /** True if the person has accepted a reworded call. */
  hasAccepted = false;
  /** True if the task has asked the question `race-losers`. */
  hasAskedAboutRace = false;
  readonly modelCalls: Actor[] = [];
  /** The answers to Cadre's question whether other work has replaced the failed calls. */
  readonly recoveryChecks: ('yes' | 'no')[] = [];
  /** The model calls that test the verdict of a recovery check. */
  controls = 0;
  /** The model calls that got an error, which is free. */
  modelErrors = 0;
  /** Failures of the person and of the world. */
  readonly problems: string[] = [];
  /** True if a worker was killed while the task ran. */
  hasCrashed = false;
  private readonly results = new Map<string, Map<string, Given>>();

  /** `script`: that of the task's `run`. */
  constructor(private readonly script: Script) {}

  /** Returns a copy in which a fork continues. The person has not been asked anything there yet. */
  copy(): Ledger {
    const { board: _board, ...records } = this;
    return Object.assign(new Ledger(this.script), structuredClone(records), { answers: [], doubts: [] });
  }

  /** Returns the record of an actor, which its first request creates. */
  meet(actor: Actor): Played {
    const receipt = formatReceipt(actor);
    const known = this.actors.get(receipt);
    if (known !== undefined) return known;
    const earlier = [...this.actors.values()];
    const parent = earlier.findLast(({ step }) => step === actor.caller);
    const { rounds } = parent?.script ?? this.script;
    const call = rounds
      .flat()
      .filter(isCall)
      .find(({ id }) => id === actor.move);
    if (call === undefined) throw new Error(`${receipt} runs although ${actor.caller} has not called it`);
    const replaces = earlier.filter(({ step }) => step === actor.step);
    const answer = this.answers.findLast(({ step }) => step === actor.step);
    const played = {
      ...actor,
      receipt,
      call,
      script: call.scripts[actor.agent] ?? JUST_ANSWERS,
      parent,
      replaces,
      // A model may have the same move in several rounds.
      round: parent?.turns.length || rounds.findIndex((moves) => moves.includes(call)) + 1,
      isApproved: answer?.kind === 'approval' && answer.answer === 'yes',
      turns: [],
    };
    this.actors.set(receipt, played);
    this.board.mark(EVENTS.start(receipt));
    return played;
  }

  book(request: Booking): void {
    const isKnown = this.cancelled.has(request.key) || this.bookings.some(({ key }) => key === request.key);
    this.bookings.push(request);
    if (isKnown) return;
    const actor = this.actors.get(request.owner) as Played;
    const booking = { ...request, actor, round: actor.turns.length, at: Date.now() };
    this.changes.push({ type: 'booked', booking });
  }

  /** Returns the failure that the script gives this request, if any. */
  cancel(key: string): 'cancelled' | 'rejected' | 'down' {
    const last = this.changes.findLast(({ booking }) => booking.key === key);
    if (last !== undefined) this.board.mark(EVENTS.undo(last.booking.by));
    const { undoIsRetried } = last?.booking.actor.script ?? {};
    const failures = this.changes.filter(
      ({ type, booking }) => type === 'undo failed' && booking.key === key,
    );
    if (last !== undefined && undoIsRetried && failures.length < (undoIsRetried === 'onTimer' ? 10 : 1)) {
      this.changes.push({ ...last, type: 'undo failed' });
      return undoIsRetried === 'onTimer' ? 'down' : 'rejected';
    }
    if (last !== undefined && !this.cancelled.has(key)) this.changes.push({ ...last, type: 'undone' });
    this.cancelled.add(key);
    return 'cancelled';
  }

  /** Records a result. `place` identifies the call, because retries and later model calls show it again. */
  give(receiver: string, place: string, given: Given): void {
    const results = this.results.get(receiver) ?? new Map<string, Given>();
    this.results.set(receiver, results.set(place, given));
  }

  /** `receiver`: a receipt, or `run`. */
  listGiven(receiver: string): Given[] {
    return [...(this.results.get(receiver)?.values() ?? [])];
  }

  /** Returns the requests that have sent a mail: the first one of each key. */
  listSentMails(): Mail[] {
    return this.mails.filter((mail) => this.mails.find(({ key }) => key === mail.key) === mail);
  }

  /** Returns the bookings that exist. A cancelled key stays cancelled, even if its booking arrives later. */
  listOpenBookings(): Booking[] {
    const isFirst = (booking: Booking) => this.bookings.find(({ key }) => key === booking.key) === booking;
    return this.bookings.filter((booking) => isFirst(booking) && !this.cancelled.has(booking.key));
  }
}
