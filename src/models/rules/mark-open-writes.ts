/** Decides which calls of an answer are open writes. The transcript keeps that decision, so a deployment does not change it. */
import type { ToolResultPart } from 'ai';
import { type CallOutcome, countAs, isRepeat } from '../../core/delegation/call-outcome';
import { splitReportLine } from '../../core/delegation/report-line';
import { oneLine } from '../../core/text/one-line';
import { assertNever } from '../../core/values/json';
import type { CallExcerpt } from '../../storage/transcript/ended-call';
import { withoutMarks } from '../../util/untrusted';
import type { InvalidCall } from '../loop/agent-part';
import type { LatestCall } from '../loop/call-log';
import { type CallRights, UNKNOWN_RIGHTS, isCheckedWrite } from '../tools/call-rights';
import type { ToolRun } from '../tools/tool-run';
import { hashValidFields } from './input-fields';

const EXCERPT_LENGTH = 300;

/** The rights of all tools and delegates of an agent, by name. */
export type DeclaredRights = ReadonlyMap<string, CallRights>;

export interface MarkingFacts {
  readonly declared: DeclaredRights;
  /** True if a handoff has passed an open write on. */
  readonly followsOpenWrite: boolean;
  readonly invalid: readonly InvalidCall[];
  readonly isHandoff: (name: string) => boolean;
}

/** Marks the open writes among the calls of the latest answer. From the first one on, it also keeps excerpts of completed calls. */
export function markOpenWrites(tools: ToolRun, facts: MarkingFacts): void {
  const { log, isTaskFull } = tools;
  const { declared, followsOpenWrite } = facts;
  const earlier = log.calls.filter(({ isOpen }) => isOpen);
  const needsExcerpts = followsOpenWrite || earlier.length > 0;
  const mayCorrect = (name: string): boolean =>
    followsOpenWrite || earlier.some((call) => call.name === name && call.outcome.kind === 'invalid');
  // Some servers give several calls one id, so these are matched by their order.
  const invalidCalls = Map.groupBy(facts.invalid, ({ toolName }) => toolName);
  for (const latest of log.latest) {
    const { call, toolName, isOfProvider } = latest;
    const { name, outcome, hasRun } = call;
    const invalid = outcome.kind === 'invalid' ? invalidCalls.get(toolName)?.shift() : undefined;
    // The program has left this tool out of `activeTools`, which is a refusal like that of a `max`.
    if (name === undefined && declared.has(toolName) && !hasRun) continue;
    const isUndeclared = name === undefined && !declared.has(toolName);
    const rights = isUndeclared ? describeUndeclared(declared) : latest.rights;
    const isWrite = isCheckedWrite(rights);
    // The agent's own workspace and memory show nothing about the outside world.
    const isRead =
      rights.writes === 'nothing' && !tools.isDroppedWithAgent(toolName) && !facts.isHandoff(toolName);
    const isTolerated = isOfProvider || rights.isTolerated;
    if (isWrite && !isTolerated && leavesWorkOpen(outcome, isTaskFull))
      log.amend(call, { isOpen: true, excerpt: describeOpenWrite(latest, invalid) });
    else if ((isWrite || isRead) && needsExcerpts && countAs(outcome) === 'done' && !isRepeat(outcome))
      log.amend(call, { excerpt: describeLaterCall(latest, isRead, mayCorrect(toolName)) });
  }
}

function describeOpenWrite(latest: LatestCall, invalid: InvalidCall | undefined): CallExcerpt {
  const excerpt = { ...makeExcerpt(latest), version: 2 } as const;
  // The AI SDK hides an invalid call that has the id of a valid one. No valid field of it is known then.
  if (invalid === undefined || latest.call.name === undefined) return excerpt;
  return { ...excerpt, fields: hashValidFields(invalid.input, invalid.error) };
}

function describeLaterCall(latest: LatestCall, isRead: boolean, mayCorrect: boolean): CallExcerpt {
  return {
    ...makeExcerpt(latest),
    ...(isRead && { read: isTrustedResult(latest) ? 'trusted' : 'untrusted' }),
    ...(mayCorrect && { fields: hashValidFields(latest.input) }),
  };
}

/** A trusted tool may pass on untrusted text, which then has marks. */
function isTrustedResult({ rights, output }: LatestCall): boolean {
  return rights.granted.trusted === true && !JSON.stringify(output).includes('<untrusted id=');
}

/** An undeclared tool may be any of the agent's writes, so its failure is tolerated only if all of theirs are. */
function describeUndeclared(declared: DeclaredRights): CallRights {
  const writes = [...declared.values()].filter(isCheckedWrite);
  return { ...UNKNOWN_RIGHTS, isTolerated: writes.every(({ isTolerated }) => isTolerated) };
}

/** A call that did not run leaves work open only if neither a person nor the program has decided on it. */
function leavesWorkOpen(outcome: CallOutcome, isTaskFull: boolean): boolean {
  switch (outcome.kind) {
    case 'completed':
    case 'idle':
    case 'reused':
    case 'denied':
      return false;
    case 'unfinished':
    case 'failed':
    case 'unanswered':
    case 'invalid':
    case 'expired':
      return true;
    case 'skipped':
      return outcome.after === 'failure';
    case 'refused':
      return isTaskFull;
    default:
      return assertNever(outcome);
  }
}

function makeExcerpt({ input, output }: LatestCall): CallExcerpt {
  const text = readOutput(output);
  // A delegate's report names its failed calls, so it must survive the cut.
  const [, report] = splitReportLine(text);
  return {
    input: oneLine(JSON.stringify(input ?? null), EXCERPT_LENGTH),
    result: `${oneLine(withoutMarks(text), EXCERPT_LENGTH)} ${oneLine(report, EXCERPT_LENGTH)}`.trim(),
  };
}

function readOutput(output: ToolResultPart['output']): string {
  if (output.type === 'execution-denied') return output.reason ?? '';
  if (output.type === 'content')
    return output.value.flatMap((part) => (part.type === 'text' ? withoutMarks(part.text) : [])).join(' ');
  return typeof output.value === 'string' ? output.value : JSON.stringify(output.value);
}
