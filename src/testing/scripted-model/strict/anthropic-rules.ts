/** Requests that Anthropic's Messages API refuses. */
import { valueAt } from '../../../core/values/json';
import type { ModelFacts } from '../../../models/model-facts';
import { BadRequest, listOf, textOf } from '../request';
import { checkBoundThinking } from './bound-thinking';
import { checkClaudeIds } from './history-rules';
import { type ProviderRules, lacks } from './provider-rules';
import { checkClaudeSchemas } from './schema-rules';

/** Fable and Mythos since 5.1, Opus and Sonnet since 5.5. */
const REFUSES_FORCED_TOOL = /^claude-(?:(?:fable|mythos)-5-[1-9]|(?:opus|sonnet)-5-[5-9])(?!\d)/;

export const ANTHROPIC: ProviderRules = {
  name: 'anthropic',
  retired: (model) => new BadRequest(`model: ${model}`, { status: 404 }),
  loneSurrogate: (half, index) =>
    new BadRequest(
      `The request body is not valid JSON: ${half === 'high' ? 'no low' : 'invalid high'} surrogate in string: line 1 column ${index + 1} (char ${index})`,
    ),
  unpairedTools: ({ kind, ids }, { body }) => {
    const field = `"${kind === 'calls' ? 'id' : 'tool_use_id'}":${JSON.stringify(ids[0])}`;
    const index = listOf(body['messages']).findLastIndex((message) =>
      JSON.stringify(message).includes(field),
    );
    return new BadRequest(
      kind === 'calls'
        ? `messages.${index}: \`tool_use\` ids were found without \`tool_result\` blocks immediately after: ${ids.join(', ')}. Each \`tool_use\` block must have a corresponding \`tool_result\` block in the next message.`
        : `messages.${index}: unexpected \`tool_use_id\` found in \`tool_result\` blocks: ${ids.join(', ')}. Each \`tool_result\` block must have a corresponding \`tool_use\` block in the previous message.`,
    );
  },
  check: (request, facts, betas) => {
    const { model, body } = request;
    checkClaudeIds(request);
    checkClaudeSchemas(request);
    checkEffort(valueAt(body, ['output_config', 'effort']), facts);
    checkThinkingType(valueAt(body, ['thinking', 'type']), facts);
    checkToolChoice(model, valueAt(body, ['tool_choice', 'type']));
    return checkBoundThinking(body, betas);
  },
};

/** Throws BadRequest if `type` forces a tool call and the model does not support that. */
export function checkToolChoice(model: string, type: unknown): void {
  if ((type === 'any' || type === 'tool') && REFUSES_FORCED_TOOL.test(model)) {
    throw new BadRequest('tool_choice: type "tool" and "any" are not supported for this model.');
  }
}

function checkEffort(effort: unknown, { efforts }: Partial<ModelFacts>): void {
  const levels = efforts?.filter((level) => level !== 'none');
  if (levels === undefined || !lacks(levels, effort)) return;
  throw new BadRequest(
    levels.length === 0
      ? 'This model does not support the effort parameter.'
      : `This model does not support effort level '${textOf(effort)}'. Supported levels: ${levels.toSorted().join(', ')}.`,
  );
}

function checkThinkingType(type: unknown, { efforts, thinksBetweenTools }: Partial<ModelFacts>): void {
  if (efforts === undefined) return;
  if (type === 'between_tools' && thinksBetweenTools !== true) {
    throw new BadRequest('"thinking.type.between_tools" is not supported for this model.');
  }
  if (type === 'adaptive' && efforts.length === 0) {
    throw new BadRequest('adaptive thinking is not supported on this model');
  }
  if (type !== 'disabled' || efforts.length === 0 || efforts.includes('none')) return;
  throw new BadRequest(
    thinksBetweenTools === true
      ? 'To turn thinking off on this model, send "thinking": {"type": "between_tools"} instead of {"type": "disabled"}.'
      : '"thinking.type.disabled" is not supported for this model. Use "thinking.type.adaptive" and "output_config.effort" to control thinking behavior.',
  );
}
