/**
 * The *final check* of a model agent. It runs after `calls` and `check`, and decides whether the work is unfinished.
 *
 * 1. Work is unfinished if a write is open, if a limit has cut the agent off after a write, or if a merge has left
 *    conflict markers. A write that the answer has only as text is open too.
 * 2. Unfinished work fails the step. In a chat turn, or if a model has called the agent, the step only reports it.
 * 3. If the records do not decide, the step waits for a person. `open-writes.ts` and `judge-work.ts` have the rules.
 *    It also waits if `calls` or `check` would fail the step while an open write may have happened.
 * 4. A handoff passes open work on to the next model agent. After a handoff to code, this agent checks it.
 */
import { isModelAgent } from '../../activities/definition/model-agent-mark';
import { type CallOutcome, countAs, hasWorked, readRemains } from '../../core/delegation/call-outcome';
import type { CallCount, CutOff } from '../../core/delegation/work-report';
import { oneLine } from '../../core/text/one-line';
import { turnOfTask } from '../../core/thread/turn-of-task';
import { assertNever } from '../../core/values/json';
import type { EndedCall } from '../../storage/transcript/ended-call';
import { hasEarlierCassette } from '../../util/wording';
import type { Delegates } from '../delegation/delegates';
import { isReadOnly } from '../delegation/is-read-only';
import type {
  AgentPart,
  AskAside,
  EndedHandoff,
  GivenAnswer,
  InvalidCall,
  UnfinishedWork,
} from '../loop/agent-part';
import { haveCompleted } from '../loop/find-dropped-call';
import { CALLS_TO_FINISH } from '../loop/last-call';
import type { LoopEnd } from '../loop/loop-end';
import { REPAIRS_MAXIMUM } from '../loop/read-answer';
import type { Conversing } from '../loop/transcript';
import { listCallsInText } from '../output/call-text';
import type { PartSetup } from '../part-setup';
import type { AgentTools } from '../tools/agent-tools';
import { type RightsResolver, isCheckedWrite } from '../tools/call-rights';
import { listMarkedFiles } from '../workspace/conflict-markers';
import { type CheckedAnswer, askAboutWork } from './ask-about-work';
import {
  describeContinued,
  describeSkipped,
  describeUnfinished,
  makeIncompleteError,
} from './describe-unfinished';
import { findEarlierOpenWrites, hasEarlierOpenWrite } from './earlier-open-writes';
import { hasHandedWork, readHandedWork, storeHandedWork } from './handed-work';
import { hasCompletedMax } from './has-completed-max';
import { type Judgement, type Work, findDoubt, judgeWork } from './judge-work';
import { type DeclaredRights, markOpenWrites } from './mark-open-writes';
import { findOpenWrites } from './open-writes';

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

  needsReads({ context, tools }: Conversation): boolean {
    return hasHandedWork(context) || tools.log.calls.some(({ isOpen }) => isOpen);
  }

  afterTools(
    conversation: Conversation,
    counts: readonly CallCount[],
    invalid: readonly InvalidCall[] = [],
  ): void {
    if (hasCurrentTerms(conversation))
      markOpenWrites(conversation.tools, {
        declared: this.declared,
        followsOpenWrite: hasHandedWork(conversation.context),
        invalid,
        isHandoff: (name) => this.delegates.get(name)?.isHandoff === true,
      });
    // The next answer is new, even if this one was requested without the check.
    if (counts.length > 0) this.applyCurrentTerms(conversation);
  }

  async checkAnswer(
    conversation: Conversation,
    { reading, text, ask, end }: GivenAnswer,
  ): Promise<UnfinishedWork | undefined> {
    if ('problem' in reading) return undefined;
    const dropped = typeof reading.value === 'string' ? this.listDroppedWrites(conversation, text) : [];
    const work = { ...(await this.readWork(conversation, dropped)), cutOff: this.findCutOff(conversation) };
    const { state } = conversation.transcript;
    if (work.skipped.length > 0 && canReturnSkipped(conversation, end)) {
      state.hasReturnedSkipped = true;
      return describeSkipped(work.skipped);
    }
    const ending = await this.settle(conversation, work, ask, { answer: text, canContinue: true });
    if (ending === 'accepted') return undefined;
    const unfinished = describeUnfinished(work, text);
    if (ending !== 'failed') return continueWork(conversation, unfinished, ending.note);
    // The conversation continues only after a person's retry, which gives the model new steps.
    state.cutOff = undefined;
    return unfinished;
  }

  async beforeFailure(
    conversation: Conversation,
    answer: string,
    unfinished: UnfinishedWork,
  ): Promise<UnfinishedWork | undefined> {
    // The final check has settled its own findings, and a chat's user decides in the next turn.
    if (unfinished.kind === 'openWork' || turnOfTask(conversation.context.task) !== undefined)
      return unfinished;
    const work = { ...(await this.readWork(conversation)), cutOff: this.findCutOff(conversation) };
    const doubt = findDoubt(work);
    const given = { answer, canContinue: true, problem: unfinished.problem };
    const decision = doubt && (await askAboutWork(conversation, work, doubt, given));
    if (decision === undefined) return unfinished;
    return decision.choice === 'keep' ? undefined : continueWork(conversation, unfinished, decision.note);
  }

  async beforeHandoff(conversation: Conversation): Promise<object> {
    const work = await this.readWork(conversation);
    return storeHandedWork(conversation.context, work, work.conflicts.length > 0);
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
    const work = await this.readWork(conversation, later);
    const ending = await this.settle(conversation, work, ask, { answer: text, canContinue: false });
    if (ending !== 'accepted') throw makeIncompleteError(work, text);
  }

  /** Returns the note of a person who has sent the answer back. Throws WorkRejected if that person undoes the task. */
  private async settle(
    conversation: Conversation,
    work: Work,
    ask: AskAside,
    given: CheckedAnswer,
  ): Promise<'accepted' | 'failed' | { readonly note: string }> {
    const isReported = onlyReports(conversation);
    const judgement = await judgeWork(conversation, work, ask, isReported);
    if (judgement === 'finished') return 'accepted';
    if (isReported) {
      markUnfinished(conversation, judgement);
      return 'accepted';
    }
    if (judgement === 'unfinished') return 'failed';
    const decision = await askAboutWork(conversation, work, judgement, given);
    if (decision === undefined) return 'failed';
    return decision.choice === 'keep' ? 'accepted' : decision;
  }

  /** Returns an open call for each write that the answer has as text, if the model has never really called it. */
  private listDroppedWrites(conversation: Conversation, text: string): EndedCall[] {
    if (!conversation.transcript.state.hasDroppedCall || !hasCurrentTerms(conversation)) return [];
    const isMissing = (name: string): boolean =>
      isCheckedWrite(this.rights.resolveTool(name)) &&
      !this.rights.resolveTool(name).isTolerated &&
      !haveCompleted(conversation, [name]) &&
      !conversation.tools.log.calls.some((call) => call.name === name && !call.hasOnlyRead);
    const excerpt = {
      input: '(only as text)',
      result: 'The model wrote the call as text, so it did not run',
      version: 2,
    } as const;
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

  private async readWork(conversation: Conversation, later: readonly EndedCall[] = []): Promise<Work> {
    const { context, tools } = conversation;
    const handed = await readHandedWork(context);
    const calls = [...handed.calls, ...tools.log.calls, ...later];
    const hasEarlierTerms = hasEarlierCassette() || hasEarlierOpenWrite(calls);
    const writes = hasEarlierTerms
      ? findEarlierOpenWrites(calls)
      : findOpenWrites(calls, (name) => hasCompletedMax(tools, name));
    const work = { ...writes, hasEarlierTerms, cutOff: undefined, conflicts: [] };
    if (!handed.hasConflicts && !this.mayHaveMerged(conversation)) return work;
    tools.workspace?.takeMerges();
    const folder = tools.workspace?.version ?? context.workspace;
    return { ...work, conflicts: folder ? await listMarkedFiles(context.artifacts, folder) : [] };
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
    return hasWritten && !this.hasCompletedAllWrites(conversation) ? cutOff : undefined;
  }

  /** Returns true if the option `calls` allows no further write, so that a cut-off has prevented none. */
  private hasCompletedAllWrites({ tools }: Conversation): boolean {
    if (tools.counter === undefined || hasEarlierCassette()) return false;
    const writes = Object.keys(tools.counter.completed).filter((name) =>
      isCheckedWrite(this.rights.resolveTool(name)),
    );
    return writes.every((name) => hasCompletedMax(tools, name));
  }

  private delegateOf({ name }: EndedCall): ReturnType<Delegates['get']> {
    return name === undefined ? undefined : this.delegates.get(name);
  }
}

/** Returns true if a user or a calling model decides what happens after unfinished work. */
function onlyReports({ attempt, context }: Conversation): boolean {
  return attempt.isReadByModel === true || turnOfTask(context.task) !== undefined;
}

/** Returns true if the model can still make the skipped writes, and has not been asked for them yet. */
function canReturnSkipped(conversation: Conversation, { isStopped, stepsBeforeStop }: LoopEnd): boolean {
  const { hasReturnedSkipped, cutOff, left } = conversation.transcript.state;
  if (onlyReports(conversation) || hasReturnedSkipped || cutOff !== undefined || isStopped) return false;
  return Math.min(left, stepsBeforeStop) >= CALLS_TO_FINISH;
}

/** Gives the model new steps, after a person has sent its answer back. */
function continueWork(
  { transcript: { state } }: Conversation,
  work: UnfinishedWork,
  note: string,
): UnfinishedWork {
  const continuedByPerson = (state.continuedByPerson ?? 0) + 1;
  Object.assign(state, { continuedByPerson, left: state.maxSteps, cutOff: undefined });
  return describeContinued(work, note);
}

/** Marks the step's report. */
function markUnfinished({ transcript, tools }: Conversation, judgement: Judgement): void {
  const writes = (tools.history?.listEnded() ?? []).filter(({ writesOutside }) => writesOutside);
  const isPartlyDone = writes.some(({ outcome }) => mayBeComplete(outcome));
  const hasEffect = writes.some(({ outcome }) => readRemains(outcome).effect !== 'none');
  Object.assign(transcript.state, {
    isUnfinished: true,
    isPartlyDone: isPartlyDone || undefined,
    isUncertain: (!isPartlyDone && hasEffect) || undefined,
    isInDoubt: judgement !== 'unfinished' || undefined,
  });
}

/** Returns true if a call has completed a write. An unanswered one may have, and so may `once`. */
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
