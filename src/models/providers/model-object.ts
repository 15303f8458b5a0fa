/**
 * Supports model objects of the AI SDK. Cadre records requests and answers in version 3 of the model interface, which is
 * that of `ai` 6. So a model of `ai` 7 gets an adapter.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
  LanguageModelV3Message,
  LanguageModelV3StreamPart,
} from '@ai-sdk/provider';
import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';
import { withErrorBodies } from './error-body';
import { generateWithDefaults } from './missing-fields';
import { hasStoredTools, withErrorsAsText, withStrictSchemas, withoutStorage } from './openai-model';
import { forVersion6 } from './version6-model';

/** A model of `ai` 6 or 7. Its options and results differ between patch versions, so they have no types here. */
export interface ModelObject {
  readonly specificationVersion: 'v3' | 'v4';
  readonly provider: string;
  readonly modelId: string;
  readonly supportedUrls: LanguageModelV3['supportedUrls'];
  // oxlint-disable-next-line typescript/no-explicit-any -- its options and results are typed by a package that is not installed.
  doGenerate(options: any): PromiseLike<any>;
  // oxlint-disable-next-line typescript/no-explicit-any -- as above.
  doStream(options: any): PromiseLike<any>;
}

/**
 * The values of `model` that functions accept. The SDK's type `LanguageModel` includes models of AI SDK 5, which are
 * refused at run time. Programs also read the exported options, so those do not have this type.
 */
export type AcceptedModel =
  | string
  | ModelObject
  | (Omit<ModelObject, 'specificationVersion'> & { readonly specificationVersion: 'v2' });

/** Description of the values that {@link isModelObject} accepts, for error messages. */
export const MODEL_OBJECTS = 'a model of AI SDK 6 or 7';

export function isModelObject(model: unknown): model is ModelObject {
  return (
    isRecord(model) && (model['specificationVersion'] === 'v3' || model['specificationVersion'] === 'v4')
  );
}

/** Description of a value for which {@link isOutdatedModel} is true, for the end of an error message. */
export const OUTDATED_MODEL = 'a model of AI SDK 5. Update its provider package';

export function isOutdatedModel(model: unknown): model is { readonly specificationVersion: 'v2' } {
  return isRecord(model) && model['specificationVersion'] === 'v2';
}

/** Throws ModelUnknown for a model of AI SDK 5. */
export function refuseOutdatedModel(model: AcceptedModel): asserts model is string | ModelObject {
  if (!isOutdatedModel(model)) return;
  throw new CadreError(
    'ModelUnknown',
    `Expected \`model\` to be provider/model, or ${MODEL_OBJECTS}, got ${OUTDATED_MODEL}`,
  );
}

/** Marks a model object that Cadre has made. A registered symbol, because a project may use another copy of Cadre. */
export const OWN_MODEL: unique symbol = Symbol.for('cadre.own-model');

/** Returns true for a model that Cadre opens, and false for a model object of the user. */
export function isOwnModel(model: string | object): boolean {
  return typeof model === 'string' || OWN_MODEL in model;
}

/** Marks the adapter of a model with middleware. */
const MIDDLEWARE = Symbol.for('cadre.model-middleware');

/** Returns true for a result of `wrapLanguageModel`. It has no mark, so this looks for a literal that minifiers keep. */
export function hasMiddleware(model: string | object): boolean {
  if (typeof model === 'string') return false;
  return MIDDLEWARE in model || /\btype:\s*["'`]generate["'`]/.test(String(Reflect.get(model, 'doGenerate')));
}

/** Marks the adapter of a user's model of `ai` 7. */
const ADAPTER = Symbol.for('cadre.model-adapter');

/** Returns true if a user's model of `ai` 7 gets the requests of `model`. */
export function isAdapter(model: LanguageModelV3): boolean {
  return ADAPTER in model;
}

/** Returns `model` with the interface of `ai` 6. Returns names unchanged. */
export function languageModel<Name extends string>(model: Name | ModelObject): Name | LanguageModelV3 {
  return typeof model === 'object' && model.specificationVersion === 'v4'
    ? Object.assign(asVersion3(model), { [ADAPTER]: true })
    : (model as Name | LanguageModelV3);
}

/** Returns `model` with JSON schemas converted to a form that its provider accepts, and without stored answers. */
export function openModelObject(model: ModelObject): LanguageModelV3 {
  const adapted = languageModel<never>(withErrorBodies(model));
  const strict = withStrictSchemas(isAdapter(adapted) || isOwnModel(model) ? adapted : forVersion6(adapted));
  const opened = model.provider.endsWith('.responses') ? withoutStorage(strict, hasStoredTools) : strict;
  return isAdapter(adapted) ? Object.assign(opened, { [ADAPTER]: true }) : opened;
}

/** Adapts a model of `ai` 7. The parts of an answer that only its interface has pass unchanged. */
export function asVersion3(model: ModelObject): LanguageModelV3 {
  return {
    specificationVersion: 'v3',
    provider: model.provider,
    modelId: model.modelId,
    supportedUrls: model.supportedUrls,
    ...(hasMiddleware(model) && { [MIDDLEWARE]: true }),
    doGenerate: async (options) => {
      const answer = (await generateWithDefaults(
        model,
        optionsOf(options, model),
      )) as LanguageModelV3GenerateResult;
      return {
        ...answer,
        content: answer.content.map(withPlainData),
        finishReason: finishReasonOf(answer.finishReason),
      };
    },
    doStream: async (options) => {
      const answer = (await model.doStream(optionsOf(options, model))) as Awaited<
        ReturnType<LanguageModelV3['doStream']>
      >;
      const parts = new TransformStream<LanguageModelV3StreamPart, LanguageModelV3StreamPart>({
        transform(part, controller) {
          if (isStreamDetail(part)) return;
          const finish =
            part.type === 'finish' ? { ...part, finishReason: finishReasonOf(part.finishReason) } : part;
          controller.enqueue(withPlainData(finish));
        },
      });
      return { ...answer, stream: answer.stream.pipeThrough(parts) };
    },
  };
}

/** Returns true for an event that describes only the stream. The whole answer has no such part. */
function isStreamDetail({ type, kind }: { readonly type: string; readonly kind?: unknown }): boolean {
  return type === 'ping' || kind === 'anthropic.message_start';
}

/** Converts the finish reason. Only version 4 has `interrupted`, for a stream that ended without a reason. */
function finishReasonOf({
  unified,
  raw,
}: {
  readonly unified: string;
  readonly raw: string | undefined;
}): LanguageModelV3GenerateResult['finishReason'] {
  if (unified === 'interrupted') return { unified: 'error', raw: unified };
  return { unified: unified as LanguageModelV3GenerateResult['finishReason']['unified'], raw };
}

/** Converts the data of a file. Version 4 wraps it in an object with its type. */
function withPlainData<Part extends { readonly type: string }>(part: Part): Part {
  const { data } = part as { data?: unknown };
  if (part.type !== 'file' || !isRecord(data) || typeof data['type'] !== 'string') return part;
  return { ...part, data: data['data'] ?? String(data['url']) };
}

function optionsOf({ prompt, ...options }: LanguageModelV3CallOptions, { provider }: ModelObject): unknown {
  return { ...options, prompt: withErrorsAsText(prompt, provider).map(messageOf) };
}

function messageOf(message: LanguageModelV3Message): unknown {
  if (message.role === 'system') return message;
  return { ...message, content: message.content.map(partOf) };
}

function partOf(part: Exclude<LanguageModelV3Message['content'], string>[number]): unknown {
  if ('data' in part) return { ...part, data: dataOf(part.data) };
  if (part.type !== 'tool-result' || part.output.type !== 'content') return part;
  const value = part.output.value.map((one) => {
    switch (one.type) {
      case 'file-data':
      case 'image-data':
        return { ...one, type: 'file', data: dataOf(one.data) };
      case 'file-url':
      case 'image-url': {
        const { url, ...rest } = one;
        return { ...rest, type: 'file', data: dataOf(new URL(url)), mediaType: mediaTypeOf(one) };
      }
      case 'file-id':
      case 'image-file-id': {
        const { fileId: reference, ...rest } = one;
        if (typeof reference === 'string') return one;
        return { ...rest, type: 'file', data: { type: 'reference', reference }, mediaType: mediaTypeOf(one) };
      }
      default:
        return one;
    }
  });
  return { ...part, output: { ...part.output, value } };
}

function mediaTypeOf(part: {
  readonly type: string;
  readonly mediaType?: string | undefined;
  readonly url?: string;
}): string {
  const isPicture = part.type.startsWith('image') || isPictureUrl(part.url);
  return part.mediaType ?? (isPicture ? 'image' : 'application/octet-stream');
}

/** AI SDK 7 removes the media type of a URL in a tool's result before it calls a model of version 6. */
export function isPictureUrl(url: unknown): boolean {
  return typeof url === 'string' && /^[^?#]*\.(?:png|jpe?g|gif|webp)(?:$|[?#])/i.test(url);
}

function dataOf(data: string | Uint8Array | URL): unknown {
  // Version 3 has no form for references and inline text, so AI SDK 7 passes them on as they are.
  if (typeof data === 'object' && 'type' in data) return data;
  return data instanceof URL ? { type: 'url', url: data } : { type: 'data', data };
}

/** Returns the `provider/model` under which a model is billed and shown. */
export function modelName(model: string | { readonly provider: string; readonly modelId: string }): string {
  if (typeof model === 'string') return model;
  const [provider] = model.provider.split('.');
  return `${provider}/${model.modelId}`;
}
