/** Describes the events of a task in full sentences, for the workbench and `cadre log`. `EventFormatter` has a shorter form. */
import { REFUSAL_WORDS, formatWaits, waitsFor, whyWaiting } from '../core/breaker/refusal';
import { countOf } from '../core/text/count-of';
import { someOf, formatWait } from '../core/delegation/call-format';
import { STOP_MESSAGES } from '../core/delegation/stopped-calls';
import { assertNever } from '../core/values/json';
import type { Suspension } from '../core/task/activity-payloads';
import type { Resolution, StackEntry } from '../core/saga/compensation-stack';
import type { LoggedTaskEvent } from '../core/event-log/projection';
import { IGNORED, RETURNED, UNDECIDED, callsOf, choiceText, isStandIn, notesOf, formatPlan } from './event';
import { formatWorkReport } from '../core/task/step-notes';
import type { Replacements } from './replacements';
import { duration } from './units';
import { displayAgent, displayMessage, displayStep } from '../core/naming/display-names';
import { NOTE_IGNORED, formatNote, formatNoteChanges } from './notes';

const RESOLVED = {
  retry: 'to try the step again',
  skip: 'to skip the step',
  fail: 'to let the step fail',
  accept: 'to accept the recorded calls',
  release: 'to release the waiting writes',
} as const satisfies Record<Resolution, string>;

const UNDO_RESOLVED = {
  retry: 'to try the undo again',
  skip: 'to skip the undo',
  fail: 'to give up the undo',
  accept: 'to accept the recorded calls',
  release: 'to release the writes that wait for the undo',
} as const satisfies Record<Resolution, string>;

/** Returns the text of an event, with the usage of models that it reports. `replacements` has seen the earlier events. */
export function eventSentence(event: LoggedTaskEvent, replacements: Replacements): string {
  const text = `${displayMessage(statementOf(event, replacements))}${notesOf(event)}`;
  const sentence = /[.?!…]$/.test(text) ? text : `${text}.`;
  return [sentence, ...formatNoteChanges(event).map((change) => `${change}.`)].join(' ');
}

function statementOf(event: LoggedTaskEvent, replacements: Replacements): string {
  switch (event.type) {
    case 'taskStarted':
      return 'The task started';
    case 'taskResumed':
      return event.snapshot.takenBack
        ? `The undo of ${event.origin.workflowId} began`
        : 'The task continued from an earlier state';
    case 'planRequested':
      return 'The task began to determine its steps';
    case 'planned':
      return event.plan.steps[0]?.run === undefined
        ? `The plan has ${formatPlan(event)}`
        : "The task's function decides the steps";
    case 'planFailed':
      return `Planning failed: ${event.failure.message}`;
    case 'pinned':
      return 'The policies of the agents were recorded';
    case 'stepAdded':
      return 'The workflow added the step';
    case 'stepScheduled':
      return `The step was scheduled for ${displayAgent(event.agent)}`;
    case 'stepStarted':
      return `Attempt ${event.attempt} started on ${processOf(event.worker)}`;
    case 'stepRetried':
      return `${countOf(event.attempts, 'earlier attempt')} failed${detail(event.failure?.message)}`;
    case 'decisionsRecorded':
      return 'value' in event.decisions
        ? `The agent recorded ${countOf(event.decisions.value.length, 'decision')}${detail(event.decisions.value.map(({ rationale }) => rationale).join('; '))}`
        : 'The agent recorded its decisions in the artifact store';
    case 'stepCompleted':
      return completionStatement(event, replacements);
    case 'stepFailed':
      return `The step failed: ${event.failure.message}`;
    case 'stepParked':
      return `The step needs a person's decision: ${event.failure.message}`;
    case 'stepResolved':
      return `${event.by || 'A person'} chose ${RESOLVED[event.how]}${detail(event.note)}`;
    case 'stepStopped':
      return STOP_MESSAGES[event.by];
    case 'stepCancelled':
      return 'The step was cancelled';
    case 'stepRefused':
    case 'ballotRefused':
      return `The agent ${displayAgent(event.agent)} ${formatWaits(event)} ${duration(event.retryAfter)} for ${waitsFor(event)}: ${whyWaiting(event)}`;
    case 'stepFellBack':
      return `The step went to ${event.agent}, because the breaker ${event.breaker} refused ${event.from}: ${REFUSAL_WORDS[event.why]}`;
    case 'stepHandedBack':
      if (event.progressed)
        return 'The step has made progress, so its attempts and its time limit start again';
      return 'The worker stopped or did not respond, so another worker continues the step';
    case 'stepSuspended':
      return suspensionStatement(event);
    case 'stepRechecked':
      return 'The step runs again to check whether its code was rolled back';
    case 'notePosted':
      return `The agent posted a note: ${formatNote(event.note)}`;
    case 'noteIgnored':
      return `A note was ignored: ${NOTE_IGNORED[event.why]}`;
    case 'messageArrived':
      return `The message "${event.name}" arrived with the id ${event.id}`;
    case 'messageIgnored':
      return `${event.name === '' ? 'A message' : `The message "${event.name}"`} was ignored, because ${IGNORED[event.why]}`;
    case 'messageRead':
      return `The step read the message "${event.name}" with the id ${event.id}`;
    case 'messageRejected':
      return `The step rejected a message and still waits: ${event.problem}`;
    case 'queueRequested':
      return 'The task joins the queue of a task that it calls';
    case 'queued':
      return `The task waits in its queue for the task ${event.behind}`;
    case 'dequeued':
      return 'The task got its turn in its queue';
    case 'rowsCounted':
      return `The batch ${event.batch} has ${countOf(event.completed, 'completed row')} and ${countOf(event.failed, 'failed row')}`;
    case 'lockRequested':
      return `The task asked for the lock ${event.key}`;
    case 'lockAcquired':
      return `The task got the lock ${event.key}`;
    case 'lockRefused':
      return `The task did not get the lock ${event.key}: ${event.failure.message}`;
    case 'approvalRequested':
      return 'The step asked for approval of its input';
    case 'approvalAnswered':
      return `The approval was ${event.answer === 'yes' ? 'given' : 'refused'}${by(event.by)}${detail(event.note)}`;
    case 'approvalTimedOut':
      return 'The approval was not given in time';
    case 'approvalWithdrawn':
      return 'The step no longer needs the approval';
    case 'questionAsked':
      return `The agent asked: ${event.question}`;
    case 'questionAnswered':
      return `The question was answered${by(event.by)}: ${event.answer}${event.note === '' ? '' : ` (${event.note})`}`;
    case 'questionExpired':
      return 'The question was not answered in time';
    case 'questionWithdrawn':
      return 'The step no longer needs the answer';
    case 'leaderWorkReturned':
      if (event.isMisrouted) return `The request to ${event.work} waits for the next leader`;
      return `The request to ${event.work} is repeated${event.retryAfter === undefined ? '' : ` in ${duration(event.retryAfter)}`}, because ${RETURNED[event.why]}`;
    case 'assignRequested':
      return 'The task asked the leader for another agent';
    case 'assigned':
      return `The leader gave the step to ${event.agent}${isStandIn(event.agent) ? ', which uses no model' : ''}${detail(event.reason)}`;
    case 'notAssigned':
      return `The step was not reassigned${detail(event.reason)}`;
    case 'assignFailed':
      return `The choice of another agent failed: ${event.failure.message}`;
    case 'ballotRequested':
      return `The agent ${event.agent} was asked to vote`;
    case 'ballotCast':
      return `The agent ${event.agent} voted ${event.late ? 'too late ' : ''}for ${choiceText(event.choice)}${detail(event.reason)}`;
    case 'ballotSpoiled':
      return `The agent ${event.agent} cast no valid vote: ${event.failure.message}`;
    case 'ballotWithdrawn':
      return `The vote ended before ${event.agent} answered`;
    case 'voteTimedOut':
      return 'The time to vote ran out';
    case 'arbitrationRequested':
      return `The vote ended with ${UNDECIDED[event.why]}, so the leader decides`;
    case 'arbitrationFailed':
      return `The leader could not decide the vote: ${event.failure.message}`;
    case 'voteDecided':
      return event.outcome.by === 'quorum'
        ? `A quorum chose ${choiceText(event.outcome.choice)}`
        : `The leader chose ${choiceText(event.outcome.choice)}${detail(event.outcome.reason)}`;
    case 'aggregateRequested':
      return 'The task began to collect its result';
    case 'aggregated':
      return `The result was collected${event.by === 'leader' ? '' : by(event.by)}`;
    case 'aggregateFailed':
      return `Collecting the result failed: ${event.failure.message}`;
    case 'compensationScheduled':
      return `${undoSubject(event, replacements)} was scheduled${event.early ? ' early' : ''}${event.outcome === 'completed' ? '' : ', because the step may have had its effect'}`;
    case 'compensationLate':
      return `${undoSubject(event, replacements)} is late, so the task continues ${event.asks ? 'without new writes' : 'next to it'}`;
    case 'compensationStarted':
      return `Attempt ${event.attempt} of the undo started on ${processOf(event.worker)}`;
    case 'compensated':
      return `${capitalize(replacements.formatWork(event) ?? 'the step')} was undone`;
    case 'compensationFailed':
      if (event.timed) return `${undoSubject(event, replacements)} failed again: ${event.failure.message}`;
      return `${undoSubject(event, replacements)} failed and needs a person's decision: ${event.failure.message}`;
    case 'compensationResolved':
      return `${event.by || 'A person'} chose ${UNDO_RESOLVED[event.how]}${detail(event.note)}`;
    case 'remembered':
      return 'The agents saved their decisions and knowledge';
    case 'rememberFailed':
      return event.undoing
        ? `The saved knowledge could not be taken back, and a person has to decide: ${event.failure.message}`
        : `The agents could not save all their decisions and knowledge${event.waits ? ', and a person has to decide' : ''}: ${event.failure.message}`;
    case 'saveResolved':
      return `${event.by || 'A person'} chose to ${event.how === 'retry' ? 'try again' : 'continue without that knowledge'}${detail(event.note)}`;
    case 'savesUndone':
      return 'The saved knowledge was taken back';
    case 'cancelRequested':
      return 'The task was asked to cancel';
    case 'timeLimitReached':
      return 'The task reached its time limit';
    case 'continuedAsNew':
      return 'The task continued in a new run, to keep its history short';
    case 'taskCompleted':
      return event.undone ? 'The task is undone' : 'The task completed';
    case 'taskFailed':
      return `The task failed with ${event.failure.type}: ${event.failure.message}`;
    case 'taskCancelled':
      return 'The task was cancelled';
    case 'taskTerminated':
      return event.how === 'timedOut' ? 'The task timed out' : 'The task was terminated';
    default:
      return assertNever(event);
  }
}

function completionStatement(
  { step, report }: LoggedTaskEvent & { readonly type: 'stepCompleted' },
  replacements: Replacements,
): string {
  const agent = replacements.formatBy(step);
  const statement = agent === '' ? 'The step completed' : `The step was completed${agent}`;
  return report === undefined ? statement : `${statement}, but its agent ${formatWorkReport(report)}`;
}

function undoSubject(entry: StackEntry, replacements: Replacements): string {
  const work = replacements.formatWork(entry);
  return work === undefined ? 'The undo' : `The undo of ${work}`;
}

function capitalize(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}

function suspensionStatement({ calls, delivered, unfinished, losers, undoesEarly }: Suspension): string {
  const called = callsOf(calls);
  const parts = [
    delivered.length > 0 ? `got the result of ${someOf(delivered.map(({ step }) => displayStep(step)))}` : '',
    called.length > 0 ? `called ${someOf(called)}` : '',
    someOf(calls.flatMap(({ wait }) => (wait === undefined ? [] : [formatWait(wait)]))),
    unfinished === undefined ? '' : `stopped waiting for ${someOf(unfinished.map(displayStep))}`,
    losers && undoesEarly ? `left the result of ${someOf(losers.map(displayStep))} unused` : '',
  ];
  return `The step ${parts.filter((part) => part !== '').join(' and ') || 'waits for its calls'}`;
}

/** Returns the identity of a worker without its versions. */
function processOf(worker: string): string {
  return worker.replace(/\/.*/, '');
}

function detail(text = ''): string {
  return text === '' ? '' : `: ${text}`;
}

function by(name = ''): string {
  return name === '' ? '' : ` by ${name}`;
}
