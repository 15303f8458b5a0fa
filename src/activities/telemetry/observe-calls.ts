/** Reports calls of models and tools. Only `run` is observed, so a call with a recorded result reports nothing. */
import type { Span, SpanOptions } from '@opentelemetry/api';
import { MICRO, type ModelUsage, readUsage, wholeAmounts } from '../../core/budget/usage';
import { otelApi } from '../../util/otel-api';
import type { Call, RecordedCalls } from '../calls/call';
import type { CallFacts, CallTrace } from './call-trace';
import { observedWork } from './observe-attempt';
import { type WorkEnd, addContent, endOfError, endSpan, inSpan } from './spans';
import { telemetry } from './telemetry';
import { omitUndefined } from '../../core/values/omit-undefined';

/** Names of providers in the GenAI conventions, if they differ from Cadre's. */
const PROVIDERS = new Map([
  ['google', 'gcp.gemini'],
  ['vertex', 'gcp.vertex_ai'],
  ['amazon-bedrock', 'aws.bedrock'],
  ['azure', 'azure.ai.openai'],
  ['mistral', 'mistral_ai'],
  ['xai', 'x_ai'],
]);

/** Returns `call` with a span and metrics. `payer`: the agent that makes it, if it is not the attempt's. */
export function observedCall<Result>(call: Call<Result>, payer?: string): Call<Result> {
  const { tracing, metrics } = telemetry;
  if ((tracing === undefined && metrics === undefined) || call.trace === false) return call;
  const { agent: own = 'other', thread } = observedWork.getStore() ?? {};
  const trace = call.trace ?? defaultTrace(call);
  const [name, options] = describeSpan(call, trace, thread);
  return {
    ...call,
    run: (reserved) =>
      inSpan(name, options, async (span) => {
        const began = performance.now();
        const end = (how: WorkEnd): void => {
          endSpan(span, how);
          if (call.kind === 'tool') metrics?.toolCalled(call.name, how.outcome);
          else metrics?.modelCalled(call.name, how.outcome, (performance.now() - began) / 1000);
        };
        describe(span, trace.request);
        try {
          const result = await call.run(reserved);
          const { error } = describe(span, () => trace.result?.(result));
          const usage = usageOf(call, result);
          if (usage !== undefined) metrics?.used(payer ?? own, usage);
          if (usage !== undefined) addUsage(span, usage);
          end(
            error === undefined
              ? { outcome: 'completed' }
              : { outcome: 'failed', type: 'ToolError', message: error },
          );
          return result;
        } catch (error) {
          end(endOfError(error));
          throw error;
        }
      }),
  };
}

/** Returns `calls` with spans and metrics, for the agent `payer`. */
export function observedCalls(calls: RecordedCalls, payer: string): RecordedCalls {
  const progress = calls.progress?.bind(calls);
  return { run: (call) => calls.run(observedCall(call, payer)), ...omitUndefined({ progress }) };
}

function defaultTrace<Result>({ kind }: Call<Result>): CallTrace<Result> {
  // The request may contain more than the arguments, such as the environment of a program.
  return kind === 'tool'
    ? { result: (result) => ({ content: () => ({ 'gen_ai.tool.call.result': result }) }) }
    : {};
}

function describeSpan<Result>(
  { kind, name }: Call<Result>,
  { operation }: CallTrace<Result>,
  thread: string | undefined,
): [name: string, options: SpanOptions] {
  if (kind === 'tool')
    return [
      `execute_tool ${name}`,
      { attributes: { 'gen_ai.operation.name': 'execute_tool', 'gen_ai.tool.name': name } },
    ];
  const slash = name.indexOf('/');
  const [provider, model] = [name.slice(0, Math.max(0, slash)), name.slice(slash + 1)];
  const attributes = {
    'gen_ai.operation.name': operation ?? 'chat',
    'gen_ai.provider.name': PROVIDERS.get(provider) ?? (provider || undefined),
    'gen_ai.request.model': model,
    'gen_ai.conversation.id': thread,
  };
  const client = telemetry.tracing === undefined ? {} : { kind: otelApi().SpanKind.CLIENT };
  return [`${operation ?? 'chat'} ${model}`, { attributes, ...client }];
}

/** Adds facts to the span. Never throws, because the call would lose a result that it has paid for. */
function describe(span: Span | undefined, read: (() => CallFacts | undefined) | undefined): CallFacts {
  try {
    const facts = read?.() ?? {};
    span?.setAttributes(facts.attributes ?? {});
    if (facts.content !== undefined) addContent(span, facts.content);
    return facts;
  } catch {
    return {};
  }
}

/** Returns undefined for invalid usage, which the recording of the call reports. */
function usageOf<Result>(call: Call<Result>, result: Result): ModelUsage | undefined {
  try {
    const given = call.usageOf?.(result);
    return given && readUsage([wholeAmounts(given)])?.[0];
  } catch {
    return undefined;
  }
}

function addUsage(span: Span | undefined, usage: ModelUsage): void {
  span?.setAttributes({
    'gen_ai.usage.input_tokens': usage.inputTokens,
    'gen_ai.usage.cache_read.input_tokens': usage.cachedTokens,
    'gen_ai.usage.output_tokens': usage.outputTokens,
    'cadre.cost.usd': usage.unpriced ? undefined : usage.microUsd / MICRO,
  });
}
