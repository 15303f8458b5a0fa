/**
 * The *final check* of a model agent. It runs after `calls` and `check`, and decides whether the work is unfinished.
 *
 * 1. Work is unfinished if a write is open, if a limit has cut the agent off after a write, or if a merge has left
 *    conflict markers. A write that the answer has only as text is open too.
 * 2. Unfinished work fails the step. In a chat turn, or if a model has called the agent, the step only reports it.
 * 3. A handoff passes open work on to the next model agent. After a handoff to code, this agent checks it.
 */
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import { type CallOutcome, countAs, hasWorked, readRemains } from '../../core/delegation/call-outcome';
import type { CallCount, CutOff } from '../../core/delegation/work-report';
import { oneLine } from '../../core/text/one-line';
import { turnOfTask } from '../../core/thread/turn-of-task';
import { assertNever } from '../../core/values/json';
import type { EndedCall } from '../../storage/transcript/ended-call';
import type { Delegates } from '../delegation/delegates';
import { isReadOnly } from '../delegation/is-read-only';
import type { AgentPart, AskAside, EndedHandoff, GivenAnswer, UnfinishedWork } from '../loop/agent-part';
import { haveCompleted } from '../loop/find-dropped-call';
import { REPAIRS_MAXIMUM } from '../loop/read-answer';
import type { Conversing } from '../loop/transcript';
import { listCallsInText } from '../output/call-text';
import type { PartSetup } from '../part-setup';
import type { AgentTools } from '../tools/agent-tools';
import { type RightsResolver, isCheckedWrite } from '../tools/call-rights';
import { listMarkedFiles } from '../workspace/conflict-markers';
import { type Shortfall, describeUnfinished, makeIncompleteError } from './describe-unfinished';
import { hasHandedWork, readHandedWork, storeHandedWork } from './handed-work';
import { type DeclaredRights, markOpenWrites } from './mark-open-writes';
import { type OpenWrites, findOpenWrites } from './open-writes';
import { hasRecovered } from './recovery-check';

type Conversation = Conversing<unknown>;

const OUTPUT_LENGTH = 300;

export function openFinalCheck<Input, Output>(
  { agent: { delegates } }: PartSetup<Input, Output>,
  { rights, declaredNames }: AgentTools,
): AgentPart {
  const names = [...declaredNames, ...delegates.keys()];
  return new FinalCheck(rights, new Map(names.map((name) => [name, rights.resolveTool(name)])), delegates);
}

class FinalCheck implements AgentPart {
  constructor(
    private readonly rights: RightsResolver,
    private readonly declared: DeclaredRights,
    private readonly delegates: Delegates,
  ) {}

  beforeRound(conversation: Conversation): Promise<void> {
    conversation.transcript.state.isUnfinished = undefined;
    this.applyCurrentTerms(conversation);
    return Promise.resolve();
  }

  afterTools(conversation: Conversation, counts: readonly CallCount[]): void {
    const { context, tools } = conversation;
    if (hasCurrentTerms(conversation)) markOpenWrites(tools, this.declared, hasHandedWork(context));
    // The next answer is new, even if this one was requested without the check.
    if (counts.length > 0) this.applyCurrentTerms(conversation);
  }

  async checkAnswer(
    conversation: Conversation,
    { reading, text, ask }: GivenAnswer,
  ): Promise<UnfinishedWork | undefined> {
    if ('problem' in reading) return undefined;
    const dropped = typeof reading.value === 'string' ? this.listDroppedWrites(conversation, text) : [];
    const shortfall = await this.findShortfall(conversation, ask, this.findCutOff(conversation), dropped);
    if (shortfall === undefined || this.reportInsteadOfFailing(conversation)) return undefined;
    // The conversation continues only after a person's retry, which gives the model new steps.
    conversation.transcript.state.cutOff = undefined;
    return describeUnfinished(shortfall, text);
  }

  async beforeHandoff(conversation: Conversation): Promise<object> {
    const { writes, conflicts } = await this.readWork(conversation);
    return storeHandedWork(conversation.context, writes, conflicts.length > 0);
  }

  async afterHandoff(conversation: Conversation, { output, ask }: EndedHandoff): Promise<void> {
    const { calls } = conversation.tools.log;
    const handoff = calls.findLast(
      (call) => countAs(call.outcome) === 'done' && this.delegateOf(call)?.isHandoff,
    );
    const next = handoff && this.delegateOf(handoff)?.agent;
    if (handoff === undefined || next === undefined || isModelAgent(next)) return;
    const text = typeof output === 'string' ? output : (JSON.stringify(output) ?? '');
    // The code agent has run after all calls of this agent, and may have made up for them.
    const excerpt = { input: oneLine(next.description, OUTPUT_LENGTH), result: oneLine(text, OUTPUT_LENGTH) };
    const later = isReadOnly(next) ? [] : [{ ...handoff, answer: Infinity, excerpt }];
    const shortfall = await this.findShortfall(conversation, ask, undefined, later);
    if (shortfall !== undefined && !this.reportInsteadOfFailing(conversation))
      throw makeIncompleteError(shortfall, text);
  }

  /** Returns an open call for each write that the answer has as text, if the model has never really called it. */
  private listDroppedWrites(conversation: Conversation, text: string): EndedCall[] {
    if (!conversation.transcript.state.hasDroppedCall || !hasCurrentTerms(conversation)) return [];
    const isMissing = (name: string): boolean =>
      isCheckedWrite(this.rights.resolveTool(name)) &&
      !this.rights.resolveTool(name).isTolerated &&
      !haveCompleted(conversation, [name]) &&
      !conversation.tools.log.calls.some((call) => call.name === name);
    const excerpt = {
      input: '(only as text)',
      result: 'The model wrote the call as text, so it did not run',
    };
    const outcome = { kind: 'refused', effect: 'none' } as const;
    return listCallsInText(text)
      .filter(isMissing)
      .map((name) => ({ name, input: '', outcome, answer: Infinity, isOpen: true, excerpt }));
  }

  /** Makes the final check apply from the next answer on. Earlier calls stay outside of it. */
  private applyCurrentTerms(conversation: Conversation): void {
    if (hasCurrentTerms(conversation) || !this.declared.values().some(isCheckedWrite)) return;
    const { length } = conversation.tools.log.calls;
    Object.assign(conversation.transcript.state, { checksWork: true, uncheckedCalls: length || undefined });
  }

  /** Returns undefined if the work is finished. Makes the recovery check only if nothing else decides. */
  private async findShortfall(
    conversation: Conversation,
    ask: AskAside,
    cutOff: CutOff | undefined,
    later: readonly EndedCall[] = [],
  ): Promise<Shortfall | undefined> {
    const { writes, conflicts } = await this.readWork(conversation, later);
    const shortfall = { open: writes.open, cutOff, conflicts };
    if (cutOff !== undefined || conflicts.length > 0) return shortfall;
    if (writes.open.length === 0) return undefined;
    return writes.mayBeReplaced && (await hasRecovered(conversation, writes, ask)) ? undefined : shortfall;
  }

  private async readWork(
    conversation: Conversation,
    later: readonly EndedCall[] = [],
  ): Promise<{ readonly writes: OpenWrites; readonly conflicts: readonly string[] }> {
    const { context, tools } = conversation;
    const handed = await readHandedWork(context);
    const writes = findOpenWrites([...handed.calls, ...tools.log.calls, ...later]);
    if (!handed.hasConflicts && !this.mayHaveMerged(conversation)) return { writes, conflicts: [] };
    tools.workspace?.takeMerges();
    const folder = tools.workspace?.version ?? context.workspace;
    return { writes, conflicts: folder ? await listMarkedFiles(context.artifacts, folder) : [] };
  }

  /** Returns true if delegates have worked on the workspace in parallel. Only their changes can collide. */
  private mayHaveMerged(conversation: Conversation): boolean {
    const { workspace, log } = conversation.tools;
    if (workspace === undefined || !hasCurrentTerms(conversation)) return false;
    const answers = log.calls.filter((call) => this.delegateOf(call)).map(({ answer }) => answer);
    return new Set(answers).size < answers.length;
  }

  /** Returns the limit that has ended the agent's work after a write, unless its `check` has accepted that. */
  private findCutOff(conversation: Conversation): CutOff | undefined {
    const { cutOff, repairs, isCutOffAccepted, uncheckedCalls } = conversation.transcript.state;
    if (cutOff === undefined || isCutOffAccepted || !hasCurrentTerms(conversation)) return undefined;
    // The model had already ended its work. Only the form of its answers was wrong.
    if (cutOff === 'repairs' && repairs >= REPAIRS_MAXIMUM) return undefined;
    const hasWritten = conversation.tools.log.calls
      .slice(uncheckedCalls)
      .some(
        ({ outcome, rights, hasOnlyRead }) =>
          hasWorked(outcome) && rights.writes === 'outside' && !hasOnlyRead,
      );
    return hasWritten ? cutOff : undefined;
  }

  /** Returns true, and marks the step's report, if a user or a calling model decides what happens next. */
  private reportInsteadOfFailing({ attempt, context, transcript, tools }: Conversation): boolean {
    if (attempt.isReadByModel !== true && turnOfTask(context.task) === undefined) return false;
    const writes = (tools.history?.listEnded() ?? []).filter(({ writesOutside }) => writesOutside);
    const isPartlyDone = writes.some(({ outcome }) => mayBeComplete(outcome));
    const hasEffect = writes.some(({ outcome }) => readRemains(outcome).effect !== 'none');
    Object.assign(transcript.state, {
      isUnfinished: true,
      isPartlyDone: isPartlyDone || undefined,
      isUncertain: (!isPartlyDone && hasEffect) || undefined,
    });
    return true;
  }

  private delegateOf({ name }: EndedCall): ReturnType<Delegates['get']> {
    return name === undefined ? undefined : this.delegates.get(name);
  }
}

/** Returns true if a call has completed a write. An MCP server that has not answered may have, and so may `once`. */
function mayBeComplete(outcome: CallOutcome): boolean {
  switch (outcome.kind) {
    case 'completed':
    case 'reused':
    case 'unanswered':
      return true;
    case 'failed':
      return outcome.effect === 'partial' || outcome.hasUsedOnce === true;
    case 'unfinished':
    case 'denied':
    case 'refused':
      return outcome.effect === 'partial';
    case 'idle':
    case 'expired':
    case 'skipped':
    case 'invalid':
      return false;
    default:
      return assertNever(outcome);
  }
}

/** Returns false if the latest answer was requested without the final check, or is imported. Such an answer keeps its terms. */
function hasCurrentTerms({ transcript, tools }: Conversation): boolean {
  return transcript.state.checksWork === true && !tools.isImporting;
}
