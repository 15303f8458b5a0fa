/** Decides which calls of an answer are open writes. The transcript keeps that decision, so a deployment does not change it. */
import type { ToolResultPart } from 'ai';
import { type CallOutcome, countAs, isRepeat } from '../../core/delegation/call-outcome';
import { splitReportLine } from '../../core/delegation/report-line';
import { oneLine } from '../../core/text/one-line';
import { assertNever } from '../../core/values/json';
import type { CallExcerpt } from '../../storage/transcript/ended-call';
import { withoutMarks } from '../../util/untrusted';
import type { LatestCall } from '../loop/call-log';
import { type CallRights, UNKNOWN_RIGHTS, isCheckedWrite } from '../tools/call-rights';
import type { ToolRun } from '../tools/tool-run';

const EXCERPT_LENGTH = 300;

/** The rights of all tools and delegates of an agent, by name. */
export type DeclaredRights = ReadonlyMap<string, CallRights>;

/**
 * Marks the open writes among the calls of the latest answer. From the first one on, it also keeps excerpts for the
 * recovery check. `followsOpenWrite`: true if a handoff has passed one on.
 */
export function markOpenWrites(tools: ToolRun, declared: DeclaredRights, followsOpenWrite: boolean): void {
  const { log, isTaskFull } = tools;
  const needsExcerpts = followsOpenWrite || log.calls.some(({ isOpen }) => isOpen);
  for (const latest of log.latest) {
    const { call, toolName, isOfProvider } = latest;
    const { name, outcome, hasRun } = call;
    // The program has left this tool out of `activeTools`, which is a refusal like that of a `max`.
    if (name === undefined && declared.has(toolName) && !hasRun) continue;
    const isUndeclared = name === undefined && !declared.has(toolName);
    const rights = isUndeclared ? describeUndeclared(declared) : latest.rights;
    if (!isCheckedWrite(rights)) continue;
    const isTolerated = isOfProvider || rights.isTolerated;
    if (!isTolerated && leavesWorkOpen(outcome, isTaskFull))
      log.amend(call, { isOpen: true, excerpt: makeExcerpt(latest) });
    else if (needsExcerpts && countAs(outcome) === 'done' && !isRepeat(outcome))
      log.amend(call, { excerpt: makeExcerpt(latest) });
  }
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
