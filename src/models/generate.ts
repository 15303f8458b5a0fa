import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { AgentContext } from '../activities/agent-context';
import { refuseUnknownOptions } from '../core/errors/ignored-options';
import { converse } from './conversation';
import { type AcceptedModel, languageModel, modelName, refuseOutdatedModel } from './providers/model-object';
import { isReasoningModel } from './cost/output-tokens';
import { type ProviderOptions, checkProviderOptions } from './providers/provider-options';
import { requireModel } from './providers/providers';
import { structured } from './output/structured';
import { ToolRun } from './tools/tool-run';
import { omitUndefined } from '../core/values/omit-undefined';
import { NO_MODELS } from '../activities/attempt/attempt-models';
import { readAttemptState } from '../activities/attempt/attempt-state';
import { refuseCall } from '../activities/delegation/agent-calls';
import { scopeFields } from '../core/task/task-scope';
import { createOwnLoop } from './loop/own-loop';
import { PartList } from './loop/part-list';
import { SteeringPart } from './steering/steering-part';
import { StepTranscript } from './loop/transcript';
import type { Model } from './loop/conversation-options';
import { Learning, NO_KNOWLEDGE } from '../activities/crdt/learning';
import { markUnlessWorded } from './call/conversation-wordings';

/** Options of {@link generate}. */
export interface Generation<Value, Chosen = Model> {
  /** `provider/model`, or a model object of the AI SDK. Default: CADRE_MODEL. */
  readonly model?: Chosen;
  /** System prompt: the task of the model. */
  readonly system: string;
  /** User prompt: the material for the task. Pass untrusted text through `untrusted`. */
  readonly prompt: string;
  /** Standard Schema of the answer. If it has a JSON schema, the prompt includes it. */
  readonly output: StandardSchemaV1<unknown, Value>;
  /**
   * Checks a value that matches the schema. Returns the problem, which is sent to the model, or undefined.
   */
  readonly check?: (value: Value) => string | undefined | Promise<string | undefined>;
  /** Maximum number of tokens per answer. Default: as in `modelAgent`. */
  readonly maxOutputTokens?: number;
  /**
   * Upper bound for the length of the answer, without reasoning. Models that do not reason get this limit,
   * since a weak model may otherwise repeat itself for minutes. Default: no such limit.
   */
  readonly answerTokens?: number;
  /** Default: set by the provider. */
  readonly temperature?: number;
  /** Options for the provider, as in the AI SDK. Default: none. */
  readonly providerOptions?: ProviderOptions;
  /** Streams the answer. Default: true if `model` is a name. */
  readonly stream?: boolean;
}

/**
 * Returns one answer of a model as JSON that matches a schema. An answer that does not match is sent back
 * with the reason, at most twice. All calls are recorded. Throws ModelOutputInvalid, ModelRefused,
 * ModelUnavailable, ModelUnknown, ModelKeyMissing, BudgetReached.
 */
export async function generate<Value>(
  given: Omit<AgentContext, 'call' | 'context' | 'knowledge' | keyof typeof NO_MODELS> &
    Partial<Record<'knowledge', object>>,
  generation: Generation<Value, AcceptedModel>,
): Promise<Value> {
  // The conversation has no tools, so it needs no knowledge.
  const { knowledge } = new Learning(NO_KNOWLEDGE);
  const context = { call: refuseCall, ...NO_MODELS, ...scopeFields({}), ...given, knowledge };
  refuseUnknownOptions('generate', generation, {
    model: true,
    system: true,
    prompt: true,
    output: true,
    check: true,
    answerTokens: true,
    maxOutputTokens: true,
    temperature: true,
    providerOptions: true,
    stream: true,
  });
  const { model = requireModel() } = generation;
  refuseOutdatedModel(model);
  const {
    system,
    prompt,
    output,
    check,
    answerTokens,
    maxOutputTokens = isReasoningModel(modelName(languageModel(model))) ? undefined : answerTokens,
    temperature,
    providerOptions,
    stream,
  } = generation;
  checkProviderOptions('`generate`', providerOptions);
  markUnlessWorded(prompt);
  const asked = structured(context, '`generate`', output, check);
  const attempt = readAttemptState(context);
  return converse({
    transcript: new StepTranscript(context),
    context,
    attempt,
    tools: new ToolRun(context, attempt),
    parts: new PartList([new SteeringPart(context)]),
    rights: () => ({}),
    hasOwnLoop: true,
    loop: createOwnLoop,
    settings: {
      model: languageModel(model),
      instructions: system,
      output: asked.output,
      ...omitUndefined({ maxOutputTokens, temperature, providerOptions }),
    },
    system: asked.paragraphs,
    prompt,
    maxSteps: CALLS_MAXIMUM,
    ...omitUndefined({ stream }),
    read: (_answer, text) => asked.read(text),
  });
}

/** One answer and two repairs. */
const CALLS_MAXIMUM = 3;
