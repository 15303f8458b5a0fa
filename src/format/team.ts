/** Describes a task as a team: who called whom, with what, and at what cost. `cadre show` and the workbench share it. */
import { countOf } from '../core/text/count-of';
import { inCallOrder } from '../core/delegation/call-format';
import { inputOfCall } from '../core/delegation/call-results';
import { callersOf, isHandoff, isMainFunction } from '../core/delegation/call-tree';
import { displayAgent, displayMessage } from '../core/naming/display-names';
import { assertNever, isRecord } from '../core/values/json';
import { PERSON } from '../core/naming/names';
import { isToolAgentName } from '../core/naming/tool-agent';
import { firstCharacters, oneLine } from '../core/text/one-line';
import { type ArtifactReference, type Stored, isArtifactReference } from '../core/values/stored';
import { BallotBox, type BallotEvent } from '../core/task/ballot-box';
import { type Step, hasAgent } from '../core/task/plan';
import { fillInput, outputReferences } from '../core/task/output-reference';
import { type StepState, type TaskState, actorOf, stepState } from '../core/event-log/state';
import { listStepNotes } from '../core/task/step-notes';
import { usageRows } from '../core/task/usage';
import { type VoteOutcome, readBallotStep } from '../core/task/vote';
import { type ModelUsage, addUsage } from '../core/budget/usage';
import { choiceText } from './event';
import { size } from './units';
import { formatPrice } from './usage';

const PREVIEW_MAXIMUM_LENGTH = 100;
/** Length of the part of a text that is searched for the characters of its preview. */
const PREVIEW_SOURCE_LENGTH = 2000;
const BALLOT_MAXIMUM_LENGTH = 200;
/** Maximum number of values that one view reads from the artifact store, and the maximum bytes of each. */
const READS_MAXIMUM = 32;
const READ_MAXIMUM_BYTES = 256 * 1024;

export interface TeamRow {
  readonly step: Step;
  /** Number of callers above the step. */
  readonly depth: number;
  readonly agent: string;
  /** The price of its model calls and of all below it. Empty without such calls. */
  readonly cost: string;
  /** Absent for tools, waits and the task's function. The same applies to `output`. */
  readonly input: Stored | undefined;
  readonly output: Stored | undefined;
  /** The outputs to which `input` refers, by step id. Undefined for a step that has not completed. */
  readonly needs: ReadonlyMap<string, Stored | undefined>;
  /** Replacements, and an ending that was not clean. */
  readonly notes: readonly string[];
  readonly ballots: readonly { readonly text: string; readonly isSpoiled: boolean }[];
}

/** The values that were read from the artifact store, by their `artifact`. */
export type ReadValues = ReadonlyMap<string, unknown>;

/** Returns a row for each step, followed by the rows of its calls. */
export function describeTeam(state: TaskState, ballots: BallotBox = new BallotBox()): TeamRow[] {
  const usage = sumUsage(state);
  return inCallOrder(state).map((step) => {
    const now = stepState(state, step.id);
    const own = usage.get(step.id);
    const hasValues = !isToolStep(step) && !isMainFunction(step) && step.wait === undefined;
    return {
      step,
      depth: measureIndent(state, step),
      agent: displayAgent(actorOf(state, step), step),
      cost: own === undefined ? '' : formatPrice(own),
      input: hasValues ? inputOfCall(step) : undefined,
      output: hasValues && now.kind === 'completed' ? now.output : undefined,
      needs: readNeeds(state, step),
      notes: listStepNotes(state, step.id),
      ballots: ballots.list(step.id).map((ballot) => ({
        text: oneLine(formatBallot(ballot, now.kind === 'voting'), BALLOT_MAXIMUM_LENGTH),
        isSpoiled: ballot.type === 'ballotSpoiled',
      })),
    };
  });
}

/** Returns true if the task has a vote or a replacement, or if it has called one of several agents. */
export function isTeamwork({ plan, assignments }: TaskState): boolean {
  const steps = plan?.steps ?? [];
  if (assignments !== undefined || steps.some(({ vote }) => vote !== undefined)) return true;
  const members = steps.filter((step) => hasAgent(step) && !isToolStep(step) && step.agent !== PERSON);
  return members.length > 1 && members.some(({ call }) => call !== undefined);
}

/** Returns the first values of `rows` that are in the artifact store and are small enough to read for a preview. */
export function selectReads(rows: readonly TeamRow[]): ArtifactReference[] {
  return limitReads(rows.flatMap(({ input, output, needs }) => [input, output, ...needs.values()]));
}

/** Applies the limits of {@link selectReads} to any values. */
export function limitReads(values: readonly (Stored | undefined)[]): ArtifactReference[] {
  const references = values.filter(isArtifactReference).filter(({ bytes }) => bytes <= READ_MAXIMUM_BYTES);
  return [...new Map(references.map((one) => [one.artifact, one])).values()].slice(0, READS_MAXIMUM);
}

/** Returns the start of a row's input and output, each on one line. A value that was not read shows its size. */
export function listPreviews(
  { step, input, output, needs }: TeamRow,
  values: ReadValues,
): { readonly label: 'in' | 'out'; readonly text: string }[] {
  const formatOutput = step.vote === undefined ? formatValue : formatOutcome;
  return [
    ...(input === undefined ? [] : [{ label: 'in' as const, text: formatInput(input, needs, values) }]),
    ...(output === undefined
      ? []
      : [{ label: 'out' as const, text: formatStart(output, values, formatOutput) }]),
  ];
}

function readNeeds(state: TaskState, { input, call }: Step): TeamRow['needs'] {
  // The input of a call is a value, even if it looks like a reference.
  const ids = call === undefined ? outputReferences(input) : [];
  const outputOf = (now: StepState): Stored | undefined =>
    now.kind === 'completed' ? now.output : undefined;
  return new Map(ids.map((id) => [id, outputOf(stepState(state, id))]));
}

/** Shows the input with the outputs to which it refers. Until all of them are known, it names their steps. */
function formatInput(input: Stored, needs: TeamRow['needs'], values: ReadValues): string {
  if (needs.size === 0 || isArtifactReference(input)) return formatStart(input, values, formatValue);
  const sources = `(from ${needs.size === 1 ? 'the output' : 'the outputs'} of ${[...needs.keys()].join(', ')})`;
  const outputs = new Map<string, unknown>();
  for (const [id, stored] of needs) {
    const isUnread = isArtifactReference(stored) && !values.has(stored.artifact);
    if (stored === undefined || isUnread) return oneLine(sources, PREVIEW_MAXIMUM_LENGTH);
    outputs.set(id, isArtifactReference(stored) ? values.get(stored.artifact) : stored.value);
  }
  try {
    return formatStart({ value: fillInput(input.value, outputs) }, values, formatValue);
  } catch {
    // An output lacks the field, so the step has failed with that message.
    return oneLine(sources, PREVIEW_MAXIMUM_LENGTH);
  }
}

function formatStart(stored: Stored, values: ReadValues, format: (value: unknown) => string): string {
  if (isArtifactReference(stored) && !values.has(stored.artifact))
    return `(${size(stored.bytes)} in the artifact store)`;
  const text = format(isArtifactReference(stored) ? values.get(stored.artifact) : stored.value);
  return oneLine(firstCharacters(text, PREVIEW_SOURCE_LENGTH), PREVIEW_MAXIMUM_LENGTH) || '(empty)';
}

function formatValue(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value ?? null);
}

function formatOutcome(value: unknown): string {
  // The output of a skipped step is null.
  if (!isRecord(value)) return formatValue(value);
  const { choice, by, tally, voters, reason } = value as unknown as VoteOutcome;
  if (by === 'leader') return `${choiceText(choice)}, by the leader${reason ? `: ${reason}` : ''}`;
  return `${choiceText(choice)}, by a quorum of ${tally[0]?.ballots ?? 0} of ${countOf(voters, 'voter')}`;
}

function formatBallot(ballot: BallotEvent, isOpen: boolean): string {
  const { agent } = ballot;
  switch (ballot.type) {
    case 'ballotCast': {
      const reason = ballot.reason ? `: ${ballot.reason}` : '';
      return `${agent} voted ${ballot.late ? 'too late ' : ''}for ${choiceText(ballot.choice)}${reason}`;
    }
    case 'ballotSpoiled':
      return `${agent} spoiled its ballot: ${displayMessage(ballot.failure.message)}`;
    case 'ballotRequested':
    case 'ballotWithdrawn':
      return isOpen ? `${agent} has not voted yet` : `${agent} had not voted when the vote ended`;
    default:
      return assertNever(ballot);
  }
}

/** Returns the usage of each step, with that of its ballots and of its direct and indirect calls. */
function sumUsage(state: TaskState): Map<string, ModelUsage[]> {
  const sums = new Map<string, ModelUsage[]>();
  for (const { step, kind, usage } of usageRows(state)) {
    // The leader's work on the whole task has a name that a step can have too.
    if (kind === 'plan' || kind === 'aggregate') continue;
    const own = readBallotStep(step)?.step ?? step;
    for (const id of [own, ...callersOf(state, own).map((caller) => caller.id)])
      sums.set(id, addUsage(sums.get(id) ?? [], usage));
  }
  return sums;
}

/** Returns true for the step of a tool that needs an approval or can be undone. */
function isToolStep({ agent = '' }: Step): boolean {
  return isToolAgentName(agent);
}

/** Successive handoffs share one level, so that a long sequence stays readable. */
function measureIndent(state: TaskState, step: Step): number {
  const callers = callersOf(state, step.id);
  const successive = callers.filter(
    (caller, index) => isHandoff(caller) && isHandoff(callers[index - 1] ?? step),
  );
  return callers.length - successive.length;
}
