import type { Command } from 'commander';
import type { PendingStep, TaskDescription } from '../../client/task/task-description';
import { oneLine } from '../../core/text/one-line';
import { type TimelineEntry, sagaTimeline } from '../../core/saga/saga-timeline';
import { formatStatus } from '../../core/task/details';
import { type TaskState, isOpen, planStep, stepState } from '../../core/event-log/state';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { webUiLink } from '../../cli-kit/links';
import { type Output, duration, limit, stamp } from '../../cli-kit/output';
import { type Subject, readSubjects, writeQuestions } from '../task/questions';
import { writeResume } from '../task/resume-format';
import { openSession } from '../../cli-kit/session';
import { omitUndefined } from '../../core/values/omit-undefined';
import { formatCallState, formatUndoWait } from '../../core/delegation/call-format';
import { writeMessages } from '../task/call-lines';
import { displayAgent, displayMessage, displayStep } from '../../core/naming/display-names';
import { findPendingUndo } from '../../client/task/pending-steps';
import { isOfEarlierAgent } from '../../core/saga/failed-undos';
import { listAwaitedUndos } from '../../core/saga/undo-waits';

const CELL_MAXIMUM_LENGTH = 60;
const HEADINGS = ['STATE', 'ATTEMPTS', 'TIME', 'KEY'];

export function sagaShowCommand(saga: Command, execute: Execute): void {
  withCommonOptions(
    saga
      .command('show')
      .description('show the steps of a saga and their compensations')
      .argument('<id>', 'id of the task or saga'),
  ).action((id: string, flags: CommonFlags) => execute(flags, (output) => show(id, flags, output)));
}

async function show(id: string, flags: CommonFlags, output: Output): Promise<number> {
  await using session = await openSession(flags);
  const task = session.client.task(id);
  const events: LoggedTaskEvent[] = [];
  for await (const event of task.events()) events.push(event);
  const description = await task.describe();
  const { state, pending, resumedAs } = description;
  const { up, down } = sagaTimeline(events);
  const timeline = [...up, ...down].map((entry) => withPending(entry, pending));
  const link = webUiLink(session.at, id);
  const { phase, options, deadline, locked = false, steps, stack = [], compensations = [] } = state;
  const subjects = await readSubjects(description, session.client.artifacts);
  output.value({
    task: id,
    name: state.goal,
    phase,
    ...options,
    ...omitUndefined({ deadline }),
    ...(options?.lock === undefined ? {} : { lockHeld: locked && isOpen(phase) }),
    steps,
    ladder: timeline,
    stack,
    compensations,
    ...omitUndefined({ resumedAs, webUi: link }),
    ...(subjects.length === 0 ? {} : { asks: subjects }),
  });
  if (!output.json) writeTimeline(description, timeline, subjects, output);
  return EXIT.done;
}

function writeTimeline(
  description: TaskDescription,
  timeline: readonly TimelineEntry[],
  subjects: readonly Subject[],
  output: Output,
): void {
  const { id, state } = description;
  output.line(`${output.paint('bold', id)}  ${formatStatus(state)}`);
  for (const [what, text] of factsOf(state)) output.line(`  ${what.padEnd(10)}  ${text}`);
  const rows = (wanted: TimelineEntry['direction']): string[][] =>
    timeline.filter(({ direction }) => direction === wanted).map((entry) => rowOf(entry, state));
  const [begun, undone] = [rows('up'), rows('down')];
  if (begun.length === 0) output.line('  no step has started');
  else output.table([['DONE', 'AGENT', 'KIND', ...HEADINGS], ...begun]);
  if (undone.length > 0) output.table([['UNDONE', 'AGENT', ...HEADINGS], ...undone]);
  const waiting = (state.plan?.steps ?? []).filter((step) => stepState(state, step.id).kind === 'waiting');
  const notBegun = waiting
    .map((step) => step.id)
    .filter((step) => !timeline.some((entry) => entry.step === step));
  if (notBegun.length > 0) {
    output.line();
    output.line(`  not started: ${notBegun.join(', ')}`);
  }
  for (const step of waiting) {
    const wait = formatUndoWait(state, listAwaitedUndos(state, [step]));
    if (wait !== undefined) output.line(`  ${displayStep(step.id)} ${wait}`);
  }
  writeQuestions(description, subjects, output);
  writeMessages(id, state, output);
  writeResume(description, output);
}

/** Returns the name of the saga and its options as pairs of label and text. */
function factsOf({ goal, tenant, options = {}, locked, deadline, phase }: TaskState): [string, string][] {
  const { lock, timeLimit } = options;
  const held = locked && isOpen(phase) ? ', held' : '';
  const until = deadline === undefined ? '' : `, until ${stamp(deadline)} UTC`;
  return [
    ...(goal === '' ? [] : [['name', goal] satisfies [string, string]]),
    ...(tenant === undefined ? [] : [['tenant', tenant] satisfies [string, string]]),
    ...(lock === undefined ? [] : [['lock', `${lock}${held}`] satisfies [string, string]]),
    ...(timeLimit === undefined
      ? []
      : [['time limit', `${limit(timeLimit)}${until}`] satisfies [string, string]]),
  ];
}

/**
 * Adds the attempts of running steps from the server. The history only has them when the activity has ended.
 */
function withPending(entry: TimelineEntry, pending: readonly PendingStep[]): TimelineEntry {
  const found =
    entry.direction === 'up'
      ? pending.find(({ step }) => step === entry.step)
      : findPendingUndo(pending, entry);
  if (entry.state !== 'running' || found === undefined) return entry;
  return { ...entry, attempts: Math.max(entry.attempts, found.attempt) };
}

function rowOf(entry: TimelineEntry, state: TaskState): string[] {
  const { direction, step, agent, kind, attempts, startedAt, endedAt, key, calledBy } = entry;
  const planned = direction === 'up' && !isOfEarlierAgent(state, entry) ? planStep(state, step) : undefined;
  const time = startedAt === undefined ? '' : duration((endedAt ?? Date.now()) - startedAt);
  return [
    `${direction === 'up' ? '↑' : '↓'} ${calledBy === undefined ? '' : `${displayStep(calledBy)} → `}${displayStep(step)}`,
    displayAgent(agent, planStep(state, step)),
    ...(direction === 'up' ? [kind === 'pivot' ? 'PIVOT' : (kind ?? '-')] : []),
    (planned && formatCallState(state, planned)) ??
      `${formatState(entry)}${entry.timing === undefined ? '' : ` (${entry.timing})`}`,
    attempts === 0 ? '-' : String(attempts),
    time === '' ? '-' : time,
    key ?? '-',
  ];
}

function formatState({ state, outcome, failure, note }: TimelineEntry): string {
  if (state === 'skipped') return `skipped: ${oneLine(note ?? '', CELL_MAXIMUM_LENGTH)}`;
  if (state === 'awaitingApproval') return 'waits for approval';
  if (state === 'asking') return 'asks a person';
  if (failure !== undefined && (state === 'failed' || state === 'parked')) {
    return `${state}: ${oneLine(displayMessage(failure.message), CELL_MAXIMUM_LENGTH)}`;
  }
  return `${state}${outcome === 'unknown' ? ', outcome unknown' : ''}`;
}
