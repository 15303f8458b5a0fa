import type { Command } from 'commander';
import { assertNever } from '../../core/values/json';
import type { Decision } from '../../core/event-log/decision';
import type { Reason } from '../../core/event-log/why';
import { oneLine } from '../../core/text/one-line';
import type { ResumeOrigin } from '../../core/task/resume-input';
import type { Stored } from '../../core/values/stored';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import { whoOf } from '../../format/event';
import { eventSentence } from '../../format/event-sentences';
import { Replacements } from '../../format/replacements';
import { formatWorkReport } from '../../core/task/step-notes';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { openLog, writeProblems } from './log-source';
import { type Loaded, artifactsOf, loaded, formatLoaded, formatValue } from './log-format';
import type { Output } from '../../cli-kit/output';
import { displayAgent, displayStep } from '../../core/naming/display-names';

const LINE_MAXIMUM_LENGTH = 160;
/** Maximum indentation. Deeper events are indented as much as this. */
const INDENTED_MAXIMUM = 16;

export function whyCommand(program: Command, execute: Execute): void {
  withCommonOptions(
    program
      .command('why')
      .argument('<id>', 'id of the task or saga, or a file of `cadre export`')
      .argument('[step]', 'id of the step (default: explain the state of the task)'),
  ).action((id: string, step: string | undefined, flags: CommonFlags) =>
    execute(flags, (output) => showWhy(id, step, flags, output)),
  );
}

async function showWhy(
  id: string,
  step: string | undefined,
  flags: CommonFlags,
  output: Output,
): Promise<number> {
  const opened = await openLog(id, flags);
  try {
    const artifacts = artifactsOf(opened);
    const reasons = await opened.log.why(step);
    const replacements = findReplacements(reasons);
    for (const reason of reasons) {
      output.value(reason);
      if (output.json) continue;
      const stored = storedIn(reason.event);
      const value = stored === undefined ? undefined : await loaded(artifacts, stored);
      writeReason(reason, value, replacements, output);
    }
    writeProblems(opened.problems(), output);
    return EXIT.done;
  } finally {
    await opened.close();
  }
}

function findReplacements(reasons: readonly Reason[]): Replacements {
  const replacements = new Replacements();
  for (const { event } of reasons.toSorted((a, b) => a.event.number - b.event.number))
    replacements.add(event);
  return replacements;
}

/** Returns the part of an event that may be in the artifact store. */
function storedIn(event: LoggedTaskEvent): Stored | undefined {
  if (event.type === 'stepCompleted') return event.output;
  return 'decisions' in event ? event.decisions : undefined;
}

function writeReason(
  { event, because, depth }: Reason,
  value: Loaded | undefined,
  replacements: Replacements,
  output: Output,
): void {
  const indent = '  '.repeat(Math.min(depth, INDENTED_MAXIMUM));
  const from = because.length === 0 ? '' : ` ← ${because.map((number) => `#${number}`).join(', ')}`;
  const text = oneLine(formatReason(event, value, replacements), LINE_MAXIMUM_LENGTH);
  output.line(`${indent}#${event.number}${output.paint('dim', from)}  ${displayStep(whoOf(event))}  ${text}`);
  if (event.type === 'stepCompleted' && event.report !== undefined)
    output.line(`${indent}      ${output.paint('yellow', `! ${formatWorkReport(event.report)}`)}`);
  for (const line of decisionLines(event, value)) output.line(`${indent}      ${line}`);
}

function formatReason(event: LoggedTaskEvent, value: Loaded | undefined, replacements: Replacements): string {
  const { type } = event;
  if (type === 'taskStarted')
    return event.goal === '' ? 'started by workflow code' : `the goal: ${event.goal}`;
  if (type === 'taskResumed' && event.snapshot.takenBack)
    return `undoes ${event.origin.workflowId} on request; the earlier reasons are in its log`;
  if (type === 'taskResumed') return formatOrigin(event.origin);
  if (type === 'stepScheduled') {
    return `given to ${displayAgent(event.agent)}${event.term === 0 ? '' : ` (term ${event.term})`}`;
  }
  if (type === 'decisionsRecorded') return `${displayAgent(event.actor)} decided:`;
  if (type === 'stepCompleted' && value !== undefined) {
    const by = replacements.formatBy(event.step);
    return `output${by === '' ? '' : `${by}:`} ${formatLoaded(value, LINE_MAXIMUM_LENGTH)}`;
  }
  return eventSentence(event, replacements);
}

function decisionLines(event: LoggedTaskEvent, value: Loaded | undefined): string[] {
  if (value === undefined || event.type === 'stepCompleted') return [];
  if (value.kind === 'missing') return [formatLoaded(value, LINE_MAXIMUM_LENGTH)];
  return (value.value as readonly Decision[]).flatMap(({ type, rationale, evidence }) => [
    `${type}: ${oneLine(rationale, LINE_MAXIMUM_LENGTH)}`,
    ...(evidence === undefined ? [] : [`  evidence ${formatValue(evidence, LINE_MAXIMUM_LENGTH)}`]),
  ]);
}

function formatOrigin(origin: ResumeOrigin): string {
  switch (origin.kind) {
    case 'continuedAsNew':
      return `continues run ${origin.runId}, which is not in this log`;
    case 'terminated':
      return `resumes ${origin.workflowId}, which was terminated; the earlier reasons are in its log`;
    case 'raised':
      return `resumes ${origin.workflowId}, which had reached its budget; the earlier reasons are in its log`;
    case 'forked':
      return `a fork of ${origin.workflowId} at its event ${origin.number}; the earlier reasons are in its log`;
    default:
      return assertNever(origin);
  }
}
