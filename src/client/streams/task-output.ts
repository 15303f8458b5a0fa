/** Turns the events of a task and the entries of its stream into parts. The same input gives the same parts. */
import { mapBatchId } from '../../core/delegation/map';
import type { EnvelopeKind } from '../../core/attempt/envelope';
import { isRecord, valueAt } from '../../core/values/json';
import type { MapResult } from '../../core/delegation/mapped-rows';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Stored } from '../../core/values/stored';
import { parseCountsLine } from '../../core/streams/counts-line';
import { type StreamEntry, type StreamItem, parseEntry } from '../../core/streams/entry';
import type { StepPart } from '../../core/streams/part';
import { listBlockingQuestions } from '../../core/task/details';
import { TaskFold } from '../../core/event-log/fold';
import type { LoggedTaskEvent } from '../../core/event-log/projection';
import { readPurpose } from '../../core/task/question-purpose';
import type { AskedQuestion } from '../../core/task/questions';
import { agentOf, isGivenUp, mustComplete, planStep, rootOfStep } from '../../core/event-log/state';
import { type ModelUsage, totalOf } from '../../core/budget/usage';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { type StepCall, readMarkedCalls } from '../task/step-calls';
import { MapCounts } from './map-counts';
import { lastAnswerText, recordedItems, toolStepItems } from './recorded-items';
import { type PartBody, StepOutput } from './step-output';
import { digest } from '../../util/digest';
import { RecordCache } from '../../storage/calls/record-cache';
import { RUN_STEP } from '../../core/delegation/types';
import type { StackEntry } from '../../core/saga/compensation-stack';
import { isOfEarlierAgent } from '../../core/saga/failed-undos';
import { callersOf, subtreeOf } from '../../core/delegation/call-tree';
import { isToolAgentName } from '../../core/naming/tool-agent';

/** A part before it gets its cursor. */
export interface SourcedPart {
  readonly step: string;
  readonly agent: string;
  readonly attempt: number;
  readonly time: number;
  readonly body: PartBody;
}

type Question = AskedQuestion & { readonly step: string };

/** The calls of a step are read each time that it waits. All readers of a process share this limit of memory. */
const RECORDS = new RecordCache();

export class TaskOutput {
  /** Times of the first and the latest event, in ms since 1970. */
  startedAt = 0;
  time = 0;
  private isWaiting = false;
  private readonly fold = new TaskFold();
  private readonly outputs = new Map<string, StepOutput>();
  private readonly maps = new MapCounts();
  private readonly attempts = new Map<string, number>();
  private readonly running = new Set<string>();
  private readonly started = new Set<string>();

  constructor(
    private readonly artifacts: ArtifactStore,
    private readonly isChat = false,
  ) {}

  /** False once a pivot has started. The task may then complete despite a cancellation. */
  get canStop(): boolean {
    return !mustComplete(this.fold.passing);
  }

  hasStep(step: string): boolean {
    return planStep(this.fold.passing, step) !== undefined;
  }

  addLine(line: string): SourcedPart[] {
    const entry = parseEntry(line);
    if (entry !== undefined) return this.addEntry(entry);
    const counts = parseCountsLine(line);
    return counts ? this.of(this.maps.stepOf(counts.batch) ?? '', this.maps.addLine(counts)) : [];
  }

  private addEntry(entry: StreamEntry): SourcedPart[] {
    const { step, agent, kind, attempt, time } = entry;
    // An earlier task had the same id.
    if (entry.scheduled < this.startedAt) return [];
    const start = kind === 'act' && !this.started.has(step) ? this.change(step, 'started') : [];
    const bodies = this.outputOf(step, kind).addEntry(entry);
    if (bodies.length > 0) this.attempts.set(step, attempt);
    return [...start, ...bodies.map((body) => ({ step, agent, attempt, time, body }))];
  }

  /** Throws the errors of the artifact store. */
  async addEvent(event: LoggedTaskEvent): Promise<SourcedPart[]> {
    const parts = await this.convert(event);
    const state = this.fold.passing;
    // Without a late undo, only these events can begin a wait, and the check reads all steps.
    const mayBeginWait =
      state.lateUndos !== undefined || /Asked|approvalRequested|Parked|Failed|taskResumed/.test(event.type);
    if (!this.isChat || !(this.isWaiting || mayBeginWait)) return parts;
    const isWaiting = listBlockingQuestions(state).length > 0;
    if (isWaiting === this.isWaiting) return parts;
    this.isWaiting = isWaiting;
    return [...parts, ...this.of('', [{ type: 'wait', isWaiting }])];
  }

  private async convert(event: LoggedTaskEvent): Promise<SourcedPart[]> {
    const isFirst = this.startedAt === 0;
    this.startedAt ||= event.time;
    this.time = Math.max(this.time, event.time);
    this.fold.next(event);
    return [...(await this.showStreamed(event)), ...(await this.showEvent(event, isFirst))];
  }

  /** Returns the values that a task's function has streamed before `event`. */
  private async showStreamed(event: LoggedTaskEvent): Promise<SourcedPart[]> {
    if (!('streamed' in event) || event.streamed === undefined) return [];
    const { step, streamed } = event;
    const bodies = this.outputOf(step).addValues(step, await load(this.artifacts, streamed));
    return [...this.change(step, 'started'), ...this.of(step, bodies)];
  }

  private async showEvent(event: LoggedTaskEvent, isFirst: boolean): Promise<SourcedPart[]> {
    // oxlint-disable-next-line typescript/switch-exhaustiveness-check -- most events produce no part.
    switch (event.type) {
      case 'stepScheduled':
        return [
          ...(await this.showHandoff(event.step)),
          ...this.change(event.step, 'started'),
          ...this.startMap(event.step),
        ];
      case 'rowsCounted': {
        const { step, batch, total } = event;
        this.maps.stop(batch);
        return total === undefined ? [] : this.of(step, this.maps.show(step, { ...event, total }));
      }
      case 'ballotRequested':
        return this.change(event.step, 'started');
      case 'stepStarted':
        this.attempts.set(event.step, event.attempt);
        return [];
      case 'stepSuspended':
        return this.endActivity(event.step, event.usage !== undefined);
      case 'questionAsked':
        return [
          ...(await this.endActivity(event.step, event.usage !== undefined)),
          ...(await this.ask(event)),
        ];
      case 'approvalRequested':
        return this.askApproval(event.step, event.hash);
      case 'taskResumed':
        return isFirst ? [...(await this.listCompletedMaps()), ...(await this.listOpenQuestions())] : [];
      case 'stepCompleted':
        return this.complete(event.step, event.output, event.usage);
      case 'voteDecided':
        return this.change(event.step, 'completed');
      case 'stepResolved':
        if (event.dismissed) return this.change(event.step, 'cancelled');
        return event.how === 'skip' ? this.change(event.step, 'completed') : [];
      case 'stepFailed':
      case 'stepParked':
        return this.stop([event.step], 'failed');
      case 'stepStopped': {
        // A running attempt ends with its own event.
        const steps = [event.step, ...subtreeOf(this.fold.passing, event.step).map(({ id }) => id)];
        return this.stop(
          steps.filter((step) => isGivenUp(this.fold.passing, step)),
          'cancelled',
        );
      }
      case 'stepCancelled':
        return this.stop([event.step], 'cancelled');
      case 'compensated':
        return this.showUndone(event);
      // The half answer stays: a person who stops an answer still wants to see it.
      case 'cancelRequested':
        return this.canStop ? [...this.running].flatMap((step) => this.change(step, 'cancelled')) : [];
      case 'taskCancelled':
        return this.stop([...this.running], 'cancelled');
      case 'taskFailed':
      case 'taskTerminated':
        return this.stop([...this.running], 'failed');
    }
    return [];
  }

  private async complete(
    step: string,
    output: Stored,
    usage?: readonly ModelUsage[],
  ): Promise<SourcedPart[]> {
    const start = this.started.has(step) ? [] : this.change(step, 'started');
    const shown = this.outputOf(step);
    // The records are read only if they may add something to the stream.
    const isWhole = shown.isWhole(this.agentOf(step), totalOf(usage ?? []).calls);
    const calls = await this.callsOf(step, usage !== undefined && !isWhole);
    const { isChat } = this;
    const items =
      (await this.readToolStep(step, output)) ??
      recordedItems(calls, this.time, { isChat, withHeld: isChat });
    const bodies = [...shown.end(this.time, items), ...shown.closeCalls()];
    // An answer that was not streamed may be shown now, but only if it is the output.
    const text = shown.hasAnswers ? '' : lastAnswerText(calls);
    if (text !== '' && text === (await load(this.artifacts, output))) {
      const block = digest(`${this.startedAt}/${step}`, 16);
      bodies.push({ type: 'text', block, text, unstreamed: true });
    }
    return [...start, ...this.of(step, bodies), ...this.change(step, 'completed')];
  }

  private async stop(steps: readonly string[], state: 'failed' | 'cancelled'): Promise<SourcedPart[]> {
    const parts: SourcedPart[] = [];
    for (const step of steps) {
      if (this.running.has(step))
        parts.push(...(await this.endActivity(step, true)), ...this.change(step, state));
    }
    return parts;
  }

  /** Returns undefined unless the step has run a tool with `compensate` in a chat. */
  private async readToolStep(step: string, output: Stored): Promise<StreamItem[] | undefined> {
    const { toolCallId } = planStep(this.fold.passing, step)?.call ?? {};
    if (!this.isChat || toolCallId === undefined || !isToolAgentName(this.agentOf(step))) return undefined;
    if (valueAt(await this.readInput(step), ['toolCallId']) !== toolCallId) return undefined;
    return toolStepItems(toolCallId, await load(this.artifacts, output));
  }

  private async readInput(step: string): Promise<unknown> {
    const { input, storedInput } = planStep(this.fold.passing, step) ?? {};
    return storedInput ? load(this.artifacts, storedInput) : input;
  }

  /** An agent that does not stream has finished when it hands the conversation to `step`. */
  private async showHandoff(step: string): Promise<SourcedPart[]> {
    const planned = this.isChat && !this.started.has(step) ? planStep(this.fold.passing, step) : undefined;
    const caller = planned?.conversation && planned.call?.by;
    return caller && !this.outputOf(caller).hasAnswers ? this.endActivity(caller, true, true) : [];
  }

  private async endActivity(step: string, hasCalls: boolean, withHeld = false): Promise<SourcedPart[]> {
    const { isChat } = this;
    const recorded = recordedItems(await this.callsOf(step, hasCalls), this.time, { isChat, withHeld });
    return this.of(step, this.outputOf(step).end(this.time, recorded));
  }

  private async callsOf(step: string, hasCalls: boolean): Promise<StepCall[]> {
    return hasCalls ? readMarkedCalls(this.fold.passing, step, this.artifacts, { cache: RECORDS }) : [];
  }

  private startMap(step: string): SourcedPart[] {
    const state = this.fold.passing;
    const map = planStep(state, step)?.map;
    if (map === undefined) return [];
    return this.of(step, this.maps.start(step, mapBatchId(map, { root: rootOfStep(state, step), step })));
  }

  /** Returns the counts of the maps that completed before the log began, as in a resume. */
  private async listCompletedMaps(): Promise<SourcedPart[]> {
    const parts: SourcedPart[] = [];
    for (const [step, state] of Object.entries(this.fold.passing.steps)) {
      if (state.kind !== 'completed' || planStep(this.fold.passing, step)?.map === undefined) continue;
      // The output of a skipped map is null.
      const result = (await load(this.artifacts, state.output)) as MapResult | null;
      if (result) parts.push(...this.of(step, this.maps.show(step, { ...result, total: result.rows.count })));
    }
    return parts;
  }

  /** Returns the questions that were asked before the log began, as in a row that continues as a task. */
  private async listOpenQuestions(): Promise<SourcedPart[]> {
    const parts: SourcedPart[] = [];
    for (const [step, state] of Object.entries(this.fold.passing.steps)) {
      if (state.kind === 'asking') parts.push(...(await this.ask({ ...state, step })));
      if (state.kind === 'awaitingApproval') parts.push(...(await this.askApproval(step, state.hash)));
    }
    return parts;
  }

  private async askApproval(step: string, hash: string): Promise<SourcedPart[]> {
    const question = `May the step ${step} run?`;
    const { by: caller, toolCallId } = planStep(this.fold.passing, step)?.call ?? {};
    const call = omitUndefined({ toolCallId, caller: caller === RUN_STEP ? undefined : caller });
    const details = this.isChat && { about: { input: await this.readInput(step) } };
    return this.of(step, [{ type: 'question', question, options: ['yes', 'no'], hash, ...call, ...details }]);
  }

  private async ask(asked: Question): Promise<SourcedPart[]> {
    const { step, name, question, options, hash, about } = asked;
    const purpose = readPurpose(asked);
    const isApproval = purpose === 'toolApproval' && about !== undefined;
    const subject = about && (isApproval || this.isChat) ? await load(this.artifacts, about) : undefined;
    const toolCallId = isApproval ? this.callOf(step, subject) : undefined;
    const details = this.isChat && { name, purpose, about: subject };
    return this.of(step, [
      { type: 'question', question, hash, ...omitUndefined({ options, toolCallId }), ...details },
    ]);
  }

  /** The question of a write tool without `approval` has only the input of the call. */
  private callOf(step: string, about: unknown): string | undefined {
    const id = isRecord(about) ? about['toolCallId'] : undefined;
    return this.outputOf(step).callWith(about) ?? (typeof id === 'string' ? id : undefined);
  }

  /** The replacement of an undone agent may still run. */
  private showUndone({ step, agent }: StackEntry): SourcedPart[] {
    if (!isOfEarlierAgent(this.fold.passing, { step, agent })) return this.change(step, 'undone');
    return this.showState(step, 'undone').map((part) => ({ ...part, agent }));
  }

  private change(step: string, state: StepPart['state']): SourcedPart[] {
    const planned = planStep(this.fold.passing, step);
    if (planned === undefined || planned.wait !== undefined) return [];
    if (state === 'started' && this.running.has(step)) return [];
    this.started.add(step);
    if (state === 'started') this.running.add(step);
    else this.running.delete(step);
    return this.showState(step, state);
  }

  private showState(step: string, state: StepPart['state']): SourcedPart[] {
    const planned = planStep(this.fold.passing, step);
    const handoff = planned?.conversation === undefined ? undefined : (true as const);
    const showsActivity = this.showsActivity(step) || undefined;
    return this.of(step, [
      { type: 'step', state, ...omitUndefined({ caller: planned?.call?.by, handoff, showsActivity }) },
    ]);
  }

  private showsActivity(step: string): boolean {
    const state = this.fold.passing;
    const planned = this.isChat ? planStep(state, step) : undefined;
    if (planned === undefined || isToolAgentName(planned.agent ?? '')) return false;
    return [planned, ...callersOf(state, step)].some(({ call }) => call?.showsActivity);
  }

  private agentOf(step: string): string {
    const state = this.fold.passing;
    const planned = planStep(state, step);
    return (planned && agentOf(state, planned)) ?? '';
  }

  private of(step: string, bodies: readonly PartBody[]): SourcedPart[] {
    const agent = this.agentOf(step);
    const attempt = this.attempts.get(step) ?? 1;
    return bodies.map((body) => ({ step, agent, attempt, time: this.time, body }));
  }

  private outputOf(step: string, kind: EnvelopeKind = 'act'): StepOutput {
    const output = this.outputs.get(`${kind}/${step}`) ?? new StepOutput(this.isChat);
    this.outputs.set(`${kind}/${step}`, output);
    return output;
  }
}
