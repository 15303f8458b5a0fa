/**
 * Builds the request of a rehearsed call. The agent's own AI SDK converts the messages and tools, for a model that only
 * notes the request and then fails. So the SDK never gets an answer on which it could act.
 */
import type { LanguageModelV3, LanguageModelV3CallOptions } from '@ai-sdk/provider';
import type { ModelMessage, ToolSet } from 'ai';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { adaptRequest } from '../../../models/call/choose-model';
import type { OpenModel } from '../../../models/call/send-call';
import { outputTokensAfter } from '../../../models/cost/output-tokens';
import { withNativeDocuments } from '../../../models/prompts/file-parts';
import type { LoopSettings } from '../../../models/loop/conversation-options';
import { completeInstructions, withLastCallRule } from '../../../models/loop/instructions';
import { lastCallReason } from '../../../models/loop/last-call';
import { hashSettings } from '../../../models/loop/request-settings';
import { MEMORY_RULE } from '../../../models/memory/memory-paragraph';
import { languageModel, modelName } from '../../../models/providers/model-object';
import { type CheckedCall, checkRequest, readProvider } from './check-call';
import type { LocalConversation } from './local-conversation';
import { Unrehearsable, failSetup } from './not-rehearsed';
import { RecordedClock } from './recorded-clock';
import type { RecordedConversation } from './step-record';

type Request = LanguageModelV3CallOptions;

/** The functions of a tool that only describe it. */
const DESCRIBING = ['description', 'inputSchema', 'outputSchema', 'contextSchema'];

export async function buildRequest(
  checked: CheckedCall,
  conversation: LocalConversation,
  { name, model }: OpenModel,
  signal: AbortSignal,
): Promise<Request> {
  const { step, call, change, models } = checked;
  const recorded = await step.readConversation(call.entry);
  const maxSteps = change.baseline ? recorded.state.maxSteps : conversation.maxSteps;
  const isOnly = change.model !== undefined || models.length <= 1;
  const { provider, modelId } = model;
  const target = { provider, modelId, supportedUrls: isOnly ? model.supportedUrls : {} };
  const system = await withRecordedMemory(conversation.system, checked);
  const settings = makeSettings({ ...conversation, system }, recorded, maxSteps);
  const given = await new RecordedClock([call.entry.at ?? step.startedAt])
    .run(() =>
      captureRequest(conversation, settings, target, { messages: recorded.messages, abortSignal: signal }),
    )
    .catch(failSetup);
  const adapted = adaptRequest({ model: languageModel(checked.model), name, index: 0, isOnly }, given);
  const today = await withNativeDocuments(adapted, provider, step.task.artifacts);
  const request = change.baseline ? await restoreRecorded(today, checked) : today;
  checkRequest(request);
  const maxOutputTokens = request.maxOutputTokens ?? outputTokensAfter(name, recorded.state.doublings);
  // Headers may hold the credentials of the agent's own provider.
  const isForeign = readProvider(name) !== readProvider(modelName(conversation.settings.model));
  return { ...request, ...(isForeign && { headers: {} }), maxOutputTokens, abortSignal: signal };
}

/** Returns Cadre's paragraphs with the memory that the call had. In a chat, it depends on the call's messages. */
async function withRecordedMemory(
  paragraphs: readonly string[],
  { step, call }: CheckedCall,
): Promise<readonly string[]> {
  const isMemory = (paragraph: string): boolean => paragraph.startsWith(MEMORY_RULE);
  if (call.entry.system === undefined || !paragraphs.some(isMemory)) return paragraphs;
  const texts = await step.readInstructions(call.entry);
  const recorded = texts.flatMap((text) => text.split('\n\n')).findLast(isMemory);
  return recorded === undefined ? paragraphs : paragraphs.with(paragraphs.findIndex(isMemory), recorded);
}

/** Returns the agent's settings for one call, without its hooks. */
function makeSettings(
  conversation: LocalConversation,
  { messages, state }: RecordedConversation,
  maxSteps: number,
): LoopSettings {
  const { settings, delegation } = conversation;
  const offered = Object.entries({ ...settings.tools, ...delegation?.tools });
  const tools: ToolSet = Object.fromEntries(
    offered.map(([name, tool]) => [name, omitFunctions(tool, DESCRIBING)]),
  );
  const hasTools = settings.tools !== undefined || offered.length > 0;
  const whole = completeInstructions(settings.instructions, conversation, hasTools, messages);
  const reason = lastCallReason({ ...state, left: state.left + maxSteps - state.maxSteps }, hasTools);
  return {
    ...omitFunctions(settings),
    ...omitUndefined({
      tools: hasTools ? tools : undefined,
      instructions: reason === undefined ? whole : withLastCallRule(whole, reason),
      activeTools: reason === undefined ? undefined : [],
      experimental_download: settings.experimental_download && refuseDownloads,
      telemetry: { isEnabled: false },
    }),
    maxRetries: 0,
  };
}

function omitFunctions<Fields extends object>(fields: Fields, kept: readonly string[] = []): Fields {
  const entries = Object.entries(fields).filter(
    ([name, value]) => typeof value !== 'function' || kept.includes(name),
  );
  return Object.fromEntries(entries) as Fields;
}

async function refuseDownloads(files: readonly unknown[]): Promise<never[]> {
  if (files.length === 0) return [];
  throw new Error('A file needs `experimental_download`, which a rehearsal does not run');
}

function captureRequest(
  { loop }: LocalConversation,
  settings: LoopSettings,
  target: Pick<LanguageModelV3, 'provider' | 'modelId' | 'supportedUrls'>,
  options: { readonly messages: ModelMessage[]; readonly abortSignal: AbortSignal },
): Promise<Request> {
  return new Promise((resolve, reject) => {
    const capture = (request: Request): Promise<never> => {
      resolve(request);
      return Promise.reject(new Error('A rehearsal sends the request itself'));
    };
    const model: LanguageModelV3 = {
      specificationVersion: 'v3',
      ...target,
      doGenerate: capture,
      doStream: capture,
    };
    loop({ ...settings, model, prepareCall: (call) => call })
      .generate(options)
      .then(() => reject(new Error('The agent has not called its model')), reject);
  });
}

/** Replaces the local instructions, tools and options by the recorded ones. Headers are never recorded. */
async function restoreRecorded(today: Request, { step, call: { entry } }: CheckedCall): Promise<Request> {
  const settings = step.findSettings(entry);
  if (settings === undefined && entry.settings !== undefined && entry.settings.hash !== hashSettings(today))
    throw new Unrehearsable('requestNotRecorded');
  // The record lacks the options of system messages, such as marks for the cache.
  const local = today.prompt.filter((message) => message.role === 'system');
  const texts = await step.readInstructions(entry);
  const system = texts.map((content, index) => ({ ...local[index], role: 'system' as const, content }));
  return {
    ...(settings ?? today),
    ...omitUndefined({ headers: today.headers }),
    prompt: [...system, ...today.prompt.filter(({ role }) => role !== 'system')],
  };
}
