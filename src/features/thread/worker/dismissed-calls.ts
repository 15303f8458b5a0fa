/** Gives each call that a dismissal has left open its outcome. A call that may have run is never shown as denied. */
import { openJournalOf } from '../../../client/task/effects';
import { callsOf } from '../../../core/delegation/call-tree';
import type { ToolOutcome } from '../../../core/streams/entry';
import { type UiCall, endCall, hasEnded, isCall, toolNameOf } from '../../../core/streams/ui-part';
import type { Step } from '../../../core/task/plan';
import { type TaskState, planStep, stepState } from '../../../core/event-log/state';
import { type AnswerView, type AskedEvent, formatApprovalId } from '../../../core/thread/answer-view';
import { type AskedCall, listAskedCalls } from '../../../core/thread/browser-calls';
import { isDismissed } from '../../../core/thread/dismissal';
import type { StoredGroup } from '../../../core/thread/finish-answer';
import { UNFINISHED_TOOL } from '../../../core/thread/message';
import { isWithWorkspace } from '../../../core/values/stored-folder';
import { formatHandoffResult, makeToolName } from '../../../models/delegation/tool-texts';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { BrowserResults } from '../../../storage/browser-results';
import { ownerOfRoot } from '../../../storage/owner-folder';
import { load } from '../../../storage/stored-values';

const UNFINISHED: ToolOutcome = { error: UNFINISHED_TOOL };

export function formatRefusal(tool: string): string {
  return `A person refused this call of the tool ${tool}: The turn was dismissed`;
}

export class DismissedCalls {
  constructor(
    private readonly task: TaskState,
    private readonly artifacts: ArtifactStore,
  ) {}

  /** `questions`: the last question of each step. */
  async end(view: AnswerView, questions: ReadonlyMap<string, AskedEvent>): Promise<void> {
    // The view finds an id in its latest group first.
    for (const group of view.toGroups().toReversed()) {
      if (isDismissed(this.task, group.step)) await this.endGroup(view, group, questions.get(group.step));
    }
  }

  private async endGroup(
    view: AnswerView,
    { step, parts }: StoredGroup,
    question?: AskedEvent,
  ): Promise<void> {
    const calls = parts.filter(isCall);
    const inBrowser = question === undefined ? [] : [...listAskedCalls(question)];
    for (const call of calls.filter((one) => !hasEnded(one))) {
      const called = await this.findStep(step, call, calls);
      const asked = takeAsked(inBrowser, call);
      const receiver = this.findReceiver(step, call);
      let outcome: ToolOutcome;
      if (receiver !== undefined) outcome = { output: formatHandoffResult(receiver) };
      else if (called !== undefined) outcome = await this.readStep(called, call);
      else if (asked !== undefined) outcome = await this.readBrowserCall(asked, call);
      else if (hasNotBegun(call, question) || (await this.isQueued(step, call, calls)))
        outcome = refuse(call);
      else outcome = UNFINISHED;
      view.changeCall(step, call.toolCallId, (open) => endCall(open, outcome));
    }
  }

  /** Returns true if a call waits for an earlier one of its answer, and so has no entry in the journal. */
  private async isQueued(step: string, call: UiCall, ofAnswer: readonly UiCall[]): Promise<boolean> {
    const index = ofAnswer.indexOf(call);
    if (ofAnswer.slice(0, index).every(hasEnded)) return false;
    const journal = await openJournalOf(this.task, planStep(this.task, step) as Step, this.artifacts);
    const answer = journal.begun.findLast(({ transcript }) => transcript)?.place;
    return answer !== undefined && journal.entryAt(`${answer}/${index}`) === undefined;
  }

  /** Returns the agent that has taken the conversation over, if `call` is that handoff. Its step has no call id. */
  private findReceiver(caller: string, call: UiCall): string | undefined {
    const { task } = this;
    const step = callsOf(task, caller).find(({ id, conversation }) => conversation && isDismissed(task, id));
    if (step?.agent === undefined) return undefined;
    return makeToolName(step.agent, true) === toolNameOf(call) ? step.agent : undefined;
  }

  /** Returns the step that runs `call`. Providers may reuse ids, also within one answer. */
  private async findStep(
    caller: string,
    call: UiCall,
    ofAnswer: readonly UiCall[],
  ): Promise<Step | undefined> {
    const { task, artifacts } = this;
    const withId = callsOf(task, caller).filter((one) => one.call?.toolCallId === call.toolCallId);
    if (withId.length === 0) return undefined;
    const { begun } = await openJournalOf(task, planStep(task, caller) as Step, artifacts);
    const answer = begun.findLast(({ transcript }) => transcript)?.place;
    const isUnique = ofAnswer.every((one) => one === call || one.toolCallId !== call.toolCallId);
    return withId.findLast((one) => {
      const { place } = one.call ?? {};
      if (place === undefined) return isUnique;
      return isUnique ? place.startsWith(`${answer}/`) : place === `${answer}/${ofAnswer.indexOf(call)}`;
    });
  }

  private async readStep({ id, workspace }: Step, call: UiCall): Promise<ToolOutcome> {
    const now = stepState(this.task, id);
    if (now.kind === 'completed' && now.skipped === undefined) {
      const output = await load(this.artifacts, now.output);
      // Only its caller could have merged the delegate's files.
      return workspace && isWithWorkspace(output) ? UNFINISHED : { output };
    }
    if (now.kind === 'failed' && now.failure.type !== 'ApprovalRefused')
      return { error: now.failure.message };
    return this.task.attempted?.[id] ? UNFINISHED : refuse(call);
  }

  private async readBrowserCall({ key }: AskedCall, call: UiCall): Promise<ToolOutcome> {
    const results = new BrowserResults(this.artifacts, ownerOfRoot(this.task.root));
    const result = await results.read(key);
    if (result !== undefined) return 'refusal' in result ? { error: result.refusal } : result;
    // A page may be running a call that its user has approved, or a write that it has claimed.
    return call.approval || (await results.countRuns(key)) > 0 ? UNFINISHED : refuse(call);
  }
}

function takeAsked(asked: AskedCall[], call: UiCall): AskedCall | undefined {
  const index = asked.findIndex(
    ({ toolCallId, tool }) => toolCallId === call.toolCallId && tool === toolNameOf(call),
  );
  return index < 0 ? undefined : asked.splice(index, 1)[0];
}

/** Returns true for the call of the open question, and for those that wait behind it. */
function hasNotBegun({ approval, waitsFor, mayAsk }: UiCall, question: AskedEvent | undefined): boolean {
  if (waitsFor !== undefined) return true;
  if (approval === undefined) return mayAsk === true;
  return question !== undefined && approval.id === formatApprovalId(question);
}

function refuse(call: UiCall): ToolOutcome {
  return { error: formatRefusal(toolNameOf(call)) };
}
