/** Loads the inputs and results of the calls that a card shows. A value that cannot be read is left out. */
import type { LoadedCall, LoadedEffect } from '../../../core/cards/wait-facts';
import { nameCallee } from '../../../core/delegation/call-results';
import { callersOf } from '../../../core/delegation/call-tree';
import { classifyCall } from '../../../core/delegation/classify-call';
import { type TaskState, actorOf, planStep, policyOf, stepState } from '../../../core/event-log/state';
import { isAgentOfTool, isToolAgentName, shortAgentName } from '../../../core/naming/tool-agent';
import type { Step } from '../../../core/task/plan';
import { actInput, stepInputs } from '../../../core/task/step-inputs';
import { valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { ArtifactStore } from '../../../storage/artifact-store';
import type { CallJournal } from '../../../storage/calls/call-journal';
import { readSentInput } from '../../../storage/calls/read-sent-input';
import { load, loadAll } from '../../../storage/stored-values';
import { type TaskEffect, type ToolEffect, listEffects, openJournalOf } from '../effects';

/** Reads the calls of one task. */
export class CallReader {
  private readonly journals = new Map<string, Promise<CallJournal>>();
  private effects: Promise<TaskEffect[]> | undefined;

  constructor(
    readonly state: TaskState,
    private readonly artifacts: ArtifactStore,
  ) {}

  /** Lists the work that may have changed something outside Cadre, except the step `waiting` and its callers. Throws if the store fails. */
  async listEffects(waiting = ''): Promise<TaskEffect[]> {
    const { state } = this;
    const open = [waiting, ...callersOf(state, waiting).map(({ id }) => id)];
    const effects = await (this.effects ??= listEffects(state, this.artifacts));
    return effects.filter((effect) => {
      if (effect.kind === 'tool') return effect.target === 'outside';
      const onlyReads = effect.undo === 'none' && policyOf(state, effect.agent)?.writes === 'none';
      return !onlyReads && !open.includes(effect.step);
    });
  }

  async loadEffect(effect: TaskEffect): Promise<LoadedEffect> {
    const { outcome, undo } = effect;
    if (effect.kind === 'tool') return { ...(await loadToolCall(effect)), outcome, undo };
    const { hasFailed, ...call } = await this.loadStep(effect.step, effect.agent);
    return { ...call, outcome: hasFailed ? 'threw' : outcome, undo };
  }

  /** `earlierAgent`: the agent whose work is meant. Default: the current one. */
  async loadStep(id: string, earlierAgent?: string): Promise<LoadedCall & { readonly hasFailed?: boolean }> {
    const { state, artifacts } = this;
    const step = planStep(state, id);
    if (step === undefined) return { name: id };
    const agent = earlierAgent ?? actorOf(state, step);
    const now = stepState(state, id);
    const hasOutput = now.kind === 'completed' && agent === actorOf(state, step);
    const [input, result] = await Promise.all([
      this.loadInput(step).catch(() => undefined),
      hasOutput ? load(artifacts, now.output).catch(() => undefined) : undefined,
    ]);
    if (!isToolAgentName(agent))
      return { name: step.map ? nameCallee(step) : agent, ...omitUndefined({ input, result }) };
    // The step of a tool wraps its input and its output. It also completes if that output is a failure.
    return {
      name: await this.nameTool(step, agent),
      ...omitUndefined({ input: valueAt(input, ['input']), result: readResult(result) }),
      hasFailed: classifyCall({ result }).kind === 'failed',
    };
  }

  private async loadInput(step: Step): Promise<unknown> {
    const inputs = stepInputs(this.state, step);
    if (inputs.storedInput) return load(this.artifacts, inputs.storedInput);
    return actInput(inputs, await loadAll(this.artifacts, inputs.outputs));
  }

  /** Only the journal of the calling model has the spelling of the tool's name. */
  private async nameTool({ call }: Step, agent: string): Promise<string> {
    const caller = call && planStep(this.state, call.by);
    if (caller === undefined || call?.place === undefined) return shortAgentName(agent);
    const journal = this.journals.get(caller.id) ?? openJournalOf(this.state, caller, this.artifacts);
    this.journals.set(caller.id, journal);
    const entry = (await journal.catch(() => undefined))?.entryAt(call.place);
    return entry !== undefined && isAgentOfTool(agent, entry.name) ? entry.name : shortAgentName(agent);
  }
}

async function loadToolCall({ name, journal, entry }: ToolEffect): Promise<LoadedCall> {
  const input = entry.use?.input ?? (await readSentInput(journal, entry).catch(() => undefined));
  const record = await journal.recall(entry.call).catch(() => undefined);
  return { name, ...omitUndefined({ input, result: readResult(record?.result) }) };
}

function readResult(record: unknown): unknown {
  return valueAt(record, ['error']) ?? valueAt(record, ['output']);
}
