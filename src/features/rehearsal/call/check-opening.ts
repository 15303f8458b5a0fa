/** Finds changes to the first messages of a conversation. A rehearsal cannot try them, because it sends the recorded ones. */
import type { ModelMessage } from 'ai';
import type { AgentContext } from '../../../activities/agent-context';
import { CallKeys } from '../../../activities/calls/call-keys';
import { readAttemptState } from '../../../activities/attempt/attempt-state';
import type { InputAuthors } from '../../../core/task/author';
import { findInputAuthors } from '../../../core/task/find-authors';
import { failureInfo } from '../../../core/errors/failure-info';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { WORKFLOW_CODE } from '../../../core/task/step-inputs';
import { FileContents } from '../../../models/prompts/file-parts';
import { withHandedFiles } from '../../../models/delegation/handed-conversation';
import { identifyOwn } from '../../../models/loop/conversation-id';
import { buildMessage, buildPrompt, toMessages } from '../../../models/prompts/prompt';
import { identifyResult } from '../../../models/prompts/prompt-functions';
import { Turn } from '../../../models/thread/turn';
import { conversationAt } from '../../../storage/transcript/entries';
import { type CheckedCall, readParsedInput } from './check-call';
import { hasSameResult } from './compare-result';
import { isDataFailure } from './not-rehearsed';
import { NO_EFFECT } from './read-only-context';
import { RecordedClock } from './recorded-clock';
import { describeRemembering } from '../../../core/delegation/remembered-calls';
import { planStep } from '../../../core/event-log/state';
import { readEarlierCalls } from '../../../models/delegation/earlier-calls';
import { FAILED_CALLS_NOTE } from '../../../models/delegation/failed-calls';
import type { Remembering } from '../../../core/delegation/types';
import { replaceQuote } from '../../../storage/transcript/quotes';
import { announceNextCall, withFiles } from '../../../storage/transcript/view';
import { buildEarlierPrompt, replacePromptText } from '../../../models/earlier-conversations/earlier-prompt';

/** Returns a sentence about the change, or undefined if the local agent begins the conversation in the same way. */
export async function findChangedOpening(
  checked: CheckedCall,
  makeContext: () => AgentContext,
): Promise<string | undefined> {
  const { agent, local, step, call } = checked;
  const { prompt } = local.definition;
  const recorded = await step.readResult('prompt', call.entry);
  const hasPrompt = prompt !== undefined || recorded.text !== '';
  const subject = `${hasPrompt ? '`prompt`' : '`input`'} of ${agent.name}`;
  // The input of a row may have been corrected since the call.
  if (identifyOwn(agent.name, await step.readInput(), step.inputs) !== conversationAt(call.entry.place ?? ''))
    return hasPrompt ? `${subject} cannot be checked, because the record lacks the input` : undefined;

  const opening = await step.readOpening(call.entry);
  const expected = normalize(opening);
  try {
    const compare = (authors: InputAuthors | undefined): Promise<boolean | undefined> =>
      hasSameResult(expected, recorded.at, (clock) => {
        const context = withOrigin(makeContext(), opening);
        readAttemptState(context).authors = authors;
        return makeOpening(checked, opening, context, clock);
      });
    const planned = planStep(step.task.state, step.work.step);
    const authors = planned && findInputAuthors(step.task.state, planned);
    let isSame = await compare(authors);
    // Releases up to 0.6.0 marked an input whoever had written it.
    if (isSame === false && authors !== undefined) isSame = await compare(undefined);
    if (isSame ?? (await hasSameSource(checked))) return undefined;
    return `${subject} gives another message for the recorded input. The model got the recorded one`;
  } catch (error) {
    if (isDataFailure(error)) throw error;
    const { type, message } = failureInfo(error);
    if (type === 'AgentInputInvalid') return `\`input\` of ${agent.name} refuses the recorded input`;
    if (message.includes(NO_EFFECT) && (await hasSameSource(checked))) return undefined;
    return `${subject} cannot be checked: ${message}`;
  }
}

async function makeOpening(
  { agent, local: { definition }, step }: CheckedCall,
  recorded: readonly ModelMessage[],
  context: AgentContext,
  clock: RecordedClock,
): Promise<unknown> {
  const input = await readParsedInput(agent, step, clock);
  const prompt = definition.prompt && clock.bind(definition.prompt);
  const speaker = { name: definition.name, ...omitUndefined({ prompt }) };
  const turn = await Turn.of(speaker, input, context);
  const planned = planStep(step.task.state, step.work.step);
  const remembering = planned && describeRemembering(step.task.state, planned);
  const build = remembering?.isConversation ? buildMessage : buildPrompt;
  const made = await (turn?.makeOpening() ?? withHandedFiles(await build(speaker, input, context), context));
  const own = new FileContents(context.artifacts).toReferences(toMessages(made));
  const messages = remembering ? await withEarlierCalls(own, recorded, remembering, context) : own;
  const earlier = turn ? undefined : await buildEarlierPrompt(speaker, input, context);
  const isEarlier = earlier !== undefined && JSON.stringify(recorded).includes(JSON.stringify(earlier));
  return normalize(isEarlier ? replacePromptText(messages, earlier) : messages);
}

async function withEarlierCalls(
  messages: ModelMessage[],
  recorded: readonly ModelMessage[],
  remembering: Remembering,
  context: AgentContext,
): Promise<ModelMessage[]> {
  const { calls } = await readEarlierCalls(remembering, context);
  if (calls === undefined || remembering.isConversation) return messages;
  const announced = announceNextCall(messages);
  const { text, files = [] } = calls;
  if (text === undefined || replaceQuote(recorded, text, '') === undefined) return announced;
  // Version 0.5.0 recorded the earlier calls as a part of the first message.
  return withFiles(replaceQuote(announced, '', `${text}\n\n`) ?? announced, files);
}

/** The task's state does not say that workflow code has made the input. The mark in the recorded message does. */
function withOrigin(context: AgentContext, recorded: readonly ModelMessage[]): AgentContext {
  const isByCode = JSON.stringify(recorded).includes(`from=\\"${WORKFLOW_CODE}\\">`);
  return isByCode ? { ...context, inputFrom: [...context.inputFrom, WORKFLOW_CODE] } : context;
}

/** Decides for a `prompt` whose result cannot be compared. The key of its record covers its source. */
async function hasSameSource({ agent, local: { definition }, step }: CheckedCall): Promise<boolean> {
  if (definition.prompt === undefined) return false;
  const input = await readParsedInput(agent, step, new RecordedClock([step.startedAt]));
  const key = new CallKeys().next(identifyResult(agent.name, 'prompt', definition.prompt, input));
  return step.journal.countTries(key) > 0;
}

/** The note on failed calls comes from the records, so no change of the agent affects it. */
function withoutFailedCalls(messages: readonly ModelMessage[]): ModelMessage[] {
  return JSON.parse(JSON.stringify(messages), (_key, value: unknown) =>
    typeof value === 'string' ? value.replace(FAILED_CALLS_NOTE, '') : value,
  ) as ModelMessage[];
}

/** A model gets the same for a text and for one text part. */
function normalize(messages: readonly ModelMessage[]): unknown {
  return withoutFailedCalls(messages).map(({ content, ...rest }) => ({
    ...rest,
    content: typeof content === 'string' ? [{ type: 'text', text: content }] : content,
  }));
}
