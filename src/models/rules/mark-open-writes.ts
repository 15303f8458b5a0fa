/** Decides which calls of an answer are open writes. The transcript keeps that decision, so a deployment does not change it. */
import type { ToolResultPart } from 'ai';
import { splitReportLine } from '../../core/delegation/report-line';
import { oneLine } from '../../core/text/one-line';
import { assertNever } from '../../core/values/json';
import type { CallExcerpt, EndedCall } from '../../storage/transcript/entries';
import { withoutMarks } from '../../util/untrusted';
import type { Delegates } from '../delegation/delegates';
import { isReadOnly } from '../delegation/is-read-only';
import type { LoggedCall } from '../loop/call-log';
import type { AgentTools } from '../tools/agent-tools';
import type { ToolRun } from '../tools/tool-run';

const EXCERPT_LENGTH = 300;

/** Tells the tools and delegates of an agent apart, as the rule on open writes needs it. */
export class WriteKinds {
  constructor(
    private readonly agentTools: AgentTools,
    private readonly delegates: Delegates,
    private readonly tools: ToolRun,
  ) {}

  /** True if the agent has a tool or a delegate for which {@link isWrite} holds. */
  get hasWrites(): boolean {
    return this.listWrites().length > 0;
  }

  has(name: string): boolean {
    return this.agentTools.declaredNames.includes(name) || this.delegates.has(name);
  }

  /** Returns true for a write tool that belongs to no workspace or memory, and for a delegate that can write. */
  isWrite(name: string): boolean {
    return this.agentTools.mayWrite(name) && !this.tools.isDroppedWithAgent(name);
  }

  /** Like {@link isWrite}, but false for a delegate that can change only a workspace or a memory. */
  writesOutside(name: string): boolean {
    const delegate = this.delegates.get(name);
    if (delegate === undefined || delegate.background) return this.isWrite(name);
    return this.isWrite(name) && !isReadOnly(delegate.agent, { ignoresOwnData: true });
  }

  /** Returns true for `onFailure: 'return'`. An undeclared tool may be any of the agent's writes, so all must have it. */
  isTolerated(name: string | undefined): boolean {
    if (name === undefined) return this.listWrites().every((one) => this.isTolerated(one));
    return (this.delegates.get(name) ?? this.agentTools.loop.rights(name)).onFailure === 'return';
  }

  private listWrites(): string[] {
    return [...this.agentTools.declaredNames, ...this.delegates.keys()].filter((name) => this.isWrite(name));
  }
}

/**
 * Marks the open writes among the calls of the latest answer. From the first one on, it also keeps excerpts for the
 * recovery check. `followsOpenWrite`: true if a handoff has passed one on.
 */
export function markOpenWrites(tools: ToolRun, kinds: WriteKinds, followsOpenWrite: boolean): void {
  const { log, isTaskFull } = tools;
  const needsExcerpts = followsOpenWrite || log.calls.some(({ isOpen }) => isOpen);
  for (const logged of log.latest) {
    const { call, toolName, isOfProvider } = logged;
    const { outcome, isRepeat, hasRun } = call;
    const name = call.name ?? (kinds.has(toolName) ? toolName : undefined);
    // The program has left this tool out of `activeTools`, which is a refusal like that of a `max`.
    if (name !== call.name && !hasRun) continue;
    // The call of an undeclared tool may be a misspelled write.
    if (name !== undefined && !kinds.isWrite(name)) continue;
    const isTolerated = isOfProvider || kinds.isTolerated(name);
    if (!isTolerated && leavesWorkOpen(call, isTaskFull))
      log.amend(call, { isOpen: true, excerpt: makeExcerpt(logged) });
    else if (needsExcerpts && outcome === 'done' && !isRepeat)
      log.amend(call, { excerpt: makeExcerpt(logged) });
  }
}

/** A refusal leaves work open only if neither a person nor the program has decided on it. */
function leavesWorkOpen(call: EndedCall, isTaskFull: boolean): boolean {
  switch (call.outcome) {
    case 'done':
      return call.hasOpenWork === true;
    case 'failed':
      return true;
    case 'refused':
      return call.isExpired === true || (!call.isDenied && (call.isSkipped === true || isTaskFull));
    default:
      return assertNever(call.outcome);
  }
}

function makeExcerpt({ input, output }: LoggedCall): CallExcerpt {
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
