/**
 * Runs the tools in one conversation with a model, and records their results.
 *
 * 1. Whether a tool may run depends only on the model's answer and on the prompt before it. So a retry
 *    decides the same.
 * 2. A tool that may write asks a person after the model has read untrusted text, unless the tool's rights allow it. In
 *    a team of `defineConfig`, it is refused instead, unless it has `approval` or that text came only from other agents.
 * 3. The result or error of a tool is recorded with its decisions and its changes to knowledge, so a retry does
 *    not run the tool again. A call is identified by its place in the transcript. Without one, it is identified by
 *    the tool, its input, and a sequence number among equal calls.
 * 4. The model never sees an error that must end the attempt. Such an error ends the conversation before the
 *    next model call.
 * 5. A question ends the attempt. So a call asks for approval only when the calls that do not ask have ended.
 */
import { setImmediate } from 'node:timers/promises';
import type { LanguageModelV3ToolCall } from '@ai-sdk/provider';
import { TemporalFailure } from '@temporalio/common';
import type { AgentContext } from '../../activities/agent-context';
import type { Ask } from '../../activities/ask';
import { partWriterOf } from '../../activities/part-writer';
import { omitUndefined } from '../../core/omit-undefined';
import { isQuestionFailure } from '../../core/task/questions';
import type { Decision } from '../../core/decision';
import { isCadreError } from '../../core/failures';
import { failureInfo } from '../../core/failure-info';
import { canonicalJson, valueAt } from '../../core/json';
import { WORKFLOW_CODE } from '../../core/task/step-inputs';
import { RESULT_BYTES, truncateBytes } from '../cut-bytes';
import { readQuestionState, withQuestions } from './tool-questions';
import {
  approveAfterUntrusted,
  approveCall,
  approveWrite,
  needsApproval,
  refusalByRule,
} from './tool-approval';
import { toolTrace } from './tool-trace';
import { logThrown } from '../../activities/find-source';
import { untrusted } from '../../util/untrusted';
import type { AnyAgent } from '../../activities/define-agent';
import { readAttemptState } from '../../activities/attempt/attempt-state';
import type { Call } from '../../activities/calls/call';
import type { HandoffOptions } from '../../activities/delegation/call';
import type { CallPromise } from '../../activities/delegation/call-promise';
import type { AgentLike } from '../../activities/tasks/step';
import type { ToolNames, Trust } from '../../storage/transcript/entries';
import type { OpenStep, ToolSlot } from '../loop/open-step';
import { load } from '../../storage/stored-values';
import { ToolNamer } from './tool-names';
import type {
  Ran,
  ToolCall,
  ToolContext,
  ToolRights,
  ToolStepInput,
  ToolStepOutput,
  ToolWorkspace,
  WorkspaceResult,
} from './tool-types';
import { planCall } from './plan-call';
import { turnOfTask } from '../../core/thread/turn-of-task';
import type { StoredFolder } from '../../core/stored-folder';
import type { Change } from '../../core/task/step-changes';
import type { Learning } from '../../activities/knowledge/learning';

/** A call of an agent. `isTrusted`: true if its result contains no untrusted text. */
interface StepCall {
  readonly output: Promise<unknown>;
  readonly isTrusted: boolean;
}

/** Asks a person if necessary. Returns the message for the model if the person refuses. */
type Approve = (context: ToolContext) => Promise<string | undefined>;

export class ToolRun {
  trust: Trust = { calls: 0, nextFromAgents: false, fromAgents: false };
  readonly files = new Map<string, string>();
  /** The changes that the finished calls have made to knowledge. */
  readonly learned: Change[] = [];
  private readonly namer: ToolNamer;
  /** Unparsed inputs of the calls in the model's latest answer, by the provider's id. */
  private sentInputs = new Map<string, string>();
  private step: OpenStep | undefined;
  /** Calls of the latest answer that began before a deployment made their tool trusted. */
  private readonly distrusted = new Set<string>();
  /** One promise per call. It resolves when the call has ended or is about to ask a person. */
  private working: Promise<void>[] = [];
  private ended: { readonly by: unknown } | undefined;
  /** Rejects the calls that wait for the result of a step. */
  private readonly waiting = new Set<(error: unknown) => void>();

  constructor(
    private readonly context: AgentContext,
    private readonly agent = '',
    readonly workspace?: ToolWorkspace,
  ) {
    this.namer = new ToolNamer(readQuestionState(context).counts);
    const [step] = context.inputFrom;
    if (step !== undefined && context.caller !== undefined) this.readsAgent(`text from the step ${step}`);
    else if (step !== undefined) {
      this.reads(step === WORKFLOW_CODE ? 'an input that workflow code made' : `the output of step ${step}`);
    }
  }

  /** Continues after the calls in a transcript. */
  restore(trust: Trust, finished: readonly ToolNames[], files: ReadonlyMap<string, string>): void {
    this.trust = { ...trust };
    for (const names of finished) this.namer.restore(names);
    for (const [path, version] of files) this.files.set(path, version);
  }

  /** Adds recorded changes to the step's knowledge. */
  learn(changes: readonly Change[], branch?: Learning): void {
    this.learned.push(...changes);
    readAttemptState(this.context).learning?.add(changes, branch);
  }

  /** Must run before each model call. Throws the error with which a tool ended the attempt. */
  beforeCall(): void {
    this.throwIfEnded();
    this.workspace?.takeMerges();
    this.trust.known = this.trust.read?.origin;
    this.trust.fromAgents = this.trust.nextFromAgents;
  }

  /** True if the model had read untrusted text when it gave the latest answer. */
  get hasReadUntrusted(): boolean {
    return this.trust.known !== undefined || this.trust.fromAgents;
  }

  /** True if the next prompt has untrusted text. */
  get holdsUntrusted(): boolean {
    return this.trust.read !== undefined || this.trust.nextFromAgents;
  }

  /** Records that the next prompts contain untrusted text from the caller or a delegate. */
  readsAgent(origin: string): void {
    this.trust.nextFromAgents = true;
    if (this.asksBeforeWrites) this.trust.agentOrigin ??= origin;
  }

  get asksBeforeWrites(): boolean {
    return readAttemptState(this.context).asksBeforeWrites === true;
  }

  /** Origin of the untrusted text that makes write tools ask. Undefined if there is none, or if they are refused. */
  get cause(): string | undefined {
    if (!this.asksBeforeWrites || !this.hasReadUntrusted) return undefined;
    return this.trust.known ?? this.trust.agentOrigin ?? 'text from another step';
  }

  /** Ends the conversation with `error` before the next model call. */
  end(error: unknown): void {
    this.ended ??= { by: error };
  }

  /** Must run after each model call, with the tool calls in its answer. `step`: present if it has a transcript. */
  expectCalls(calls: readonly LanguageModelV3ToolCall[], step?: OpenStep): void {
    this.step = step;
    this.working = [];
    this.distrusted.clear();
    for (const { begun } of step?.slots ?? []) if (begun !== undefined) this.namer.restore(begun);
    this.sentInputs = new Map(calls.map(({ toolCallId, input }) => [toolCallId, input]));
    // Some servers give several calls the same id. A person must not see the input of another call.
    for (const { toolCallId, input } of calls)
      if (this.sentInputs.get(toolCallId) !== input) this.sentInputs.delete(toolCallId);
  }

  /** Returns the place of a call of the latest answer. Undefined if the conversation has no transcript. */
  takeSlot(toolCallId: string, name: string): ToolSlot | undefined {
    return this.step?.take(toolCallId, name);
  }

  /** Returns true if the result of a call of the latest answer contains no untrusted text. */
  isTrusted(toolCallId: string, { trusted = false }: ToolRights): boolean {
    return trusted && !this.distrusted.has(toolCallId);
  }

  throwIfEnded(): void {
    if (this.ended !== undefined) throw this.ended.by;
  }

  /**
   * Records that the next prompts contain untrusted text. For concurrent calls, the first one in order
   * counts, whichever ends first. The model sees the origin, so a retry must find the same one.
   */
  reads(origin: string, place = 0): void {
    const { read } = this.trust;
    if (read === undefined || place < read.place) this.trust.read = { place, origin };
  }

  /**
   * Records untrusted text in the prompt of the current model call, or in its answer. It already restricts
   * the tools that this answer calls.
   */
  holds(origin: string): void {
    if (this.trust.read === undefined) this.reads(origin);
    this.trust.known ??= origin;
  }

  /** Runs an agent as a step of the task. The result never comes if the attempt is suspended. */
  callStep(
    agent: Pick<AgentLike, 'name'>,
    input: unknown,
    options: HandoffOptions,
    slot: ToolSlot | undefined,
  ): StepCall {
    this.throwIfEnded();
    const trust = this.hasReadUntrusted ? { trusted: false } : {};
    const toolCallId = turnOfTask(this.context.task) && slot?.call.toolCallId;
    const all: HandoffOptions = {
      ...trust,
      ...omitUndefined({
        place: slot?.place,
        toolCallId,
        workspace: this.workspace?.version ?? this.context.workspace,
      }),
      ...options,
    };
    const result: Promise<unknown> = this.context.call(agent as AnyAgent, input, all);
    // No `instanceof`: the worker may use another copy of this package.
    const { isTrusted = false } = result as Partial<CallPromise>;
    const { delegation } = readAttemptState(this.context).step ?? {};
    const output = new Promise((resolve, reject) => {
      this.waiting.add(reject);
      result
        .finally(() => {
          if (slot !== undefined) slot.delegate = delegation?.finishedAt(slot.place);
        })
        .then(resolve, reject)
        .finally(() => this.waiting.delete(reject))
        .catch(reject);
    });
    return { output, isTrusted };
  }

  /** Ends the conversation with the failure of a step, without waiting for the other steps. */
  failSteps(error: unknown): void {
    this.end(error);
    for (const reject of this.waiting) reject(error);
  }

  /**
   * Runs a tool and returns its result. Throws errors that the model can read. Concurrent calls are numbered
   * in the order in which they start.
   */
  execute(call: ToolCall): Promise<unknown> {
    return this.inOrder(call.name, () => this.start(call));
  }

  /** Runs `start` at once, unless tools of the workspace must end first. */
  inOrder<Result>(tool: string, start: () => Promise<Result>): Promise<Result> {
    return this.workspace?.inOrder(tool, () => (this.throwIfEnded(), start())) ?? start();
  }

  private start(call: ToolCall): Promise<unknown> {
    const { toolCallId, name, rights, run } = call;
    const before = this.workspace?.version;
    const place = (this.trust.calls += 1);
    const slot = this.takeSlot(toolCallId, name);
    const { known } = this.trust;
    const { use, rules, input, isRestricted } = planCall(call, slot, this.hasReadUntrusted, this.cause);
    const asks = use.hasApproval === true || use.cause !== undefined;
    if (isRestricted && !asks && known !== undefined && !slot?.hasBegun) return this.refuse(name, known);
    const sent = this.sentInputs.get(toolCallId) ?? input;
    const { id, asker, first } = slot?.begun ?? this.namer.next(this.agent, name, input, sent, place);
    if (slot !== undefined) slot.names = { id, asker, first };
    const parts = partWriterOf(this.context);
    const request = { tool: name, toolCallId, input };
    const afterUntrusted = this.hasReadUntrusted;
    const { calls } = this.context;
    // Starts before the call itself, so that the records of equal calls keep their order.
    const needed = needsApproval(
      { calls: { run: (one) => calls.run(slot?.placeApproval(one) ?? one) } },
      request,
      rules,
    );
    const stopWorking = this.startWorking();
    const learning = readAttemptState(this.context).learning?.branch();
    const approve: Approve = async (context) => {
      if (slot?.isOver) return `The tool ${name} was not run`;
      const denial = await call.denial?.();
      if (denial !== undefined) return refusalByRule(context, name, denial);
      if (!(await needed)) return undefined;
      stopWorking();
      await this.othersStopped();
      if (use.cause !== undefined) return approveAfterUntrusted(context, request, use.cause);
      if (use.hasApproval) return approveCall(context, request, afterUntrusted);
      await approveWrite(context, name, sent);
      return undefined;
    };
    const ran = withQuestions(this.context, { asker, first, exclusive: use.exclusive === true }, (ask) => {
      const recorded: Call<Ran> = {
        kind: 'tool',
        name,
        // The same command has another result on another version.
        request: { input, ...(this.workspace?.has(name) && { version: before }) },
        trace: call.step === undefined && toolTrace(toolCallId, input),
        run: async () => {
          // An error of an approval function ends the attempt, and is not the result of the tool.
          await needed;
          const streamed = parts?.markOf(toolCallId);
          const result = await this.runOnce(
            id,
            name,
            (question) => (stopWorking(), ask(question)),
            call.step === undefined
              ? (context) => run({ ...context, ...omitUndefined({ workspace: before }) }, input)
              : undefined,
            approve,
            learning,
          );
          return {
            ...(before && this.workspace?.has(name) ? withVersions(result, before) : result),
            ...omitUndefined({ streamed: result.step === undefined ? streamed : undefined }),
          };
        },
        unpaid: (error) => !this.context.signal.aborted || (isCadreError(error) && isQuestionFailure(error)),
      };
      return calls.run(slot?.placeCall(recorded, { ...use, id, asker, first }) ?? recorded);
    }).finally(stopWorking);
    const outcome = Promise.all([ran, needed]).then(([record]) =>
      record.step === undefined ? record : this.runAsStep(call, input, record, slot),
    );
    return outcome.then(
      (record) => {
        const { output, error, refusal, decisions = [], files = {}, knowledge = [] } = record;
        this.workspace?.noteRecord(name, record);
        const { maxResultBytes = RESULT_BYTES } = rights;
        if (slot?.begun !== undefined && !slot.begun.trusted) this.distrusted.add(toolCallId);
        const trusted = this.isTrusted(toolCallId, rights);
        for (const [path, version] of Object.entries(files)) this.files.set(path, version);
        for (const decision of decisions) this.context.decide(decision);
        this.learn(knowledge, learning);
        parts?.toolResult(toolCallId, omitUndefined({ output, error: refusal ?? error }));
        if (refusal !== undefined) throw new Error(refusal);
        if (!trusted) this.reads(`the result of the tool ${name}`, place);
        if (error !== undefined) {
          const told = truncateBytes(error, maxResultBytes);
          throw new Error(trusted ? told : untrusted(`tool ${name}`, told));
        }
        return output;
      },
      (error: unknown) => {
        this.end(error);
        throw error;
      },
    );
  }

  /** Runs an approved call of a tool with `compensate`. Its failure goes to the model. */
  private async runAsStep(
    { name, step, toolCallId }: ToolCall,
    input: unknown,
    record: Ran,
    slot: ToolSlot | undefined,
  ): Promise<Ran> {
    const called = slot && readAttemptState(this.context).step?.delegation?.agentAt(slot.place);
    const agent = called === undefined ? step : ({ name: called } as AgentLike);
    if (agent === undefined) return { ...record, error: `The tool ${name} has changed, and did not run` };
    const { sent = input } = slot ?? {};
    const given: ToolStepInput = {
      toolCallId,
      input,
      ...(canonicalJson(sent) === canonicalJson(input) ? {} : { sent }),
      ...(this.files.size === 0 ? {} : { files: Object.fromEntries(this.files) }),
    };
    try {
      // A step that a person has skipped has no output.
      const ran = (await this.callStep(agent, given, {}, slot).output) as ToolStepOutput | null;
      const { storedKnowledge, ...result } = ran ?? {};
      const knowledge = storedKnowledge && (await load(this.context.artifacts, storedKnowledge));
      return { ...record, output: null, ...result, ...omitUndefined({ knowledge }) };
    } catch (error) {
      if (!isCadreError(error) || error.type !== 'StepFailed' || this.ended !== undefined) throw error;
      const message = valueAt(error.details, ['failed', 'failure', 'message']);
      return { ...record, error: typeof message === 'string' ? message : error.message };
    }
  }

  /** Makes approvals wait until the returned function is called. */
  private startWorking(): () => void {
    let stop = (): void => undefined;
    this.working.push(
      new Promise((resolve) => {
        stop = resolve;
      }),
    );
    return stop;
  }

  private async othersStopped(): Promise<void> {
    // Lets the AI SDK start all calls of the answer.
    await setImmediate();
    await Promise.all(this.working);
  }

  private refuse(name: string, because: string): Promise<never> {
    this.context.decide({
      type: 'toolRefused',
      rationale: `The tool ${name} was not run: it may write, and the model had read ${because}`,
    });
    return Promise.reject(
      new Error(
        `The tool ${name} is not available any more, since ${because} was read. Go on without it, and say so.`,
      ),
    );
  }

  private async runOnce(
    id: string,
    name: string,
    ask: Ask,
    run: ((context: ToolContext) => unknown) | undefined,
    approve: Approve,
    learning: Learning | undefined,
  ): Promise<Ran> {
    const decisions: Decision[] = [];
    const files = new Map(this.files);
    const kept = (): Pick<Ran, 'decisions' | 'files'> => {
      const changed = [...files].filter(([path, version]) => this.files.get(path) !== version);
      return {
        ...(decisions.length === 0 ? {} : { decisions }),
        ...(changed.length === 0 ? {} : { files: Object.fromEntries(changed) }),
      };
    };
    const decide = (decision: Decision): void => void decisions.push(decision);
    const { knowledge } = learning ?? this.context;
    const context = { ...toolContext(this.context, id), ask, decide, files, knowledge };
    try {
      const refusal = await approve(context);
      if (refusal !== undefined) return { refusal, ...kept() };
      if (run === undefined) return { step: true, ...kept() };
      const output = (await run(context)) ?? null;
      const changes = (await learning?.settle()) ?? [];
      return { output, ...kept(), ...(changes.length > 0 && { knowledge: changes }) };
    } catch (error) {
      // The model can correct a value that is too large, or remove others.
      if (this.endsAttempt(error) && !learning?.hasRejected(error)) throw error;
      return {
        error: failureInfo(error).message,
        ...logThrown(this.context.log, 'A tool threw', error, { tool: name }),
        ...kept(),
      };
    }
  }

  /** Returns true for errors that Cadre or Temporal must handle. The model gets all others. */
  private endsAttempt(error: unknown): boolean {
    return this.context.signal.aborted || isCadreError(error) || error instanceof TemporalFailure;
  }
}

/** Returns the record of a workspace tool, with the version after it. */
function withVersions(result: Ran, before: StoredFolder): Ran {
  const ran = result.output as WorkspaceResult | undefined;
  const isChanged = ran !== undefined && ran.workspace.artifact !== before.artifact;
  return { ...result, workspace: before, ...ran, ...(isChanged && { workspaceBefore: before }) };
}

function toolContext(context: AgentContext, id: string): ToolContext {
  const { call: _call, calls: _calls, checkpoint: _set, lastCheckpoint: _last, ...rest } = context;
  return {
    ...rest,
    idempotencyKey: `${context.idempotencyKey}/tool-${id}`,
    once: (name, run, options) => context.once(`${id}.${name}`, run, options),
  };
}
