/** Lists the writes that stay from the turns that a new one replaces, so that the gate does not let it repeat them. */
import { classifyCall } from '../../../core/delegation/classify-call';
import { type TaskEffect, listEffects } from '../../../client/task/effects';
import { callersOf } from '../../../core/delegation/call-tree';
import { type TaskState, planStep, stepState } from '../../../core/event-log/state';
import { isToolAgentName } from '../../../core/naming/tool-agent';
import type { Step } from '../../../core/task/plan';
import type { EndedTurn } from '../../../core/thread/records';
import type { ReplacedWrite } from '../../../core/thread/replaced-write';
import { assertNever, jsonBytes, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { identifyStepCall, identifyToolCall, makeToolCallKey } from '../../../models/gate/writes';
import { load } from '../../../storage/stored-values';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readTurnState } from '../client/turn-effects';
import type { TurnDependencies } from './dependencies';

const READS_AT_ONCE = 8;
const RESULT_MAXIMUM_BYTES = 16 * 1024;
/** Only the latest writes can be reused, so only they keep their results. */
const RESULTS_MAXIMUM = 20;

/** Returns the writes in the order of their calls. `undoing`: the turns whose undo has been requested. */
export async function listReplacedWrites(
  replaced: readonly EndedTurn[],
  undoing: readonly string[],
  dependencies: TurnDependencies,
): Promise<ReplacedWrite[]> {
  const ofTurns = await mapConcurrently(replaced, READS_AT_ONCE, async ({ turn }) => {
    const state = await readTurnState(dependencies.temporal, turn, undoing.includes(turn));
    return state === undefined ? [] : readWrites(state, dependencies);
  });
  const writes = ofTurns.flat();
  return writes.map(({ result, ...write }, index) => {
    const isKept =
      result && index >= writes.length - RESULTS_MAXIMUM && jsonBytes(result) <= RESULT_MAXIMUM_BYTES;
    return isKept ? { ...write, result } : write;
  });
}

async function readWrites(state: TaskState, dependencies: TurnDependencies): Promise<ReplacedWrite[]> {
  const effects = (await listEffects(state, dependencies.artifacts))
    .filter(({ undo }) => undo !== 'undone')
    .map((effect) => ({ effect, order: describeOrder(state, effect) }))
    .toSorted((one, other) => one.order.localeCompare(other.order, 'en', { numeric: true }));
  const writes = await mapConcurrently(effects, READS_AT_ONCE, ({ effect }) =>
    describeWrite(state, effect, dependencies),
  );
  return writes.flatMap((write) => write ?? []);
}

/** Returns undefined for an effect that no model has asked for, or that a replaced turn takes with it. */
async function describeWrite(
  state: TaskState,
  effect: TaskEffect,
  { artifacts, agents }: TurnDependencies,
): Promise<ReplacedWrite | undefined> {
  const outcome = judgeOutcome(state, effect);
  if (effect.kind === 'tool') {
    const { agent, target, journal, entry } = effect;
    if (target !== 'outside' || entry.use === undefined) return undefined;
    const record = (await journal.recall(entry.call))?.result;
    const key = entry.use.key ?? makeToolCallKey(journal.action, entry.use.id);
    // The key protects neither a call that an MCP server has not answered, nor the effects of `once` in another turn.
    const recorded = classifyCall({ result: record });
    const isUnknown = recorded.kind === 'unanswered' || (recorded.kind === 'failed' && recorded.hasUsedOnce);
    return {
      identity: identifyToolCall(agent, entry.use.id),
      outcome: isUnknown ? 'unknown' : outcome,
      ...(outcome === 'completed' ? { result: pickResult(record) } : { key }),
    };
  }
  const step = planStep(state, effect.step) as Step;
  if (step.call?.place === undefined || agents.get(effect.agent)?.effect === 'read') return undefined;
  const now = stepState(state, step.id);
  const input = step.storedInput ? await load(artifacts, step.storedInput) : step.input;
  const output = now.kind === 'completed' ? await load(artifacts, now.output) : undefined;
  const called = step.agent ?? effect.agent;
  // The step of a tool with `compensate` wraps the tool's input and output.
  if (isToolAgentName(called))
    return {
      identity: identifyStepCall(called, valueAt(input, ['input'])),
      outcome,
      result: pickResult(output),
    };
  return { identity: identifyStepCall(called, input), outcome, result: { output } };
}

function judgeOutcome(state: TaskState, { kind, outcome, undo }: TaskEffect): ReplacedWrite['outcome'] {
  if (state.takenBack && undo === 'undoable') return 'unknown';
  switch (outcome) {
    case 'completed':
      return 'completed';
    case 'threw':
      // A step gets a new key, so its service could not recognise a second try.
      return kind === 'tool' ? 'threw' : 'unknown';
    case 'interrupted':
    case 'running':
      return 'unknown';
    default:
      return assertNever(outcome);
  }
}

function pickResult(record: unknown): object {
  return omitUndefined({
    output: valueAt(record, ['output']),
    modelOutput: valueAt(record, ['modelOutput']),
  });
}

/** Returns a text that sorts like the calls: the positions of the effect and its callers in their conversations. */
function describeOrder(state: TaskState, effect: TaskEffect): string {
  const steps = [planStep(state, effect.step) as Step, ...callersOf(state, effect.step)].toReversed();
  const places = [
    ...steps.map(({ call }) => call?.place),
    effect.kind === 'tool' ? effect.entry.place : undefined,
  ];
  // A handoff comes after the other calls of its answer.
  return places.map((place = '') => place.replace(/^[^/]*\//, '').replace(/\d+\/handoff$/, 'z')).join(' ');
}
