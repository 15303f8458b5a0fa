/** Lists the writes that a new turn must not repeat: those of the turns that it replaces, and unanswered ones. */
import type { AnyAgent } from '../../../activities/define-agent';
import { type TaskEffect, type ToolEffect, listEffects } from '../../../client/task/effects';
import { compareOrder, describeOrder, formatPlace } from '../../../core/delegation/earlier-work';
import { isLostReply } from '../../../core/errors/lost-reply';
import { type TaskState, planStep, stepState } from '../../../core/event-log/state';
import type { Step } from '../../../core/task/plan';
import type { EndedTurn, StartedTurn } from '../../../core/thread/records';
import type { ReplacedWrite } from '../../../core/thread/replaced-write';
import { assertNever, jsonBytes, valueAt } from '../../../core/values/json';
import { omitUndefined } from '../../../core/values/omit-undefined';
import { readChecked } from '../../../models/checked-agent';
import {
  describeInterrupted,
  describeStepWrite,
  describeToolWrite,
  markSettled,
} from '../../../models/gate/inherited-writes';
import { hashInput, showInput } from '../../../models/gate/writes';
import type { ToolRecord } from '../../../models/tools/tool-types';
import { FILE_TOOLS } from '../../../models/workspace/file-tools';
import { SHELL_TOOL } from '../../../models/workspace/options';
import { load } from '../../../storage/stored-values';
import { mapConcurrently } from '../../../util/map-concurrently';
import { readTurnState } from '../client/turn-effects';
import type { TurnDependencies } from './dependencies';
import { listOpenDoubts } from './open-doubts';

const READS_AT_ONCE = 8;
const RESULT_MAXIMUM_BYTES = 16 * 1024;
/** Only the latest writes can be reused, so only they keep their results. */
const RESULTS_MAXIMUM = 20;
const UNANSWERED_MAXIMUM = 50;

/**
 * Returns the writes in the order of their calls. `undoing`: the turns whose undo has been requested. `isRegenerate`: true
 * if the new turn answers the same message again.
 */
export async function listReplacedWrites(
  replaced: readonly EndedTurn[],
  { undoing, isRegenerate }: { readonly undoing: readonly string[]; readonly isRegenerate: boolean },
  dependencies: TurnDependencies,
): Promise<ReplacedWrite[]> {
  const ofTurns = await mapConcurrently(replaced, READS_AT_ONCE, async ({ turn }) => {
    const state = await readTurnState(dependencies.temporal, turn, undoing.includes(turn));
    return state === undefined ? [] : readWrites(state, dependencies);
  });
  const writes = markSettled(ofTurns.flat()).map(
    (write): ReplacedWrite =>
      isRegenerate && write.outcome !== 'threw' ? { ...write, isRegenerated: true } : write,
  );
  return writes.map(({ result, ...write }, index) => {
    const isKept =
      result && index >= writes.length - RESULTS_MAXIMUM && jsonBytes(result) <= RESULT_MAXIMUM_BYTES;
    return isKept ? { ...write, result } : write;
  });
}

/**
 * Returns the writes of an ended turn that were interrupted or lost their replies, unless an equal call or a person has
 * settled them. They follow the earlier ones about which the turn has asked without a yes.
 */
export async function listUnansweredWrites(
  start: StartedTurn,
  state: TaskState,
  dependencies: TurnDependencies,
): Promise<ReplacedWrite[]> {
  const doubts = await listOpenDoubts(start, state, dependencies.artifacts);
  // A step with a failed write has a report, so a clean turn costs no reads.
  const isClean = Object.values(state.steps).every(
    (step) => step.kind === 'completed' && !step.report && !step.dismissed,
  );
  if (isClean && !state.failures?.length && doubts.length === 0) return [];
  const writes = markSettled(await readWrites(state, dependencies));
  const isOpen = ({ identity }: ReplacedWrite): boolean =>
    !writes.some((write) => write.identity === identity && write.outcome === 'completed');
  const own = writes.filter(({ unanswered }) => unanswered && !unanswered.isWaived);
  return [...doubts.filter(isOpen), ...own].slice(-UNANSWERED_MAXIMUM);
}

async function readWrites(state: TaskState, dependencies: TurnDependencies): Promise<ReplacedWrite[]> {
  const effects = (await listEffects(state, dependencies.artifacts))
    .filter(({ undo }) => undo !== 'undone')
    .map((effect) => ({ effect, order: describeEffectOrder(state, effect) }))
    .toSorted(compareOrder);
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
  if (effect.kind === 'tool') return describeTool(effect, agents.get(effect.agent));
  const step = planStep(state, effect.step) as Step;
  if (step.call?.place === undefined || agents.get(effect.agent)?.effect === 'read') return undefined;
  const now = stepState(state, step.id);
  const input = step.storedInput ? await load(artifacts, step.storedInput) : step.input;
  const output = now.kind === 'completed' ? await load(artifacts, now.output) : undefined;
  const callee = step.agent ?? effect.agent;
  const write = describeStepWrite(callee, input, output, judgeOutcome(state, effect));
  // A step that was stopped at a question is neither `cancelled` nor `scheduled`.
  const wasRunning = now.kind === 'cancelled' || now.kind === 'scheduled';
  const isUnanswered = now.kind === 'failed' ? isLostReply(now.failure) : wasRunning;
  if (!isUnanswered || effect.undo !== 'none') return write;
  const lost = { name: callee, shownInput: showInput(input), hash: hashInput(input) };
  return { ...write, unanswered: { ...lost, ...omitUndefined({ isTolerated: step.call.returnsFailure }) } };
}

async function describeTool(
  { agent, name, outcome, target, journal, entry }: ToolEffect,
  caller: AnyAgent | undefined,
): Promise<ReplacedWrite | undefined> {
  if (target !== 'outside' || entry.use === undefined) return undefined;
  const record = (await journal.recall(entry.call))?.result as ToolRecord | undefined;
  const write = { agent, action: journal.action, name, use: entry.use, record };
  if (outcome !== 'interrupted') return describeToolWrite(write);
  // Only a record would show these facts, so they come from the agent's definition.
  const { space, definition } = readChecked(caller ?? {}) ?? {};
  if (space && (name === SHELL_TOOL || Object.hasOwn(FILE_TOOLS, name))) return describeToolWrite(write);
  const isTolerated = ['tools', 'rights'].some(
    (option) => valueAt(definition, [option, name, 'onFailure']) === 'return',
  );
  return describeToolWrite({ ...write, interrupted: await describeInterrupted(journal, entry, isTolerated) });
}

function judgeOutcome(state: TaskState, { outcome, undo }: TaskEffect): ReplacedWrite['outcome'] {
  if (state.takenBack && undo === 'undoable') return 'unknown';
  switch (outcome) {
    case 'completed':
      return 'completed';
    // A step gets a new key, so its service could not recognise a second try.
    case 'threw':
    case 'interrupted':
    case 'running':
      return 'unknown';
    default:
      return assertNever(outcome);
  }
}

function describeEffectOrder(state: TaskState, effect: TaskEffect): string {
  const place = effect.kind === 'tool' ? effect.entry.place : undefined;
  return `${describeOrder(state, effect.step)} ${formatPlace(place)}`;
}
