import type { LanguageModelV3 } from '@ai-sdk/provider';
import { OWN_MODEL } from '../../models/providers/model-object';
import { checkModelName, createModel } from '../../models/providers/providers';

/** Returns the model `name` as an object. Its requests go to the address that `start` returns on the first call. */
export function imitateModel(name: string, start: () => Promise<string>): LanguageModelV3 {
  const [provider = '', ...parts] = checkModelName(name).split('/');
  let opened: Promise<LanguageModelV3> | undefined;
  const open = (): Promise<LanguageModelV3> =>
    (opened ??= start().then((url) => createModel(name, url, 'any')));
  const model: LanguageModelV3 = {
    specificationVersion: 'v3',
    // Prompt caching depends on this id.
    provider: provider === 'anthropic' ? 'anthropic.messages' : provider,
    modelId: parts.join('/'),
    supportedUrls: {},
    doGenerate: async (options) => (await open()).doGenerate(options),
    doStream: async (options) => (await open()).doStream(options),
  };
  return Object.assign(model, { [OWN_MODEL]: true });
}
