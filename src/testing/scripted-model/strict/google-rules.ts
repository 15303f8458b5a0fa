/** Requests that Google's Chat Completions API refuses. */
import { partTypesOf, textOf } from '../request';
import { type ProviderRules, lacks } from './provider-rules';
import { googleRefusal } from './refusals';

/** Types of content parts. A PDF is accepted only as a data URL in `image_url`. */
const PARTS: readonly string[] = ['text', 'image_url', 'input_audio'];

export const GOOGLE: ProviderRules = {
  name: 'google',
  retired: (model) =>
    googleRefusal(
      `This model models/${model} is no longer available. Please update your code to use a newer model for the latest features and improvements.`,
      404,
    ),
  loneSurrogate: () => googleRefusal('Invalid JSON payload received. Invalid unicode code point.'),
  unpairedTools: ({ kind }) =>
    googleRefusal(
      kind === 'calls'
        ? 'Please ensure that the number of function response parts is equal to the number of function call parts of the function call turn.'
        : 'Please ensure that function response turn comes immediately after a function call turn.',
    ),
  check: ({ body }, { efforts, inputs }) => {
    const effort = body['reasoning_effort'];
    if (lacks(efforts, effort)) {
      throw googleRefusal(
        effort === 'none'
          ? 'Budget 0 is invalid. This model only works in thinking mode.'
          : `Thinking level ${textOf(effort).toUpperCase()} is not supported for this model. Please retry with other thinking level.`,
      );
    }
    const types = partTypesOf(body);
    const invalid = types.find((type) => !PARTS.includes(type));
    if (invalid !== undefined) throw googleRefusal(`Invalid content part type: ${invalid}`);
    if (types.includes('input_audio') && lacks(inputs, 'audio')) {
      throw googleRefusal('Audio input modality is not enabled for this model');
    }
    return {};
  },
};
