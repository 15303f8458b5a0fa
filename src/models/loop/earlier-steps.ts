/** Rebuilds the steps of earlier attempts in the form of the AI SDK, for an agent's `prepareStep` and `stopWhen`. */
import type { LanguageModelV3GenerateResult, LanguageModelV3Usage } from '@ai-sdk/provider';
import type { LanguageModelUsage, StepResult, ToolSet } from 'ai';
import { isRecord, parseJson } from '../../core/json';
import type { FinishedStep } from '../../storage/transcript/entries';
import { mapConcurrently } from '../../util/map-concurrently';
import { withoutMarks } from '../../util/untrusted';
import type { StepTranscript } from './transcript';
import { omitUndefined } from '../../core/omit-undefined';

type Step = StepResult<ToolSet>;
type Part = Step['content'][number];

const READ_AT_ONCE = 16;

export function readEarlierSteps(transcript: StepTranscript): Promise<Step[]> {
  return mapConcurrently([...transcript.steps.entries()], READ_AT_ONCE, ([number, step]) =>
    readStep(transcript, step, number),
  );
}

async function readStep(transcript: StepTranscript, step: FinishedStep, stepNumber: number): Promise<Step> {
  const answer = (await transcript.readAnswer(step.answer)) as LanguageModelV3GenerateResult;
  const end = Math.min(step.at + 2, transcript.steps[stepNumber + 1]?.at ?? Infinity);
  const messages = transcript.messages.slice(step.at, end).filter(({ role }) => role !== 'user');
  const said = answer.content.map((part) =>
    part.type === 'tool-call'
      ? { ...part, input: parseJson(part.input, {}) }
      : part.type === 'tool-result'
        ? { ...part, output: part.result, providerExecuted: true }
        : part,
  ) as Part[];
  const toolCalls = said.filter((part) => part.type === 'tool-call');
  const shown = messages.flatMap((message) => (message.role === 'tool' ? message.content : []));
  const results = shown.map(async (part): Promise<Part[]> => {
    if (part.type !== 'tool-result') return [];
    const { toolCallId, toolName, output } = part;
    const call = {
      toolCallId,
      toolName,
      input: toolCalls.find((one) => one.toolCallId === toolCallId)?.input,
    };
    const value = 'value' in output ? withoutMarks(output.value) : undefined;
    if (output.type.startsWith('error')) return [{ type: 'tool-error', ...call, error: value }];
    const key = step.tools?.find((tool) => tool.toolCallId === toolCallId)?.keys.at(-1);
    const ran = key === undefined ? undefined : await transcript.readResult(key);
    return [
      { type: 'tool-result', ...call, output: isRecord(ran) && 'output' in ran ? ran['output'] : value },
    ];
  });
  const content = [...said, ...(await Promise.all(results)).flat()];
  const reasoning = content.filter((part) => part.type === 'reasoning');
  const toolResults = content.filter((part) => part.type === 'tool-result');
  const { id = '', modelId = '', timestamp = 0 } = answer.response ?? {};
  const [provider = ''] = transcript.modelOf(step.answer).split('/');
  return {
    stepNumber,
    model: { provider, modelId },
    content,
    text: content.map((part) => (part.type === 'text' ? part.text : '')).join(''),
    reasoning,
    reasoningText: reasoning.length === 0 ? undefined : reasoning.map(({ text }) => text).join(''),
    files: [],
    sources: content.filter((part) => part.type === 'source'),
    toolCalls,
    staticToolCalls: toolCalls,
    dynamicToolCalls: [],
    toolResults,
    staticToolResults: toolResults,
    dynamicToolResults: [],
    finishReason: answer.finishReason.unified,
    rawFinishReason: answer.finishReason.raw,
    usage: toUsage(answer.usage),
    warnings: [],
    request: {},
    response: { id, modelId, timestamp: new Date(timestamp), messages },
    providerMetadata: answer.providerMetadata,
  } as unknown as Step;
}

function toUsage({ inputTokens: input, outputTokens: output }: LanguageModelV3Usage): LanguageModelUsage {
  return {
    inputTokens: input.total,
    inputTokenDetails: {
      noCacheTokens: input.noCache,
      cacheReadTokens: input.cacheRead,
      cacheWriteTokens: input.cacheWrite,
    },
    outputTokens: output.total,
    outputTokenDetails: { textTokens: output.text, reasoningTokens: output.reasoning },
    totalTokens: (input.total ?? 0) + (output.total ?? 0),
    ...omitUndefined({ reasoningTokens: output.reasoning, cachedInputTokens: input.cacheRead }),
  };
}
