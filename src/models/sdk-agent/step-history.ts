/**
 * Gives one run of the AI SDK's loop the state that it would have if it had made all steps of the conversation.
 *
 * 1. The earlier steps are rebuilt from their records, when a hook first needs them.
 * 2. `prepareStep` passes contexts, instructions and messages on to later steps. They can hold keys and
 *    clients, so they are not stored. Instead, the hook runs again for each earlier step.
 * 3. A hook that has had nothing to pass on does not run again.
 */
import type { ModelMessage, ToolSet } from 'ai';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Summary } from '../../storage/transcript/entries';
import { removeAuthors } from '../../storage/transcript/authors';
import { joinMessages } from '../../storage/transcript/view';
import { mapConcurrently } from '../../util/map-concurrently';
import type { Prepared, StepOptions } from '../loop/agent-adapter';
import { applySummary, isSameList } from '../loop/changed-messages';
import type { Answer, Loop } from '../loop/conversation-options';
import type { Instructions } from '../loop/instructions';
import { rebuildStep } from './rebuild-step';
import type { StepTranscript } from '../loop/transcript';

export type PrepareStep = (options: StepOptions) => Promise<Prepared>;

const CONTEXTS = ['runtimeContext', 'toolsContext'];
const READ_AT_ONCE = 16;

export interface HistoryOptions {
  readonly agent: Loop;
  readonly transcript: StepTranscript;
  /** The messages before the first answer, as `prepareCall` has left them. */
  readonly head: ModelMessage[];
  readonly tools: ToolSet;
  /** The argument of the run's first `prepareStep`, which has the first contexts and instructions. */
  readonly initial: StepOptions;
  /** True if `prepareCall` may have made values in which the hook keeps state. */
  readonly hasPrepareCall: boolean;
}

export class StepHistory {
  /** Number of the steps before this run. */
  readonly first: number;
  private earlier: Promise<Answer[]> | undefined;
  private readonly own: Answer[] = [];
  private contexts: object;
  private instructions: Instructions;
  /** The messages that the hook has passed on, and the part of the transcript that they replace. */
  private changed: { messages: ModelMessage[]; length: number; summary: Summary | undefined } | undefined;

  constructor(private readonly options: HistoryOptions) {
    this.first = options.transcript.steps.length;
    this.contexts = pickContexts(options.initial);
    this.instructions = options.initial.instructions;
  }

  /** Number of all finished steps. */
  get length(): number {
    return this.first + this.own.length;
  }

  async readSteps(): Promise<Answer[]> {
    const { agent, transcript, tools } = this.options;
    this.earlier ??= mapConcurrently(
      [...transcript.steps.keys()].slice(0, this.first),
      READ_AT_ONCE,
      async (number) => {
        const step = await rebuildStep(agent, transcript, number, tools);
        return Object.assign(this.complete(step, number), pickContexts(this.options.initial));
      },
    );
    return [...(await this.earlier), ...this.own];
  }

  add(step: Answer): void {
    this.own.push(this.complete(step, this.length));
  }

  /** Returns a step with its number in the whole conversation. */
  complete(step: Answer, stepNumber: number): Answer {
    if (step.stepNumber === stepNumber) return step;
    return Object.assign(Object.create(Reflect.getPrototypeOf(step)) as Answer, step, { stepNumber });
  }

  /** Runs the agent's hook for the next step. Returns its result, with all that earlier steps have passed on. */
  async prepare(hook: PrepareStep, given: StepOptions): Promise<Prepared> {
    const { transcript, head } = this.options;
    const steps = await this.readSteps();
    if (this.length === 0) transcript.state.isHookStateless = true;
    if (this.own.length === 0 && !transcript.state.isHookStateless) {
      for (const [number, step] of steps.entries()) {
        const length = transcript.startOfStep(number);
        await this.call(
          hook,
          { ...given, messages: transcript.viewAt(head, length) },
          steps.slice(0, number),
          length,
        );
        Object.assign(step, this.contexts);
      }
    }
    return this.call(hook, given, steps, transcript.messages.length);
  }

  /** `length`: the number of the transcript's messages before the step. */
  private async call(
    hook: PrepareStep,
    given: StepOptions,
    steps: Answer[],
    length: number,
  ): Promise<Prepared> {
    const { transcript, head, hasPrepareCall } = this.options;
    const before = this.continueChanged(length) ?? given.messages;
    const messages = [...before];
    const returned = await hook({
      ...given,
      ...this.contexts,
      instructions: this.instructions,
      initialMessages: head,
      responseMessages: steps.flatMap(({ response }) => response.messages),
      messages,
      steps,
      stepNumber: steps.length,
    });
    const after = returned.messages ?? messages;
    this.contexts = { ...this.contexts, ...pickContexts(returned) };
    this.instructions = returned.instructions ?? returned.system ?? this.instructions;
    if (this.changed !== undefined || !isSameList(after, before))
      this.changed = { messages: [...after], length, summary: transcript.summaryAt(length) };
    const hasContext = Object.values(this.contexts).some((context) => !isEmptyObject(context));
    if (
      hasPrepareCall ||
      hasContext ||
      this.changed ||
      this.instructions !== this.options.initial.instructions
    )
      transcript.state.isHookStateless = undefined;
    return {
      ...returned,
      ...this.contexts,
      ...omitUndefined({ instructions: this.instructions }),
      messages: after,
    };
  }

  /** Returns the messages that the hook has passed on, with those that have come since. */
  private continueChanged(length: number): ModelMessage[] | undefined {
    const { changed } = this;
    const { transcript } = this.options;
    if (changed === undefined) return undefined;
    const added = transcript.messages.slice(changed.length, length);
    const messages = removeAuthors(joinMessages([...changed.messages, ...added]));
    const summary = transcript.summaryAt(length);
    if (summary === undefined || summary.until === changed.summary?.until) return messages;
    return applySummary(messages, summary, transcript.messages.slice(summary.until, length));
  }
}

function pickContexts(source: object): object {
  return omitUndefined(
    Object.fromEntries(CONTEXTS.map((name) => [name, Reflect.get(source, name) ?? undefined])),
  );
}

/** The AI SDK uses `{}` for a context that is not set. */
function isEmptyObject(value: unknown): boolean {
  return (value as object).constructor?.name === 'Object' && Object.keys(value as object).length === 0;
}
