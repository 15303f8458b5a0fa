/** Describes the effects of an ended turn for people and for the models of later turns. */
import { unlessNotFound } from '../../../client/connection/grpc-status';
import { type TaskEffect, listEffects } from '../../../client/task/effects';
import { lastState } from '../../../client/task/last-state';
import type { TaskSource } from '../../../client/task/task-source';
import { describeResumes } from '../../../client/task/undo-status';
import { callersOf } from '../../../core/delegation/call-tree';
import { isRefusalMessage } from '../../../core/delegation/classify-call';
import { isToolAgentName } from '../../../core/naming/tool-agent';
import { assertNever, isRecord } from '../../../core/values/json';
import { truncate } from '../../../core/text/one-line';
import type { Step } from '../../../core/task/plan';
import { type TaskState, actorOf, planStep, stepState } from '../../../core/event-log/state';
import { type MessagePart, type ToolPart, UNFINISHED_TOOL, identifyCall } from '../../../core/thread/message';
import type { TurnEffects } from '../../../core/thread/records';
import type { ArtifactStore } from '../../../storage/artifact-store';
import { load } from '../../../storage/stored-values';
import { Transcript, TurnRecords } from '../../../storage/thread/thread-store';
import { matchCalls } from './step-calls';
import { findCompensation } from '../../../core/saga/compensation-stack';

const VALUE_MAXIMUM_LENGTH = 500;

/**
 * Returns the present effects of an ended turn, or undefined if its history has expired. `isRequested`: true if its undo
 * was requested, even if it has not started.
 */
export async function readEffects(
  { temporal, artifacts }: TaskSource,
  turn: string,
  parts: readonly MessagePart[],
  isRequested: boolean,
): Promise<TurnEffects | undefined> {
  const undone = await new TurnRecords(artifacts, turn).undone.read();
  if (undone !== undefined) return undone;
  const state = await readTurnState(temporal, turn, isRequested);
  return state && describeEffects(state, parts, artifacts);
}

/** Returns the present state of an ended turn. See {@link readEffects}. */
export async function readTurnState(
  temporal: TaskSource['temporal'],
  turn: string,
  isRequested: boolean,
): Promise<TaskState | undefined> {
  const id = (await describeResumes(temporal, turn)).at(-1)?.workflowId ?? turn;
  const state = await lastState(temporal, id).catch(unlessNotFound);
  return state && isRequested ? { ...state, takenBack: true } : state;
}

/** Returns the parts of the turn's answer, or none if the transcript does not have it yet. */
export async function readAnswerParts(
  artifacts: ArtifactStore,
  turn: string,
): Promise<readonly MessagePart[]> {
  const start = await new TurnRecords(artifacts, turn).start.read();
  if (start?.kind !== 'started') return [];
  const entry = await new Transcript(artifacts, start.key).entry(start.state.ended + 1).read();
  return entry?.turn === turn ? (entry.messages.at(-1)?.parts ?? []) : [];
}

/**
 * Describes the calls that the speaking agents made. Those of delegates are left out, because their inputs and outputs
 * may be untrusted. `parts`: those of the answer.
 */
export async function describeEffects(
  task: TaskState,
  parts: readonly MessagePart[],
  artifacts: ArtifactStore,
): Promise<TurnEffects> {
  const tools = parts.filter((part) => part.type === 'tool');
  const found: Record<keyof TurnEffects, string[]> = {
    undone: [],
    standing: [],
    pending: [],
    undoneCalls: [],
  };
  const remaining = (effects: readonly TaskEffect[]): string[] =>
    task.takenBack && effects.some(({ undo }) => undo === 'undoable') ? found.pending : found.standing;
  const byCall = new Map<Step, TaskEffect[]>();
  const ownTools = new Map<string, TaskEffect>();
  const [interrupted, threw] = [new Set<string>(), new Set<string>()];
  const addOwnTool = (effect: TaskEffect): unknown => {
    switch (effect.outcome) {
      case 'completed':
        return ownTools.set(effect.name, effect);
      case 'threw':
        return threw.add(effect.name);
      case 'interrupted':
      case 'running':
        return interrupted.add(effect.name);
      default:
        return assertNever(effect.outcome);
    }
  };
  for (const effect of await listEffects(task, artifacts)) {
    // The account of the failed call or turn names a step without a compensation that has not completed.
    if (effect.kind === 'step' && effect.undo === 'none' && effect.outcome !== 'completed') continue;
    const call = findDelegate(task, effect.step);
    if (call !== undefined && isUndoneFirstTry(task, call, effect)) continue;
    if (call !== undefined) byCall.set(call, [...(byCall.get(call) ?? []), effect]);
    else if (effect.kind === 'tool') addOwnTool(effect);
    else (effect.undo === 'undone' ? found.undone : remaining([effect])).push(effect.name);
  }
  for (const [name, effect] of ownTools) {
    const calls = tools.filter(({ tool, error }) => tool === name && error === undefined);
    const isUndone = effect.undo === 'undone';
    (isUndone ? found.undone : remaining([effect])).push(
      ...(calls.length === 0 ? [name] : calls.map(describeCall)),
    );
    if (isUndone) found.undoneCalls.push(...calls.map((call) => identifyCall(call, tools)));
  }
  for (const name of interrupted) {
    const calls = tools.filter(({ tool, error }) => tool === name && error === UNFINISHED_TOOL);
    for (const call of calls.length === 0 ? [name] : calls.map(describeCall))
      found.standing.push(describeStopped(call));
  }
  for (const name of threw) {
    const calls = tools.filter((part) => part.tool === name && hasThrown(part));
    for (const call of calls.length === 0 ? [name] : calls.map(describeCall))
      found.standing.push(`${call} failed, and may have had an effect`);
  }
  const called = (task.plan?.steps ?? []).filter(({ id }) => findDelegate(task, id)?.id === id);
  const matches = await matchCalls(task, called, tools, artifacts);
  for (const [step, effects] of byCall) {
    const call = matches.get(step.id);
    const toolCallId = call ? identifyCall(call, tools) : step.call?.toolCallId;
    const text = await describeStep(task, step, call, artifacts);
    const undone = effects.filter(({ undo }) => undo === 'undone').length;
    if (undone < effects.length) remaining(effects).push(undone === 0 ? text : `${text}, partly undone`);
    else found.undone.push(text);
    if (undone === effects.length && toolCallId !== undefined) found.undoneCalls.push(toolCallId);
  }
  return found;
}

/** Describes a turn whose history has expired. Its messages do not show which tools only read. */
export function describeParts(parts: readonly MessagePart[]): TurnEffects {
  const calls = parts.filter((part) => part.type === 'tool');
  const tools = calls.filter(({ error }) => error === undefined);
  const stopped = calls.filter((part) => part.error === UNFINISHED_TOOL && !part.undone);
  const undone = tools.filter((part) => part.undone);
  return {
    undone: undone.map(describeCall),
    standing: [
      ...tools.filter((part) => !part.undone).map(describeCall),
      ...stopped.map((part) => describeStopped(describeCall(part))),
    ],
    undoneCalls: undone.map((call) => identifyCall(call, calls)),
  };
}

/** Returns true if `effect` was undone early within a call that continued. That does not undo the call. */
function isUndoneFirstTry(task: TaskState, call: Step, { step, name: agent, undo }: TaskEffect): boolean {
  if (undo !== 'undone' || !findCompensation(task, { step, agent })?.early) return false;
  return [call, ...callersOf(task, call.id)].every((one) => {
    const { kind } = stepState(task, one.id);
    return kind !== 'failed' && kind !== 'cancelled' && !one.call?.spare;
  });
}

/** Returns the call of a speaking agent to which the step belongs. Undefined for a speaking step. */
function findDelegate(task: TaskState, id: string): Step | undefined {
  const chain = [planStep(task, id), ...callersOf(task, id)];
  return chain.findLast((step) => step?.call !== undefined && step.conversation === undefined);
}

async function describeStep(
  task: TaskState,
  step: Step,
  call: ToolPart | undefined,
  artifacts: ArtifactStore,
): Promise<string> {
  const now = stepState(task, step.id);
  const input = step.storedInput ? await load(artifacts, step.storedInput) : step.input;
  const output = now.kind === 'completed' ? await load(artifacts, now.output) : undefined;
  const agent = actorOf(task, step);
  // The step of a tool with `compensate` wraps the tool's input and output.
  if (!isRecord(input) || !isToolAgentName(agent) || typeof input['toolCallId'] !== 'string')
    return describeCall({ tool: agent, input, output });
  return describeCall({
    tool: call?.tool ?? agent,
    input: input['input'],
    output: isRecord(output) ? output['output'] : undefined,
  });
}

function hasThrown({ error }: ToolPart): boolean {
  return error !== undefined && error !== UNFINISHED_TOOL && !isRefusalMessage(error);
}

function describeStopped(call: string): string {
  return `${call} was stopped, and may have run`;
}

function describeCall({ tool, input, output }: Pick<ToolPart, 'tool' | 'input' | 'output'>): string {
  const shown = (value: unknown): string => truncate(JSON.stringify(value ?? null), VALUE_MAXIMUM_LENGTH);
  return `${tool}(${shown(input)})${output === undefined ? '' : ` returned ${shown(output)}`}`;
}
