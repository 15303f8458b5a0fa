/**
 * The model that `prepareCall` and `prepareStep` get. A hook may return it, wrap it, or ask it something.
 *
 * 1. A hook's own call has its own record, counts in budgets, and is not shown to the task's readers.
 * 2. A hook that runs again finds its answer by its request. If the model has already answered that step, it also takes the
 *    answer to another wording, such as one with an earlier time. The step has built on that answer.
 * 3. A failed call ends the attempt, even if the hook catches it. Otherwise the next attempt would have another state.
 */
import type {
  LanguageModelV3,
  LanguageModelV3CallOptions,
  LanguageModelV3GenerateResult,
} from '@ai-sdk/provider';
import type { LanguageModel } from 'ai';
import { canonicalJson } from '../../core/values/json';
import { digest } from '../../util/digest';
import type { ModelCalls } from '../call/call-model';
import { toStreamResult } from '../frameworks/answer-stream';
import type { Conversing } from '../loop/transcript';
import { listVersion6Requests } from '../providers/recorded-form';

/** The hook that runs: `call`, or the number of its step. */
interface Caller {
  readonly name: string;
  readonly isAnswered: boolean;
}

export class HookModels {
  /** Undefined between hooks. A hook may have left the model in a context for the tools. */
  private caller: Caller | undefined;
  private readonly taken = new Set<string>();
  private readonly originals = new Map<LanguageModel, LanguageModel>();

  constructor(
    private readonly conversation: Conversing<unknown>,
    private readonly models: ModelCalls,
  ) {}

  async runHook<Result>(caller: Caller, hook: () => Result | PromiseLike<Result>): Promise<Result> {
    this.caller = caller;
    try {
      return await hook();
    } finally {
      this.caller = undefined;
    }
  }

  async open(model: LanguageModel): Promise<LanguageModelV3> {
    const { models } = this;
    const main = await models.wrap(model);
    const { specificationVersion, provider, modelId, supportedUrls } = main;
    const own: LanguageModelV3 = {
      specificationVersion,
      provider,
      modelId,
      supportedUrls,
      // If the hook has returned a wrapper of this model, the wrapper's call is being recorded.
      doGenerate: (request) => (models.isCalling ? main.doGenerate(request) : this.ask(model, request)),
      doStream: async (request) =>
        models.isCalling ? main.doStream(request) : toStreamResult(await this.ask(model, request)),
    };
    this.originals.set(own, model);
    return own;
  }

  /** Returns the agent's own model if a hook has returned the one that it got. */
  unwrap(model: LanguageModel): LanguageModel {
    return this.originals.get(model) ?? model;
  }

  private async ask(
    model: LanguageModel,
    request: LanguageModelV3CallOptions,
  ): Promise<LanguageModelV3GenerateResult> {
    try {
      const name = await this.chooseName(request);
      return await this.models.askAside(name, model, request);
    } catch (error) {
      if (!request.abortSignal?.aborted) this.conversation.tools.end(error);
      throw error;
    }
  }

  private async chooseName(given: LanguageModelV3CallOptions): Promise<string> {
    const { prompt, tools, responseFormat } = given;
    const { transcript } = this.conversation;
    const { name, isAnswered } = this.caller ?? {
      name: `tools${transcript.steps.length}`,
      isAnswered: false,
    };
    const kind = `hook-${name}-${digest(canonicalJson([tools ?? null, responseFormat ?? null]), 6)}-`;
    const nameRequest = (messages: typeof prompt): string => `${kind}${digest(canonicalJson(messages), 12)}`;
    const answered = await transcript.listAnsweredAsides(kind);
    const forms = answered.length === 0 ? [] : [given, ...listVersion6Requests(given)];
    const request =
      forms.map((form) => nameRequest(form.prompt)).find((one) => answered.includes(one)) ??
      nameRequest(prompt);
    const recorded = isAnswered ? answered : [];
    let exact = request;
    for (let number = 2; this.taken.has(exact); number += 1) exact = `${request}-${number}`;
    const chosen = recorded.includes(exact) ? exact : (recorded.find((one) => !this.taken.has(one)) ?? exact);
    this.taken.add(chosen);
    return chosen;
  }
}
