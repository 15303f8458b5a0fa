/**
 * Converts files for a caller that takes a version 3 model for one of version 4. Cadre's own loop does so. So do early
 * releases of AI SDK 7, such as 7.0.77, whose proxy converts nothing.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3StreamPart,
} from '@ai-sdk/provider';
import { isRecord, valueAt } from '../../core/values/json';

/** Returns a model that takes and returns files in the form that its caller uses. */
export function withSdkFiles(model: LanguageModelV3): LanguageModelV3 {
  return {
    ...model,
    async doGenerate(request) {
      if (!isVersion4(this)) return model.doGenerate(request);
      const answer = await model.doGenerate(unwrapFiles(request));
      return { ...answer, content: answer.content.map(wrapFile) };
    },
    async doStream(request) {
      if (!isVersion4(this)) return model.doStream(request);
      const answer = await model.doStream(unwrapFiles(request));
      const wrapped = new TransformStream<LanguageModelV3StreamPart, LanguageModelV3StreamPart>({
        transform: (part, controller) => controller.enqueue(wrapFile(part)),
      });
      return { ...answer, stream: answer.stream.pipeThrough(wrapped) };
    },
  };
}

function isVersion4(model: { readonly specificationVersion: string } | undefined): boolean {
  return model?.specificationVersion === 'v4';
}

function wrapFile<Part extends { readonly type: string; readonly data?: unknown }>(part: Part): Part {
  return part.type === 'file' ? { ...part, data: { type: 'data', data: part.data } } : part;
}

function unwrapFiles(request: LanguageModelV3CallOptions): LanguageModelV3CallOptions {
  const prompt = request.prompt.map((message) =>
    message.role === 'system' ? message : { ...message, content: message.content.map(unwrapPart) },
  );
  return { ...request, prompt } as LanguageModelV3CallOptions;
}

function unwrapPart(part: {
  readonly type: string;
  readonly data?: unknown;
  readonly output?: unknown;
}): object {
  const { type, data, output } = part;
  if (type === 'file' && isRecord(data)) return { ...part, data: data['data'] ?? data['url'] ?? data };
  if (!isRecord(output) || output['type'] !== 'content') return part;
  const value = (output['value'] as Record<string, unknown>[]).map(unwrapResultPart);
  return { ...part, output: { ...output, value } };
}

function unwrapResultPart(part: Record<string, unknown>): object {
  const { data: wrapped, ...rest } = part;
  const url = valueAt(wrapped, ['url']);
  if (url instanceof URL) return { ...rest, type: 'file-url', url: url.href };
  const data = valueAt(wrapped, ['data']) as string | Uint8Array | undefined;
  if (data === undefined) return part;
  return {
    ...rest,
    type: 'file-data',
    data: typeof data === 'string' ? data : Buffer.from(data).toString('base64'),
  };
}
