/**
 * Derives a breaker's state from its workflow history: workers' reports and people's commands. Reading can
 * start at the first run or at a later one.
 *
 * 1. An update is final once the workflow has answered it. Accepted updates without an answer are applied
 *    provisionally.
 * 2. The workflow adds random jitter to the time that a breaker stays open. The end of that time is read from
 *    the answer. Until there is an answer, the shortest possible time is used.
 */
import { type HistoryFact, isEnd } from '../event-log/history-facts';
import { isRecord } from '../values/json';
import { OPERATE_UPDATE, REPORT_UPDATE } from '../naming/names';
import type { BreakerEvent, BreakerState } from './breaker';
import { commandEvents, foldBreaker, readCommand, readReport, reportEvents } from './report';
import { type KeyedBreaker, breakerStart } from './start';

/** An update that was accepted but not answered yet. */
interface Accepted {
  readonly eventId: number;
  /** The workflow's time, in ms since 1970. */
  readonly at: number;
  readonly name: string;
  readonly message: unknown;
}

/** Gives the shortest possible cooldown. */
const NO_JITTER = 0;

export class BreakerProjection {
  private current: KeyedBreaker | undefined;
  private accepted: Accepted[] = [];
  private taskBegan = 0;
  private over = false;

  /** The breaker's key and its state after the last fact. Undefined before the first fact. */
  get keyed(): KeyedBreaker | undefined {
    if (this.current === undefined) return undefined;
    const state = this.accepted.reduce((before, update) => afterUpdate(before, update), this.current.state);
    return { ...this.current, state };
  }

  get hasEnded(): boolean {
    return this.over;
  }

  /** Processes a fact. Throws InputInvalid if the history does not belong to a breaker. */
  next(fact: HistoryFact): void {
    this.over = isEnd(fact);
    switch (fact.kind) {
      case 'workflowStarted':
        this.accepted = [];
        this.current = breakerStart(fact.input);
        return;
      case 'workflowTaskStarted':
        this.taskBegan = fact.time;
        return;
      case 'updateAccepted': {
        const { eventId, name, input } = fact;
        this.accepted.push({ eventId, at: this.taskBegan, name, message: input[0] });
        return;
      }
      case 'updateCompleted':
        this.answer(fact.acceptedEventId, fact.result);
        return;
      default:
        return;
    }
  }

  /**
   * Applies an answered update. No handler awaits anything, so updates are answered in the order in which
   * they were accepted.
   */
  private answer(acceptedEventId: number, answer: unknown): void {
    const index = this.accepted.findIndex(({ eventId }) => eventId === acceptedEventId);
    if (index < 0 || this.current === undefined) return;
    const answered = this.accepted.splice(0, index + 1);
    for (const [place, update] of answered.entries()) {
      const state = afterUpdate(this.current.state, update, place === index ? answer : undefined);
      this.current = { ...this.current, state };
    }
  }
}

/** Returns the state after an update. An invalid update changes nothing. */
function afterUpdate(state: BreakerState, update: Accepted, answer?: unknown): BreakerState {
  const next = foldBreaker(state, eventsOf(state, update));
  const { phase } = next;
  if (phase.kind !== 'open' || phase.since !== update.at) return next;
  return { ...next, phase: { ...phase, until: answeredUntil(update, answer) ?? phase.until } };
}

function eventsOf(state: BreakerState, { name, message, at }: Accepted): BreakerEvent[] {
  try {
    if (name === REPORT_UPDATE) return reportEvents(readReport(message), state, at, NO_JITTER);
    if (name === OPERATE_UPDATE) return commandEvents(readCommand(message, state), at, NO_JITTER);
    return [];
  } catch {
    return [];
  }
}

/**
 * Returns the time until which the breaker stays open according to the answer, or undefined if the answer
 * does not contain it.
 */
function answeredUntil({ name, at }: Accepted, answer: unknown): number | undefined {
  if (!isRecord(answer)) return undefined;
  if (name === OPERATE_UPDATE) return numberIn(answer['phase'], 'until');
  const { view } = answer;
  if (!isRecord(view) || view['kind'] !== 'open') return undefined;
  const left = numberIn(view, 'retryAfter');
  return left === undefined ? undefined : at + left;
}

function numberIn(record: unknown, field: string): number | undefined {
  const value = isRecord(record) ? record[field] : undefined;
  return typeof value === 'number' ? value : undefined;
}
