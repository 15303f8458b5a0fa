import type { PendingStep } from '../../client/task/task-description';
import { LEADER_WORK } from '../../core/naming/names';
import { oneLine } from '../../core/text/one-line';
import { answerCommand, formatSpecialWait, resolveCommand } from '../../core/task/details';
import { SAVE_STEP } from '../../core/crdt/saving/saves';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { EventFormatter, whoOf } from '../../format/event';
import { explainTimeout } from '../../format/explain-timeout';
import { type Output, duration } from '../output';
import { sendCommand } from '../../core/delegation/call-format';
import { fixFor } from '../../core/errors/failures';
import { displayStep } from '../../core/naming/display-names';

const LINE_MAXIMUM_LENGTH = 160;
/** Time in ms before a wait for a leader is reported. A failover takes about this long. */
const WAIT_MINIMUM = 3000;
/**
 * Time in ms without output after which a line lists the running steps. If nothing else happens, the next
 * such line follows after {@link SILENCE_AGAIN}.
 */
const SILENCE = 10_000;
const SILENCE_AGAIN = 30_000;
/** Maximum number of steps in that line. */
const RUNNING_MAXIMUM = 3;
/** Time in ms from which a wait counts as long. */
const LONG_WAIT = 60_000;
const MAY_LEAVE = 'Ctrl-C stops only this command. After its wait, the task continues when a worker runs.';

/** Formats the events of a task as lines. */
export class EventLines {
  private startedAt: number | undefined;
  /** Start times of the waits that were reported. */
  private readonly waits = new Set<number>();
  private readonly words: EventFormatter;
  /** Last reported attempt by step. */
  private readonly attempts = new Map<string, number>();
  /** Advice about waits that was written. A loop would repeat it. */
  private readonly advised = new Set<string>();
  /** The reason for which each step is parked. */
  private readonly parked = new Map<string, string>();
  private writtenAt = Date.now();
  private silence = SILENCE;

  /**
   * `every`: write a line for each event, not only for progress. `id`: id of the task. With it, a question to
   * a person is followed by the command that answers it.
   */
  constructor(
    private readonly output: Output,
    private readonly every: boolean,
    private readonly id?: string,
  ) {
    this.words = new EventFormatter(every, (style, text) => output.paint(style, text));
  }

  /** Reports attempts that have failed since the last call, if their steps are tried again. */
  writeRetries(pending: readonly PendingStep[]): void {
    for (const { step, attempt, lastFailure } of pending) {
      if (attempt <= (this.attempts.get(step) ?? 1)) continue;
      this.attempts.set(step, attempt);
      const reason = oneLine(explainTimeout(lastFailure ?? 'no reason given'), LINE_MAXIMUM_LENGTH);
      const text = `attempt ${attempt - 1} failed: ${reason}; trying again`;
      this.line(Date.now(), step, this.output.paint('yellow', text));
    }
  }

  /** Lists the running steps if there was no output for a while, because a model may take minutes. */
  writeRunning(pending: readonly PendingStep[]): void {
    const now = Date.now();
    const running = pending.filter(({ kind }) => kind === 'started');
    if (running.length === 0 || now - this.writtenAt < this.silence) return;
    const named = running
      .slice(0, RUNNING_MAXIMUM)
      .map(({ step, since }) => `${displayStep(step)} (for ${duration(now - since)})`);
    const more = running.length > RUNNING_MAXIMUM ? ` and ${running.length - RUNNING_MAXIMUM} more` : '';
    this.line(now, 'task', this.output.paint('dim', `running: ${named.join(', ')}${more}`));
    this.silence = SILENCE_AGAIN;
  }

  /** Reports once for each wait that the task waits for a leader. */
  writeWaits(pending: readonly PendingStep[]): void {
    for (const { step, agent, kind, since } of pending) {
      const forLeader = LEADER_WORK.some((work) => work === agent);
      if (!forLeader || kind === 'started' || Date.now() - since < WAIT_MINIMUM || this.waits.has(since))
        continue;
      this.waits.add(since);
      this.line(Date.now(), step, this.output.paint('yellow', 'waits for a leader (see `cadre leader`)'));
    }
  }

  write(event: LoggedTaskEvent): void {
    this.startedAt ??= event.time;
    const text = this.words.of(event);
    const reported = event.type === 'stepRetried' && !this.every && this.attempts.has(event.step);
    if (this.isParkedAgain(event) || text === undefined || reported) return;
    this.line(event.time, whoOf(event), text);
    const command = this.id === undefined ? undefined : commandFor(this.id, event);
    if (command !== undefined) this.output.line(`        → ${command}`);
    for (const advice of this.id === undefined ? [] : waitAdvice(this.id, event)) {
      if (!this.advised.has(advice)) this.output.line(`        → ${advice}`);
      this.advised.add(advice);
    }
  }

  /** Returns true if a caller has rechecked its code, with the same result. */
  private isParkedAgain(event: LoggedTaskEvent): boolean {
    if (event.type === 'stepResolved' || event.type === 'stepSuspended') this.parked.delete(event.step);
    if (event.type !== 'stepParked' || this.every) return false;
    const before = this.parked.get(event.step);
    this.parked.set(event.step, event.failure.message);
    return before === event.failure.message;
  }

  private line(time: number, who: string, text: string): void {
    this.writtenAt = Date.now();
    this.silence = SILENCE;
    const seconds = `${(Math.max(0, time - (this.startedAt ?? time)) / 1000).toFixed(1)}s`;
    this.output.line(
      `${this.output.paint('dim', seconds.padStart(6))}  ${displayStep(who).padEnd(12)}  ${text}`,
    );
  }
}

/** Returns the command with which a person can react to `event`, if it asks for one. */
function commandFor(id: string, event: LoggedTaskEvent): string | undefined {
  if (event.type === 'approvalRequested' || event.type === 'questionAsked') return answerCommand(id, event);
  if (event.type === 'rememberFailed' && event.waits) return resolveCommand(id, SAVE_STEP);
  const parked = event.type === 'stepParked' || event.type === 'compensationFailed';
  return parked ? resolveCommand(id, event.step) : undefined;
}

/** Returns advice on the waits that `event` starts: for a message, a timer, a rollback or a decision at a limit. */
function waitAdvice(id: string, event: LoggedTaskEvent): string[] {
  if (event.type === 'stepParked' && formatSpecialWait(event.failure) !== undefined)
    return [fixFor(event.failure.type, { task: id, step: event.step }) ?? ''];
  const waits = event.type === 'stepSuspended' ? event.calls.flatMap(({ wait }) => wait ?? []) : [];
  const commands = waits.flatMap(({ message }) => (message === undefined ? [] : [sendCommand(id, message)]));
  const isLong = waits.some(({ until = Infinity }) => until - event.time >= LONG_WAIT);
  return isLong ? [...commands, MAY_LEAVE] : commands;
}
