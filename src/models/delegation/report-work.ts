/** Decides how a delegate's conversation may end, and reports that ending. The facts are in the transcript, so all attempts report the same. */
import { type NoWrites, addCounts, hasUnfinishedCalls, limitCounts } from '../../core/delegation/work-report';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { StopReason } from '../../core/thread/stop-reason';
import { listOpenCalls } from '../gate/unknown-outcome-rule';
import { REPAIRS_MAXIMUM } from '../loop/read-answer';
import type { AnswerEnding, LoopEnd } from '../loop/loop-end';
import type { Conversing, StepTranscript } from '../loop/transcript';
import { ownCalls } from '../tools/provider-tools';
import { addEarlierTexts } from './whole-answer';

/** Accepts the silence of a delegate after a write. Its caller needs an answer, so the model is first asked again. */
export class DelegateEnding implements AnswerEnding {
  reason: StopReason | undefined;

  constructor(
    private readonly transcript: StepTranscript,
    private readonly mayWrite: (tool: string) => boolean,
    private readonly isReadByCode: boolean,
  ) {}

  completeText(text: string): string {
    return this.isReadByCode ? text : addEarlierTexts(this.transcript, text);
  }

  noteRejection(): void {
    this.transcript.state.rejectedAt = this.transcript.messages.length;
  }

  findReason({ answer, output }: LoopEnd, text: string): StopReason | undefined {
    const { repairs, left, calls = [] } = this.transcript.state;
    if (output !== undefined && output.name !== 'text') return undefined;
    const isSilent = answer.finishReason === 'stop' && text.trim() === '' && ownCalls(answer).length === 0;
    const canAskAgain = repairs < REPAIRS_MAXIMUM && left > 0;
    if (!isSilent || canAskAgain) return undefined;
    // Only a provider can run a tool that the agent has not declared, such as that of a hosted MCP server.
    const hasWritten = calls.some(({ name, done }) => done !== undefined && (!name || this.mayWrite(name)));
    return hasWritten ? 'silence' : undefined;
  }
}

/** Adds the ending of a conversation to its attempt, unless it is clean. `matters`: true for a write tool or a delegate. */
export function reportWork(
  { attempt, transcript, tools }: Pick<Conversing<unknown>, 'attempt' | 'transcript' | 'tools'>,
  isSilent: boolean,
  matters: (tool: string) => boolean,
): void {
  const { calls = [], cutOff, hasUncountedCalls, isUnfinished, isPartlyDone, isUncertain } = transcript.state;
  // The call of an undeclared tool may be a misspelled write.
  const hasFailed = calls.some(
    (one) => hasUnfinishedCalls(one) && (one.name === undefined || matters(one.name)),
  );
  if (cutOff === undefined && !isSilent && !hasFailed && !isUnfinished) return;
  const hasUnanswered = listOpenCalls(tools.history?.listEnded() ?? []).some((call) => !call.isTolerated);
  // Code that calls `act` can have several conversations.
  const before = attempt.report;
  attempt.report = {
    ...before,
    ...omitUndefined({
      // The unusable answers of a silent model were its silence.
      cutOff: isSilent && cutOff === 'repairs' ? undefined : cutOff,
      partial: hasUncountedCalls,
      unfinished: isUnfinished,
      partlyDone: isUnfinished && isPartlyDone,
      uncertain: isUnfinished && isUncertain,
      unanswered: hasUnanswered ? isUnfinished : undefined,
      inDoubt: isUnfinished && transcript.state.isInDoubt,
    }),
    ...(isSilent && { silent: true }),
    calls: limitCounts(addCounts(before?.calls ?? [], calls)),
  };
}

/** Returns undefined if the conversation may have begun a write in its own step. The task judges the steps that it has called. */
export function findNoWrites(
  { transcript, settings, delegation, toolSteps }: Omit<Conversing<unknown>, 'prompt'>,
  mayWrite: (tool: string) => boolean,
): NoWrites | undefined {
  if (transcript.state.hasUncountedCalls || transcript.listDroppedCalls().length > 0) return undefined;
  const steps = [...Object.keys(delegation?.tools ?? {}), ...(toolSteps?.keys() ?? [])];
  const begun = (transcript.state.calls ?? []).filter(({ done, failed }) => done ?? failed);
  for (const { name, done } of begun) {
    if (name !== undefined && mayWrite(name) && !steps.includes(name)) return undefined;
    // An undeclared tool is only misspelled, unless a provider has run it.
    if (name === undefined && (done !== undefined || mayHaveProviderCalls(transcript))) return undefined;
  }
  return [...Object.keys(settings.tools ?? {}), ...steps].some(mayWrite) ? 'idle' : 'readOnly';
}

function mayHaveProviderCalls({ view, messages }: StepTranscript): boolean {
  if (view.summary !== undefined) return true;
  return messages.some(
    ({ content }) =>
      typeof content !== 'string' &&
      content.some((part) => part.type === 'tool-call' && part.providerExecuted),
  );
}
