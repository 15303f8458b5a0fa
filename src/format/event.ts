/** Describes the events of a task in one line each, for the command line. */
import { REFUSAL_WORDS, formatWaits, waitsFor, whyWaiting } from '../core/breaker/refusal';
import { countOf } from '../core/text/count-of';
import { CALL_REPEATED, type Decision, FELL_BACK, TIME_EXPECTED } from '../core/event-log/decision';
import type { FailureInfo } from '../core/errors/failures';
import { assertNever } from '../core/values/json';
import { EMBEDDED_PREFIX } from '../core/naming/names';
import { oneLine } from '../core/text/one-line';
import type { Stored } from '../core/values/stored';
import { ANSWERS } from '../core/task/approval';
import { ONWARD, formatChoice, formatSpecialWait, shortHash } from '../core/task/details';
import type { Suspension } from '../core/task/activity-payloads';
import type { StackEntry } from '../core/saga/compensation-stack';
import { stepActor } from '../core/task/plan';
import type { ReturnReason } from '../core/event-log/event';
import type { LoggedTaskEvent } from '../core/event-log/projection';
import { usageIn } from '../core/task/usage';
import type { Undecided } from '../core/task/vote';
import { formatWorkReport } from '../core/task/step-notes';
import { Replacements } from './replacements';
import { duration } from './units';
import { formatUsage } from './usage';
import { someOf, formatOpenOriginal, formatRepeat, formatWait } from '../core/delegation/call-format';
import { MESSAGES_MAXIMUM } from '../core/delegation/waits';
import { displayAgent, displayMessage, displayStep } from '../core/naming/display-names';
import { explainTimeout } from './explain-timeout';
import { NOTE_IGNORED, formatNote, formatNoteChanges } from './notes';

const LINE_MAXIMUM_LENGTH = 160;
export const RETURNED = {
  handedBack: 'the leader resigned',
  heartbeatLost: 'the leader was lost',
  staleTerm: 'the result came from a replaced leader',
  refused: "the breaker of the leader's agent is not closed",
} as const satisfies Record<ReturnReason, string>;

export const UNDECIDED = {
  tie: 'a tie',
  noQuorum: 'no quorum',
  noBallots: 'no valid vote',
  timeLimit: 'no quorum in time',
} as const satisfies Record<Undecided, string>;

export const IGNORED = {
  repeated: 'its id was sent before',
  tooMany: `the task already has ${MESSAGES_MAXIMUM} messages`,
  invalid: 'its format is invalid',
} as const;

/** Emphasises a text, for example with a colour. */
export type Paint = (style: 'yellow' | 'red', text: string) => string;

export class EventFormatter {
  private readonly decisions = new Map<string, Stored<readonly Decision[]>>();
  /** Steps whose outcome was reported with the vote. */
  private readonly votes = new Set<string>();
  /** The steps of the original task that the calls of a fork may repeat, by call. */
  private readonly repeats = new Map<string, string>();
  private isOriginalOpen = false;
  private readonly replacements = new Replacements();

  /** `every`: describe each event, not only progress. */
  constructor(
    private readonly every: boolean,
    private readonly paint: Paint = (_style, text) => text,
  ) {}

  /**
   * Returns the text for an event, which may depend on earlier events. Returns undefined if the event needs
   * no line.
   */
  of(event: LoggedTaskEvent): string | undefined {
    this.replacements.add(event);
    if (event.type === 'voteDecided') this.votes.add(event.step);
    if (event.type === 'decisionsRecorded') this.decisions.set(event.step, event.decisions);
    if (event.type === 'taskResumed') this.isOriginalOpen = event.snapshot.isOriginalOpen === true;
    if (event.type === 'taskResumed')
      for (const { step, key } of event.snapshot.standingEffects ?? [])
        if (key === undefined) this.repeats.set(step, step);
    if (event.type === 'stepSuspended')
      for (const { id, call } of event.calls) if (call?.mayRepeat) this.repeats.set(id, call.mayRepeat);
    const text = this.every ? this.full(event) : this.brief(event);
    const own = text === undefined ? [] : [`${displayMessage(text)}${notesOf(event)}`];
    const parts = [...own, ...formatNoteChanges(event)];
    return parts.length === 0 ? undefined : parts.join('; ');
  }

  private brief(event: LoggedTaskEvent): string | undefined {
    switch (event.type) {
      case 'planned':
        if (event.plan.steps[0]?.run === undefined) return formatPlan(event);
        return this.every ? 'its function decides the steps' : undefined;
      case 'stepCompleted':
        return this.votes.has(event.step) ? undefined : this.formatCompletion(event);
      case 'stepRetried': {
        const times = event.attempts === 1 ? 'once' : `${event.attempts} times`;
        const reason = explainTimeout(event.failure?.message ?? 'no reason given');
        return this.paint('yellow', `tried ${times} before: ${reason}`);
      }
      case 'stepFailed':
      case 'planFailed':
      case 'assignFailed':
      case 'arbitrationFailed':
      case 'aggregateFailed':
        return this.paint('red', `failed: ${this.failureWords(event.failure)}`);
      case 'leaderWorkReturned':
        if (event.isMisrouted) return this.every ? `waits for the next leader (${event.work})` : undefined;
        return event.retryAfter === undefined
          ? `${RETURNED[event.why]}; passed to the next leader (${event.work})`
          : `${RETURNED[event.why]}; tried again in ${duration(event.retryAfter)} (${event.work})`;
      case 'assigned':
        return `goes to ${event.agent}${isStandIn(event.agent) ? ', which uses no model' : ''}: ${event.reason} (term ${event.term})`;
      case 'notAssigned':
        // In the short form, the line of the failure is enough.
        return this.every ? `not reassigned: ${event.reason}` : undefined;
      case 'ballotCast':
        return `${event.late ? 'too late: ' : ''}${event.agent} votes ${choiceText(event.choice)}${event.reason === undefined ? '' : `: ${oneLine(event.reason, LINE_MAXIMUM_LENGTH)}`}`;
      case 'ballotSpoiled':
        return this.paint('yellow', `no vote from ${event.agent}: ${event.failure.message}`);
      case 'voteTimedOut':
        return 'the time to vote is over';
      case 'arbitrationRequested':
        return `${UNDECIDED[event.why]}: the leader decides`;
      case 'voteDecided':
        return `${choiceText(event.outcome.choice)}, ${event.outcome.by === 'quorum' ? 'by quorum' : `by the leader: ${event.outcome.reason ?? ''}`} (term ${event.outcome.term})`;
      case 'stepStopped':
        return this.paint('yellow', `stopped by ${event.by === 'person' ? 'a person' : 'its signal'}`);
      case 'stepCancelled':
      case 'taskCancelled':
        return 'cancelled';
      case 'stepRefused':
      case 'ballotRefused': {
        const who = event.type === 'ballotRefused' ? `${event.agent} ` : '';
        const { retryAfter } = event;
        const text = `${who}${formatWaits(event)} ${duration(retryAfter)} for ${waitsFor(event)}: ${whyWaiting(event)}`;
        return this.paint('yellow', text);
      }
      case 'stepFellBack':
        return `goes to ${event.agent}, the fallback of ${event.from}; the breaker ${event.breaker} refused the call: ${REFUSAL_WORDS[event.why]}`;
      case 'stepHandedBack':
        if (event.progressed) return 'has made progress; its attempts and its time limit start again';
        return 'its worker stopped or did not respond; continues on another';
      case 'compensationScheduled':
        return `${this.formatSubject(event)}is being undone${event.early ? ' early' : ''}${event.outcome === 'completed' ? '' : '; its outcome is unknown'}`;
      case 'compensationLate':
        return this.paint(
          'yellow',
          `${this.formatSubject(event)}is not undone yet; the undo is late, and the task continues${event.asks ? ' without new writes; needs attention (release)' : ''}`,
        );
      case 'compensated': {
        const subject = this.formatSubject(event);
        return subject === '' ? 'undone' : `${subject}is undone`;
      }
      case 'compensationFailed':
        if (event.timed)
          return `${this.formatSubject(event)}still cannot be undone: ${event.failure.message}`;
        return this.paint(
          'red',
          `${this.formatSubject(event)}cannot be undone: ${event.failure.message}; needs attention${formatChoice(ONWARD)}`,
        );
      case 'stepResolved':
      case 'compensationResolved':
      case 'saveResolved':
        return `${event.how}${event.by ? ` by ${event.by}` : ''}${noteText(event.note)}`;
      case 'approvalRequested':
        return this.paint(
          'yellow',
          `asks for approval of its input ${shortHash(event.hash)}${formatRepeat(this.repeats.get(event.step))}${formatOpenOriginal(this.isOriginalOpen)}${formatChoice(ANSWERS)}`,
        );
      case 'approvalAnswered':
        return `${event.answer === 'yes' ? 'approved' : 'refused'}${byText(event.by)}${noteText(event.note)}`;
      case 'questionAsked':
        return this.paint(
          'yellow',
          `asks: ${oneLine(event.question, LINE_MAXIMUM_LENGTH)}${formatChoice(event.options)}`,
        );
      case 'questionAnswered': {
        const answer = oneLine(event.answer, LINE_MAXIMUM_LENGTH);
        return `answered${byText(event.by)}: ${answer}${event.note === '' ? '' : ` (${oneLine(event.note, LINE_MAXIMUM_LENGTH)})`}`;
      }
      case 'approvalTimedOut':
      case 'questionExpired':
        return this.paint('yellow', 'no answer in time');
      case 'approvalWithdrawn':
      case 'questionWithdrawn':
        return 'withdrawn';
      case 'stepParked': {
        const { actor, failure } = event;
        if (formatSpecialWait(failure)) return this.paint('red', `${failure.message}; needs attention`);
        // Apart from timers, only functions fail as `task`. Their choices depend on the state of the task.
        const choices = actor === 'task' && !failure.type.endsWith('TimedOut') ? '' : formatChoice(ONWARD);
        return this.paint('red', `failed: ${failure.message}; needs attention${choices}`);
      }
      case 'stepSuspended':
        return formatSuspension(event, this.every);
      case 'notePosted':
        return `posted a note: ${formatNote(event.note)}`;
      case 'noteIgnored':
        return this.every ? `ignored a note: ${NOTE_IGNORED[event.why]}` : undefined;
      case 'messageArrived':
        return `the message "${event.name}" arrived${this.every ? ` (id ${event.id})` : ''}`;
      case 'messageIgnored':
        return this.paint(
          'yellow',
          `ignored ${event.name === '' ? 'a message' : `the message "${event.name}"`}: ${IGNORED[event.why]}`,
        );
      case 'messageRead':
        return this.every ? `read the message "${event.name}" (id ${event.id})` : undefined;
      case 'messageRejected':
        return this.paint('yellow', `still waits: ${oneLine(event.problem, LINE_MAXIMUM_LENGTH)}`);
      case 'queueRequested':
        return 'joins the queue of a called task';
      case 'queued':
        return this.paint('yellow', `waits in its queue for ${event.behind}`);
      case 'dequeued':
        return 'has its turn in its queue';
      case 'rowsCounted':
        return `${countOf(event.completed, 'row')} completed and ${event.failed} failed in the batch ${event.batch}`;
      case 'lockAcquired':
        return `holds the lock ${event.key}`;
      case 'lockRefused':
        return this.paint('red', event.failure.message);
      case 'rememberFailed':
        return this.paint(
          'yellow',
          `cannot ${event.undoing ? 'take back' : 'save'} its knowledge: ${event.failure.message}`,
        );
      case 'savesUndone':
        return 'has taken back its saved knowledge';
      case 'timeLimitReached':
        return this.paint('yellow', 'the time limit is over');
      case 'cancelRequested':
        return 'cancel requested';
      case 'continuedAsNew':
        return 'continues in a new run, to keep the history short';
      case 'taskTerminated':
        return this.paint('red', event.how === 'timedOut' ? 'timed out' : 'terminated');
      case 'taskStarted':
      case 'taskResumed':
      case 'pinned':
      case 'stepRechecked':
      case 'stepAdded':
      case 'lockRequested':
      case 'compensationStarted':
      case 'planRequested':
      case 'assignRequested':
      case 'ballotRequested':
      case 'ballotWithdrawn':
      case 'aggregateRequested':
      case 'aggregated':
      case 'stepScheduled':
      case 'stepStarted':
      case 'decisionsRecorded':
      case 'remembered':
      case 'taskCompleted':
      case 'taskFailed':
        return undefined;
      default:
        return assertNever(event);
    }
  }

  /**
   * The line at the end of the task has the amounts of a budget that was reached, so this one does not repeat
   * them.
   */
  private failureWords({ message, short }: FailureInfo): string {
    return short === undefined || this.every ? message : 'it would exceed its budget';
  }

  private full(event: LoggedTaskEvent): string {
    const { type } = event;
    if (type === 'stepStarted' || type === 'compensationStarted')
      return `${type} attempt ${event.attempt} on ${event.worker}`;
    if (type === 'decisionsRecorded') return `${type} ${describeDecisions(event.decisions)}`;
    if (type === 'taskFailed') return `${type} ${event.failure.type}: ${event.failure.message}`;
    if (type === 'ballotRequested' || type === 'ballotWithdrawn') return `${type} of ${event.agent}`;
    if (type === 'aggregated') return `${type} by ${event.by} (term ${event.term})`;
    const brief = this.brief(event);
    return brief === undefined ? type : `${type} ${brief}`;
  }

  private formatCompletion({ step, report }: LoggedTaskEvent & { readonly type: 'stepCompleted' }): string {
    const by = this.replacements.formatBy(step);
    if (report !== undefined) return this.paint('yellow', `done${by}, but ${formatWorkReport(report)}`);
    const rationale = this.rationale(step);
    if (rationale === undefined) return `done${by}`;
    return by === '' ? rationale : `done${by}: ${rationale}`;
  }

  /** Returns the start of a line about an undo. It is empty if the line's step says all. */
  private formatSubject(entry: StackEntry): string {
    const work = this.replacements.formatWork(entry);
    return work === undefined ? '' : `${work} `;
  }

  private rationale(step: string): string | undefined {
    const decisions = this.decisions.get(step);
    return decisions !== undefined && 'value' in decisions ? decisions.value.at(-1)?.rationale : undefined;
  }
}

/** Returns text such as `3 steps: 2 research, 1 writer (term 7)`. */
export function formatPlan({
  plan,
  term,
  decisions,
}: LoggedTaskEvent & { readonly type: 'planned' }): string {
  const agents = new Map<string, number>();
  for (const agent of plan.steps.flatMap(({ agent: name = 'vote' }) => name))
    agents.set(agent, (agents.get(agent) ?? 0) + 1);
  const parts = [...agents].map(([agent, count]) => `${count} ${agent}`);
  return `${countOf(plan.steps.length, 'step')}: ${parts.join(', ')}${term === 0 ? '' : ` (term ${term})`}${toldOf(decisions)}`;
}

/** Returns the usage and the repeated calls of an event, as text to append. */
export function notesOf(event: LoggedTaskEvent): string {
  const usage = usageIn(event);
  return `${usage === undefined ? '' : ` (${formatUsage(usage)})`}${formatRepeated(event)}`;
}

/** Names the calls that are not waits. */
export function callsOf(calls: Suspension['calls']): string[] {
  return calls
    .filter(({ wait }) => wait === undefined)
    .map((step) => {
      const actor = step.map?.task ?? stepActor(step);
      return `${displayStep(step.id)}${step.id.includes(actor) ? '' : ` (${displayAgent(actor)})`}`;
    });
}

/** Describes the new calls and waits of a caller. `withResults`: also name the results that it has received. */
function formatSuspension({ calls, delivered }: Suspension, withResults: boolean): string | undefined {
  const called = callsOf(calls);
  const parts = [
    withResults && delivered.length > 0
      ? `got the result of ${someOf(delivered.map(({ step }) => displayStep(step)))}`
      : '',
    called.length > 0 ? `calls ${someOf(called)}` : '',
    someOf(calls.flatMap(({ wait }) => (wait === undefined ? [] : [formatWait(wait)]))),
  ];
  return parts.filter((part) => part !== '').join('; ') || undefined;
}

/** Returns true if the event adds `step` as a call. */
export function addsCall(event: LoggedTaskEvent, step: string): boolean {
  return event.type === 'stepSuspended' && event.calls.some(({ id }) => id === step);
}

export function choiceText(choice: unknown): string {
  return oneLine(typeof choice === 'string' ? choice : JSON.stringify(choice), LINE_MAXIMUM_LENGTH);
}

function describeDecisions(decisions: Stored<readonly Decision[]>): string {
  if (!('value' in decisions)) return `${decisions.bytes} bytes in the artifact store`;
  return decisions.value.map(({ type, rationale }) => `${type}: ${rationale}`).join('; ');
}

function noteText(note: string): string {
  return note === '' ? '' : `: ${oneLine(note, LINE_MAXIMUM_LENGTH)}`;
}

function byText(by = ''): string {
  return by === '' ? '' : ` by ${oneLine(by, LINE_MAXIMUM_LENGTH)}`;
}

/** Returns the decisions, or an empty list if they are in the artifact store. */
function madeOf(decisions: Stored<readonly Decision[]> | undefined): readonly Decision[] {
  return decisions !== undefined && 'value' in decisions ? decisions.value : [];
}

/**
 * Returns notes on calls that were paid again, or may have been. For the output of a step, the decisions have
 * these notes.
 */
function formatRepeated(event: LoggedTaskEvent): string {
  const made = 'decisions' in event && event.type !== 'decisionsRecorded' ? madeOf(event.decisions) : [];
  const failed = 'failure' in event && event.type !== 'taskFailed' ? event.failure?.repeated : undefined;
  return [...made, ...(failed ?? [])]
    .filter(({ type }) => type === CALL_REPEATED)
    .map(({ rationale }) => `; ${rationale}`)
    .join('');
}

/** Returns notes on a plan: its expected duration, and whether another agent made it. */
function toldOf(decisions: Stored<readonly Decision[]> | undefined): string {
  return madeOf(decisions)
    .filter(({ type }) => type === TIME_EXPECTED || type === FELL_BACK)
    .map(({ rationale }) => `; ${oneLine(rationale, LINE_MAXIMUM_LENGTH)}`)
    .join('');
}

/** Returns the subject of an event: a step, the planner or `task`. */
export function whoOf(event: LoggedTaskEvent): string {
  if (event.type === 'notePosted') return event.note.step;
  if ('step' in event) return typeof event.step === 'string' ? event.step : event.step.id;
  return event.type === 'planned' ? event.by : event.type === 'planFailed' ? event.actor : 'task';
}

/** Returns true for an embedded agent that replaces one with a model. */
export function isStandIn(agent: string): boolean {
  return agent.startsWith(EMBEDDED_PREFIX);
}
