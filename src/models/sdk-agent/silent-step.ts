/** Lets the agent's AI SDK run one step on a given answer. No provider, hook or telemetry takes part. */
import type { LanguageModelV3, LanguageModelV3GenerateResult } from '@ai-sdk/provider';
import type { ToolSet } from 'ai';
import { GLOBAL_INTEGRATIONS, aiSdk } from '../ai-sdk';
import { withSdkFiles } from '../providers/sdk-files';
import type { Answer, Loop } from '../loop/conversation-options';

export interface SilentStep {
  readonly answer: LanguageModelV3GenerateResult;
  readonly tools: ToolSet;
  /** Further settings of the SDK, such as its contexts. */
  readonly settings: object;
}

/** The agent of the current run, and its version. */
export interface RunningSdk {
  readonly agent: Loop;
  readonly isVersion7: boolean;
}

export async function runSilentStep(
  sdk: RunningSdk,
  { answer, tools, settings }: SilentStep,
): Promise<Answer> {
  const model: LanguageModelV3 = withSdkFiles({
    specificationVersion: 'v3',
    provider: 'cadre',
    modelId: 'recorded',
    supportedUrls: {},
    doGenerate: () => Promise.resolve({ ...answer, warnings: [] }),
    doStream: () => Promise.reject(new Error('A recorded answer is not streamed')),
  });
  const all = { ...settings, model, tools, stopWhen: (): boolean => true };
  const call = { prompt: 'recorded', abortSignal: new AbortController().signal };
  const { steps } = await (sdk.isVersion7
    ? new (findSdkClass(sdk.agent))({ ...all, telemetry: { isEnabled: false } }).generate(call)
    : withoutIntegrations(() => aiSdk().generateText({ ...all, ...call })));
  return steps[0] as Answer;
}

/** Returns `ToolLoopAgent` of the agent's SDK, also for a subclass. */
function findSdkClass(agent: Loop): new (settings: object) => Loop {
  let base: object = agent;
  for (let one: object | null = agent; one !== null; one = Reflect.getPrototypeOf(one))
    if (Object.hasOwn(one, 'generate')) base = one;
  return base.constructor as new (
    settings: object,
  ) => Loop;
}

/** AI SDK 6 has no setting that turns the registered integrations off. It reads them before its first `await`. */
function withoutIntegrations<Result>(start: () => Result): Result {
  const registered: unknown = Reflect.get(globalThis, GLOBAL_INTEGRATIONS);
  if (registered === undefined) return start();
  Reflect.set(globalThis, GLOBAL_INTEGRATIONS, []);
  try {
    return start();
  } finally {
    Reflect.set(globalThis, GLOBAL_INTEGRATIONS, registered);
  }
}
