/** Runs the agent's `prepareCall` on the first messages of the conversation. */
import type { ModelMessage } from 'ai';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { toMessages } from '../prompts/prompt';
import { keepActiveTools } from '../tools/active-tools';
import { CHECK_CALL, type CallCheck } from '../tools/sdk-approvals';
import type { CallOptions } from '../loop/agent-adapter';
import { isSameList } from '../loop/changed-messages';
import type { LoopSettings } from '../loop/conversation-options';
import { noteDenial } from './denied-calls';
import type { HookModels } from './hook-models';
import { checkSdkSettings, refuseField } from '../loop/sdk-settings';
import type { Conversing } from '../loop/transcript';

export interface PreparedCall {
  readonly settings: LoopSettings;
  /** The messages before the first answer. */
  readonly head: ModelMessage[];
  readonly isChanged: boolean;
}

/** Set in the options if the `generate` of a subclass has changed the prompt. */
export const CHANGED_PROMPT = Symbol('changed prompt');

/** `isAnswered`: true if the model has answered in this conversation. Throws ConfigInvalid. */
export async function prepareCall(
  conversation: Conversing<unknown>,
  options: CallOptions,
  models: HookModels,
  isAnswered: boolean,
): Promise<PreparedCall> {
  const { settings: returned, head, isChanged } = await runHook(conversation, options, models, isAnswered);
  const settings = keepActiveTools(returned, conversation.activeTools);
  checkSdkSettings(conversation.tools.agent, settings, conversation.rights);
  return {
    settings: { ...settings, ...checkCalls(conversation, settings) },
    head,
    isChanged: isChanged || Reflect.get(options, CHANGED_PROMPT) === true,
  };
}

/**
 * Runs `toolApproval` before any call of an answer starts, as the SDK does. It cannot hold back a delegate or a provider's
 * tool, so the agent fails if it tries to.
 */
function checkCalls({ delegation, tools, transcript }: Conversing<unknown>, settings: LoopSettings): object {
  if (!('toolApproval' in settings)) return {};
  const check: CallCheck = async (toolCall, decide) => {
    const { toolCallId, toolName, providerExecuted } = toolCall;
    if (providerExecuted && (await decide()).type === 'denied')
      throw refuseField(
        tools.agent,
        'toolApproval',
        `it denies ${toolName}, which the provider runs. Leave that tool out of \`activeTools\``,
      );
    const requested = transcript.step?.requestedCalls.find(
      ({ call }) => call.toolCallId === toolCallId && call.toolName === toolName,
    );
    if (!Object.hasOwn(delegation?.tools ?? {}, toolName)) return noteDenial(toolCall, decide, requested);
    // The rule may answer differently once the delegate has done its work.
    if (requested !== undefined && delegation?.makeResumed(requested) !== undefined) return;
    const { type } = await decide();
    if (type === 'denied' || (type === 'user-approval' && !delegation?.needsApproval(toolName)))
      throw refuseField(
        tools.agent,
        'toolApproval',
        `it returns "${type}" for the delegate ${toolName}. Set \`approval\` on the delegate, or leave it out of \`activeTools\``,
      );
  };
  return { [CHECK_CALL]: check };
}

async function runHook(
  { settings, tools, callOptions }: Conversing<unknown>,
  options: CallOptions,
  models: HookModels,
  isAnswered: boolean,
): Promise<PreparedCall> {
  const before = [...(options.messages ?? toMessages(options.prompt ?? []))];
  if (settings.prepareCall === undefined) return { settings: options, head: before, isChanged: false };
  // The text of a `prompt` function comes as one message. The hook may change it in either form.
  const [only] = before;
  const text =
    before.length === 1 && only?.role === 'user' && typeof only.content === 'string'
      ? only.content
      : undefined;
  const model = typeof options.model === 'string' ? options.model : await models.open(options.model);
  const given = { ...options, model, ...omitUndefined({ prompt: text }) };
  const returned = await models
    .runHook({ name: 'call', isAnswered }, () => settings.prepareCall?.(given))
    .catch((cause: unknown) => {
      const lacksOptions = settings.callOptionsSchema !== undefined && callOptions === undefined;
      if (!lacksOptions || (cause as Error | undefined)?.name !== 'TypeError') throw cause;
      const problem = `\`prepareCall\` of agent "${tools.agent}" has failed without the \`options\` of \`callOptionsSchema\``;
      throw new CadreError(
        'ConfigInvalid',
        `${problem}. Return them from \`prepare\` of the model agent, or give them defaults in the hook`,
        { cause },
      );
    });
  const { prompt, messages, ...prepared } = returned ?? given;
  const hasNewPrompt = prompt !== undefined && prompt !== text;
  const hasNewMessages = messages !== undefined && !isSameList(messages, before);
  if (hasNewPrompt && messages !== undefined && text === undefined)
    throw new CadreError(
      'ConfigInvalid',
      `Expected \`prepareCall\` of agent "${tools.agent}" to return \`prompt\` or \`messages\`, got both. A chat, or a prompt with files or several messages, comes in \`messages\`: change those`,
    );
  const head = hasNewMessages ? messages : hasNewPrompt ? toMessages(prompt) : before;
  return {
    settings: { ...prepared, model: models.unwrap(prepared.model) },
    head,
    isChanged: head !== before,
  };
}
