import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
} from '@ai-sdk/provider';
import type { RecordedCalls } from '../../activities/calls/call';
import type { PlacedCall } from '../../activities/calls/placed-call';
import type { ModelScope } from '../../activities/attempt/attempt-models';
import type { LanguageModelOption } from '../../activities/model-access';
import { CadreError } from '../../core/errors/failures';
import {
  MODEL_OBJECTS,
  hasMiddleware,
  isModelObject,
  modelName,
  openModelObject,
} from '../providers/model-object';
import { checkModelName, openModel, requireModel } from '../providers/providers';
import { priceOf } from '../cost/prices';
import type { OpenModel } from '../call/send-call';
import { filterWarnings } from '../call/warnings';
import { isProviderPart, readsProviderParts } from '../providers/provider-parts';
import { withSdkFiles } from '../providers/sdk-files';
import { isInsideToolStep } from '../tools/tool-context';
import { isInsideTool } from '../tools/tool-questions';
import { openLiveStream } from './live-stream';
import { toStreamResult } from './answer-stream';
import { callForFramework } from './framework-call';
import { guardedCalls, requestSignal } from './guarded-calls';
import type { OpenCalls } from './open-calls';
import { isRecord } from '../../core/values/json';

/**
 * Implements `context.model`. The text of a streamed call goes to the task's readers at once. The framework gets
 * the answer after it is recorded, so it never runs a tool for an answer that a retry could lose.
 * Inside a tool, the caller gets the text at once, and the task's readers get nothing.
 */
export function frameworkModel(
  option: LanguageModelOption | undefined,
  scope: ModelScope,
  calls: OpenCalls,
): LanguageModelV3 {
  const { context } = scope;
  const model = checked(option ?? requireModel());
  const name = modelName(model);
  const opened = typeof model === 'string' ? openModel(model) : Promise.resolve(model);
  const isOfTool = isToolRunning();
  const isPrivate = (): boolean => isOfTool || isToolRunning();
  const request = async (
    options: LanguageModelV3CallOptions,
    stream: OpenModel['stream'],
  ): Promise<LanguageModelV3GenerateResult> => {
    const signal = requestSignal(scope, options.abortSignal);
    const guarded = guardedCalls(scope, signal);
    const stable: RecordedCalls = {
      run: <Result>(call: PlacedCall<Result>) => {
        const identified: PlacedCall<Result> = {
          ...call,
          request: stableRequest(call.request),
          listEarlierRequests: (prompts) => call.listEarlierRequests?.(prompts).map(stableRequest) ?? [],
        };
        return guarded.run(identified);
      },
    };
    const open = {
      name,
      model: await opened,
      listed: priceOf(name),
      hasMiddleware: hasMiddleware(option ?? name),
      isByName: typeof model === 'string',
      stream,
    };
    const own = { ...context, calls: stable, signal, ...(isPrivate() && { stream: () => undefined }) };
    const whole = await callForFramework(open, { ...options, abortSignal: signal }, own);
    return { ...whole, content: whole.content.filter((part) => isReadable(part, options)) };
  };
  const answer: typeof request = (options, stream) =>
    calls.run(
      () => request(options, stream),
      () => options.abortSignal?.aborted === true,
    );
  const streamToTool = (options: LanguageModelV3CallOptions): ReturnType<typeof openLiveStream> => {
    // Such an answer may come as a tool call, which replaces the text before it.
    const mayChange = options.responseFormat?.type === 'json' && Boolean(options.tools?.length);
    return openLiveStream((onPiece) =>
      answer(options, (part) => {
        if (!mayChange && isReadable(part, options))
          onPiece(part.type === 'stream-start' ? filterWarnings(part, options) : part);
      }),
    );
  };
  return withSdkFiles({
    specificationVersion: 'v3',
    provider: typeof model === 'string' ? name.slice(0, name.indexOf('/')) : model.provider,
    modelId: name.slice(name.indexOf('/') + 1),
    // If the model cannot be opened, its first call reports the reason.
    supportedUrls: opened.then(({ supportedUrls }) => supportedUrls).catch(() => ({})),
    doGenerate: (options) => answer(options, false),
    doStream: async (options) =>
      isPrivate() ? { stream: await streamToTool(options) } : toStreamResult(await answer(options, true)),
  });
}

function isReadable(part: { readonly type: string }, request: LanguageModelV3CallOptions): boolean {
  return !isProviderPart(part) || readsProviderParts(request);
}

function isToolRunning(): boolean {
  return isInsideTool() || isInsideToolStep();
}

function checked(model: LanguageModelOption): string | LanguageModelV3 {
  if (typeof model === 'string') return checkModelName(model);
  if (isModelObject(model) && typeof model.doGenerate === 'function') return openModelObject(model);
  throw new CadreError(
    'ModelUnknown',
    `Expected the argument of context.model to be provider/model, or ${MODEL_OBJECTS}`,
  );
}

/**
 * Returns a request without the fields that frameworks set differently in each run, so that a retry finds its
 * record. Ids of tool calls become numbers, results are sorted by them, and metadata of messages is left out.
 */
function stableRequest(request: unknown): unknown {
  if (!isRecord(request) || !Array.isArray(request['prompt'])) return request;
  const numbers = new Map<unknown, number>();
  const partOf = ({
    providerOptions: _metadata,
    ...part
  }: Record<string, unknown>): Record<string, unknown> => {
    const { toolCallId: id } = part;
    if (id === undefined) return part;
    if (!numbers.has(id)) numbers.set(id, numbers.size);
    return { ...part, toolCallId: numbers.get(id) };
  };
  const prompt = (request['prompt'] as Record<string, unknown>[]).map(({ role, content }) => {
    if (!Array.isArray(content)) return { role, content };
    const parts = (content as Record<string, unknown>[]).map(partOf);
    if (role === 'tool') parts.sort((one, other) => Number(one['toolCallId']) - Number(other['toolCallId']));
    return { role, content: parts };
  });
  const { includeRawChunks: _raw, ...rest } = request;
  return { ...rest, prompt };
}
