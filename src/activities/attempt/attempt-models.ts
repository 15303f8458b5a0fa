/**
 * Connects an attempt to `context.model`, `context.embeddingModel` and `context.tool`. Activities cannot import
 * `src/models`, so the worker passes in an {@link OpenModelAccess}.
 */
import { isRefusal } from '../../core/breaker/refusal';
import { CadreError, isCadreError } from '../../core/errors/failures';
import type { HandedBack } from '../../core/attempt/handed-back';
import type { AgentContext } from '../agent-context';
import { asAgentError } from '../agent-error';
import { type ContentProgress, type Guard, runGuarded, withBegan } from '../breaker/guard';
import type { ModelAccess } from '../model-access';
import type { AttemptScope } from './scope';
import { readAttemptState } from './attempt-state';

export type ContextModels = Pick<AgentContext, keyof ModelAccess<never>>;

/** The parts of an attempt that its models and tools need. */
export interface ModelScope {
  readonly context: AgentContext;
  /** Ends the attempt with `error`, even if the agent catches it. */
  readonly end: (error: unknown) => void;
  /**
   * Runs `request` if the breaker of `model` admits it. Throws BreakerOpen, Paced, or the error of `request`.
   * The breaker ignores errors after `signal` has aborted.
   */
  readonly guarded: <Result>(
    model: string,
    signal: AbortSignal,
    request: () => Promise<Result>,
  ) => Promise<Result>;
}

export type OpenModelAccess = (scope: ModelScope) => ContextModels;

export interface AttemptModelsOptions {
  /** Absent: the context's functions throw. */
  readonly open?: OpenModelAccess | undefined;
  /** Returns the breaker of a model. Undefined: its calls need no admission. */
  readonly findGuard?: ((model: string) => Promise<Guard | undefined>) | undefined;
}

/** The attempt that makes the calls. */
export interface ModelAttempt {
  readonly context: AgentContext;
  readonly stepKey: string;
  kept(): HandedBack;
  readProgress(): ContentProgress;
  end(error: unknown): void;
}

/** Returns the functions for an attempt's context. They open the model access on first use. `waited`: the step was refused before. */
export function bindModels(
  options: AttemptModelsOptions,
  attempt: ModelAttempt,
  scope: AttemptScope,
  waited: boolean,
  context: () => AgentContext,
): ContextModels {
  let opened: ContextModels | undefined;
  const access = (): ContextModels =>
    (opened ??= options.open?.(makeModelScope(options, attempt, scope, waited, context())) ?? NO_MODELS);
  return {
    model: (model) => access().model(model),
    embeddingModel: (model) => access().embeddingModel(model),
    tool: (name, run, settings) => access().tool(name, run, settings),
  };
}

/** Returns a changed copy of a context with models and tools that use the changes, such as another `ask`. */
export function rebindModels(copy: AgentContext): AgentContext {
  const bound: AgentContext = { ...copy, ...readAttemptState(copy).bindModels?.(() => bound) };
  return bound;
}

function refuse(): never {
  throw new CadreError(
    'ConfigInvalid',
    'Only an agent that runs or undoes a step can use `context.model`, `context.embeddingModel` and `context.tool`; an agent of the leader can use `generate`',
  );
}

/** Functions for a context without model access. */
export const NO_MODELS: ContextModels = { model: refuse, embeddingModel: refuse, tool: refuse };

function makeModelScope(
  { findGuard }: AttemptModelsOptions,
  attempt: ModelAttempt,
  scope: AttemptScope,
  hasWaited: boolean,
  context: AgentContext,
): ModelScope {
  // Only refusals by a breaker may end the attempt without using it up. A tool could throw a similar error.
  const refusals = new Set<unknown>();
  let waited = hasWaited;
  return {
    context,
    end: (error) => attempt.end(refusals.has(error) ? error : asAgentError(error)),
    guarded: async (model, signal, request) => {
      const guard = await findGuard?.(model);
      if (guard === undefined) return request();
      const classify: Guard['classify'] = () => (signal.aborted ? 'ignored' : undefined);
      let failure: unknown;
      const watched = () =>
        request().catch((error: unknown) => {
          failure = error;
          throw error;
        });
      // If a probe hangs, its refusal ends the attempt, which aborts the request.
      const guardedAttempt = {
        stepKey: attempt.stepKey,
        kept: () => attempt.kept(),
        abort: () => undefined,
        readProgress: () => attempt.readProgress(),
      };
      try {
        const result = await runGuarded({ ...guard, classify }, scope, guardedAttempt, waited, watched);
        waited = false;
        return result;
      } catch (error) {
        if (!isCadreError(error) || !isRefusal(error)) throw failure ?? error;
        const refusal = withBegan(error);
        refusals.add(refusal);
        throw refusal;
      }
    },
  };
}
