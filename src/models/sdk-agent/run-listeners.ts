/** Wraps the agent's listeners for one run of the loop, so that they see one conversation without interruptions. */
import type { LanguageModelUsage } from 'ai';
import { isRecord } from '../../core/values/json';
import { hashJson } from '../../util/hash-json';
import type { AnswerEvents } from '../loop/answer-events';
import type { Answer } from '../loop/conversation-options';
import { isOfDeniedCall, showDenials } from './denied-calls';
import type { HookEvents } from '../loop/hook-events';
import type { StepHistory } from './step-history';
import type { Conversing } from '../loop/transcript';

/** The fields that are read here. Each event has some of them. */
interface SdkEvent {
  readonly steps: Answer[];
  readonly toolCall: { readonly toolCallId: string };
  readonly error: unknown;
}
type Listener = (event: SdkEvent) => unknown;

export interface ListenedRun {
  readonly history: StepHistory;
  /** Returns the steps that have led to the answer, or undefined if another run continues it. */
  readAnswerSteps(): Promise<Answer[] | undefined>;
  isFailure(error: unknown): boolean;
}

export class RunListeners {
  private readonly wrapped = new WeakSet<object>();

  constructor(
    private readonly conversation: Conversing<unknown>,
    private readonly events: HookEvents,
    private readonly answerEvents: AnswerEvents,
    private readonly run: ListenedRun,
  ) {}

  /** Returns the listeners among `settings`. */
  wrapAll(settings: object): object {
    const listeners = Object.entries(settings).flatMap(([name, given]: [string, unknown]) => {
      if (typeof given !== 'function' || this.wrapped.has(given)) return [];
      const listener = this.wrap(name.replace(/^experimental_/, ''), given as Listener);
      if (listener === undefined) return [];
      this.wrapped.add(listener);
      return [[name, listener] as const];
    });
    return Object.fromEntries(listeners);
  }

  private wrap(name: string, listen: Listener): Listener | undefined {
    const { events, run } = this;
    switch (name) {
      case 'onStart':
        return (event) =>
          this.conversation.transcript.steps.length === 0 && events.report(name, () => listen(event));
      case 'onStepStart':
      case 'onLanguageModelCallStart':
        return (event) =>
          events.report(`${name} ${run.history.length}`, async () => listen(await this.withSteps(event)));
      case 'onWarning':
        return (event) =>
          events.report(`${name} ${this.conversation.transcript.steps.length} ${hashJson(event)}`, () =>
            listen(event),
          );
      case 'onLanguageModelCallEnd':
        return (event) => this.answerEvents.report(name, () => listen(event));
      // This one reads no record, because the calls of an answer must start together and in their order.
      case 'onToolExecutionStart':
        return (event) => isOfDeniedCall(event) || this.hasBegun(event.toolCall.toolCallId) || listen(event);
      case 'onToolExecutionEnd':
        return (event) =>
          isOfDeniedCall(event) ||
          this.answerEvents.report(`${name} ${event.toolCall.toolCallId}`, () => listen(event));
      case 'onEnd':
      case 'onFinish':
        return async (event) => {
          const steps = await run.readAnswerSteps();
          if (steps) await this.answerEvents.report('onEnd', () => listen(this.completeEnd(event, steps)));
        };
      case 'onStepError':
        return async (event) => run.isFailure(event.error) && listen(await this.withSteps(event));
      default:
        return undefined;
    }
  }

  /** Calls `onStepEnd` for the next step of the history. Must run before any other hook gets the step. */
  async reportStep(step: Answer): Promise<void> {
    const { settings } = this.conversation;
    const { history } = this.run;
    showDenials(step.content);
    const listen = settings.onStepEnd ?? settings.onStepFinish;
    if (listen === undefined) return;
    await this.answerEvents.report('onStepEnd', () => listen(history.complete(step, history.length)));
  }

  /** Returns true if an earlier attempt has started the call. */
  private hasBegun(toolCallId: string): boolean {
    const { transcript, delegation } = this.conversation;
    const requested = transcript.step?.requestedCalls.find((one) => one.call.toolCallId === toolCallId);
    return (
      requested !== undefined && (requested.hasBegun || delegation?.makeResumed(requested) !== undefined)
    );
  }

  private async withSteps(event: SdkEvent): Promise<SdkEvent> {
    if (!Object.hasOwn(event, 'steps')) return event;
    const steps = await this.run.history.readSteps();
    return { ...event, steps, stepNumber: steps.length } as SdkEvent;
  }

  private completeEnd(event: SdkEvent, steps: Answer[]): SdkEvent {
    if (this.run.history.first === 0) return event;
    const last = steps.at(-1) as Answer;
    const totalUsage = sumUsage(steps);
    const { messages: all, state } = this.conversation.transcript;
    const messages = all.slice(state.askedAt).filter(({ role }) => role !== 'user');
    // Each list of a step except its reasoning covers all steps.
    const lists = Object.entries(event)
      .filter(([field, value]) => Array.isArray(value) && field in last && field !== 'reasoning')
      .map(([field]) => [field, steps.flatMap((step): unknown => Reflect.get(step, field) ?? [])]);
    return {
      ...event,
      steps,
      totalUsage,
      stepNumber: last.stepNumber,
      ...Object.fromEntries(lists),
      usage: totalUsage,
      responseMessages: messages,
      finalStep: last,
    } as SdkEvent;
  }
}

export function sumUsage(steps: readonly Answer[]): LanguageModelUsage {
  return steps.map(({ usage }) => usage).reduce(addCounts);
}

/** Adds the numbers in two objects of the same form. */
function addCounts<Counts>(some: Counts, others: Counts): Counts {
  if (typeof some === 'number' && typeof others === 'number') return (some + others) as Counts;
  if (!isRecord(some) || !isRecord(others)) return some ?? others;
  const keys = Object.keys({ ...some, ...others }).filter((key) => key !== 'raw');
  return Object.fromEntries(keys.map((key) => [key, addCounts(some[key], others[key])])) as Counts;
}
