/**
 * Runs a conversation with a model until it gives a usable answer. `loop/sdk-loop.ts` runs the calls of models and
 * tools, and `loop/transcript.ts` keeps them. This file repairs answers, and inserts the texts of `task.say`:
 *
 * 1. An unusable answer is sent back to the model with the reason, at most twice. Then the step fails. If a
 *    person retries the failed step, the answer is sent back again.
 * 2. If an answer was cut off, it is requested again with a higher token limit, or continued if the limit is
 *    fixed.
 */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../activities/agent-context';
import { omitUndefined } from '../core/omit-undefined';
import { STOP_REASONS } from '../core/thread/stop-reason';
import { joinMessages } from '../storage/transcript/view';
import { aiSdk } from './ai-sdk';
import { ModelCalls } from './call/call-model';
import { ModelOrder } from './call/choose-model';
import { Compaction } from './loop/compaction';
import { CALLS_TO_FINISH } from './loop/last-call';
import {
  type Problem,
  REPAIRS_MAXIMUM,
  canRepair,
  invalidAnswerError,
  isBroken,
  readAnswer,
  repairText,
} from './loop/read-answer';
import { type AnswerEnding, type LoopEnd, SdkLoop } from './loop/sdk-loop';
import type { SummaryRequest } from './loop/summary';
import type { Conversing, StepTranscript } from './loop/transcript';
import { toMessages } from './prompt';
import { Steering } from './steering';
import { wholeText, withoutOpenCalls } from './tools/provider-tools';
import { ToolRun } from './tools/tool-run';
import { RefusedContent } from './thread/refused-content';
import { closeMessages } from './thread/turn-ending';
import { rememberCall } from './delegation/earlier-calls';

const CONTINUE =
  'Your last answer was cut off by the limit of its length. Continue it exactly where it ended, and repeat nothing of it.';

/**
 * Returns the value of the first usable answer. Throws ModelOutputInvalid after two repairs, or if the model
 * still calls tools when its steps are used up. Also throws the errors of models, and errors of
 * tools that end the attempt. `ending`: present if the answer may have no text.
 */
export async function converse<Value>(
  conversation: Conversing<Value>,
  order = new ModelOrder(),
  ending?: AnswerEnding,
): Promise<Value> {
  const { context, transcript, delegation, settings, read, turn } = conversation;
  const steering = new Steering(context);
  const compaction = new Compaction(conversation, (request) => askForSummary(conversation, order, request));
  const models = new ModelCalls(conversation, order, compaction);
  const loop = new SdkLoop(conversation, models, steering, compaction, new RefusedContent(transcript, turn));
  readEarlierResults(conversation);
  // A user waits for the first text of a turn, so its reads go together.
  const [wasBegun, hasNoTexts] = await Promise.all([
    transcript.open(conversation, toMessages(conversation.prompt), steering),
    turn !== undefined && steering.isEmpty(),
  ]);
  if (!wasBegun) {
    const hasWaited = await compaction.beginTurn();
    await beginAsking(transcript, steering, hasNoTexts && !hasWaited);
  } else if (
    transcript.state.unfinished === undefined &&
    (await transcript.readRecordedStep()) === undefined
  ) {
    if (await steering.check({ isAgain: true })) await beginAsking(transcript, steering);
  }
  for (; ; await beginAsking(transcript, steering)) {
    const end = await loop.ask();
    const { answer, output, isStopped } = end;
    const { state, messages } = transcript;
    if (delegation?.handsOver) {
      await saveTurn(conversation, withoutOpenCalls);
      const handed = await delegation.handOver(await transcript.readView(), turn !== undefined);
      if (conversation.isRemembered) await rememberCall(conversation, compaction, { output: handed });
      return handed as Value;
    }
    if (steering.isDue) continue;
    // JSON is never split by a pause.
    const added =
      output === undefined && transcript.lastRole !== 'tool'
        ? wholeText(messages.slice(lastAnswerAt(transcript)))
        : answer.text;
    const text = (state.before ?? '') + added;
    const fixed = models.fixedLimit !== undefined || settings.maxOutputTokens !== undefined;
    const reason = ending?.findReason(end, text);
    const reading = await readAnswer(answer, {
      text,
      fixed,
      outputTokens: models.fixedLimit ?? models.outputTokens,
      left: state.left,
      isStopped,
      endsTurn: reason !== undefined,
      read: (last, whole) => read(last, whole, output),
    });
    if (!('value' in reading))
      sendBack(conversation, { answer, output }, { ...reading, text, isFixed: fixed, isNew: models.hasSent });
    else if (!(await steering.check({ isEnd: true }))) {
      if (ending && reason) {
        ending.reason = reason;
        if (turn) context.decide({ type: 'turnEnded', rationale: STOP_REASONS[reason] });
      }
      await saveTurn(conversation, reason && closeMessages);
      if (conversation.isRemembered) await rememberCall(conversation, compaction);
      return reading.value;
    }
  }
}

/** Inserts the texts of `task.say`, and starts the counts for the next answer. */
async function beginAsking(transcript: StepTranscript, steering: Steering, isEmpty = false): Promise<void> {
  const { state } = transcript;
  if (steering.isDue || (await steering.check({ isEmpty }))) {
    transcript.addText(steering.take(), transcript.lastRole === 'user', true);
    Object.assign(state, { left: Math.max(state.left, CALLS_TO_FINISH), repairs: 0, before: undefined });
  }
  Object.assign(state, {
    askedAt: transcript.messages.length,
    answers: 0,
    same: undefined,
    unfinished: undefined,
  });
}

/** Returns the index of the last answer, or of the first paused one that it continues. */
function lastAnswerAt({ messages, state }: StepTranscript): number {
  return Math.max(state.askedAt, messages.findLastIndex((message) => message?.role !== 'assistant') + 1);
}

/** Asks for a better answer, or throws ModelOutputInvalid. `isNew`: false if all calls came from their records. */
function sendBack<Value>(
  { context, transcript }: Conversing<Value>,
  { answer, output }: Pick<LoopEnd, 'answer' | 'output'>,
  reading: Problem & { readonly text: string; readonly isFixed: boolean; readonly isNew: boolean },
): void {
  const { state } = transcript;
  const { problem, final, text, isFixed, isNew } = reading;
  if (final === true || !canRepair(state)) {
    if (isNew || state.retries >= context.resolutions) throw invalidAnswerError(reading, state.repairs);
    // The step has failed with this answer before. A person retried it and wants a new one.
    Object.assign(state, { retries: state.retries + 1, repairs: 0, left: state.maxSteps });
  }
  state.repairs += 1;
  context.decide({ type: 'answerSentBack', rationale: `An answer of the model was sent back: ${problem}` });
  const isCut = answer.finishReason === 'length';
  const continues = isCut && isFixed && output === undefined && answer.text.trim() !== '';
  state.before = continues ? text : undefined;
  if (!continues && isBroken(answer)) transcript.cut(lastAnswerAt(transcript));
  if (isCut && !isFixed) state.doublings += 1;
  else transcript.addText(continues ? CONTINUE : repairText(problem), transcript.lastRole !== 'assistant');
}

async function saveTurn<Value>(
  { turn, transcript, context }: Conversing<Value>,
  change = (messages: ModelMessage[]): ModelMessage[] => messages,
): Promise<void> {
  const { earlier } = transcript.view;
  if (earlier?.hasHidden) {
    await turn?.keepHistory(earlier.history);
    const rationale = 'The provider refused content of earlier turns, so the model no longer gets it';
    context.decide({ type: 'promptShortened', rationale });
  }
  await turn?.save(
    change(joinMessages(transcript.messages.slice(turn.isHanded ? transcript.view.opening : 0))),
  );
}

/** Applies the rule on untrusted text to tool results that the prompt already contains. */
function readEarlierResults<Value>({ prompt, rights, tools, turn }: Conversing<Value>): void {
  for (const { content } of turn?.isHanded ? [] : toMessages(prompt)) {
    for (const part of typeof content === 'string' ? [] : content) {
      if (part.type === 'tool-result' && rights(part.toolName).trusted !== true)
        tools.trust.reads('the result of a tool in its prompt');
    }
  }
}

/** Asks the agent's models for a summary. Its calls do not count towards `maxSteps`. */
function askForSummary<Value>(
  outer: Conversing<Value>,
  order: ModelOrder,
  { route: { model, providerOptions, headers }, instructions, prompt }: SummaryRequest,
): Promise<string> {
  const { ToolLoopAgent } = aiSdk();
  // Without the other members of `calls`, texts from `task.say` wait for the agent's own conversation.
  const context: AgentContext = { ...outer.context, calls: { run: (call) => outer.context.calls.run(call) } };
  const summary: Conversing<string> = {
    transcript: outer.transcript.forSummary(prompt, context),
    context,
    attempt: outer.attempt,
    tools: new ToolRun(context, outer.attempt),
    rights: () => ({}),
    hasOwnLoop: true,
    loop: (settings) => new ToolLoopAgent(settings),
    settings: { model, instructions, ...omitUndefined({ providerOptions, headers }) },
    ...omitUndefined({ fallbacks: outer.fallbacks, breakerKeys: outer.breakerKeys }),
    system: [],
    prompt,
    maxSteps: 1 + REPAIRS_MAXIMUM,
    stream: false,
    read: (_answer, value) => (value.trim() === '' ? { problem: 'it was empty' } : { value }),
  };
  return converse(summary, order);
}
