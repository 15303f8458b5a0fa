/** Formats the steps of a task for `show` and `state`, with calls indented below their caller. */
import type { TaskHandle } from '../../assembly/task-handle';
import { formatCallState } from '../../core/delegation/call-format';
import { displayStep } from '../../core/naming/display-names';
import { oneLine } from '../../core/text/one-line';
import { BallotBox } from '../../core/task/ballot-box';
import type { Compensation } from '../../core/saga/compensation-stack';
import type { TaskState } from '../../core/event-log/state';
import { UNDO_STATES, formatEnding } from '../../core/task/step-notes';
import { type ReadValues, type TeamRow, describeTeam, listPreviews, selectReads } from '../../format/team';
import type { ArtifactStore } from '../../storage/artifact-store';
import { load } from '../../storage/stored-values';
import { mapConcurrently } from '../../util/map-concurrently';
import { type Output, table } from '../../cli-kit/output';
import { isOfEarlierAgent } from '../../core/saga/failed-undos';

const INSTRUCTION_MAXIMUM_LENGTH = 60;
/** Number of steps whose input and output are shown. */
const PREVIEWS_MAXIMUM = 50;
const READS_AT_ONCE = 8;

export interface Team {
  readonly state: TaskState;
  readonly rows: readonly TeamRow[];
  /** Without it, inputs and outputs are not shown. */
  readonly values?: ReadValues;
}

/** Reads the ballots of a task, and the values of its first steps. */
export async function readTeam(task: TaskHandle, state: TaskState, artifacts: ArtifactStore): Promise<Team> {
  const ballots = new BallotBox();
  if (state.plan?.steps.some(({ vote }) => vote !== undefined))
    for await (const event of task.events()) ballots.add(event);
  const rows = describeTeam(state, ballots);
  const references = selectReads(selectPreviewed(rows));
  const read = await mapConcurrently(references, READS_AT_ONCE, async (reference) => {
    try {
      return [[reference.artifact, await load(artifacts, reference)] as const];
    } catch {
      // The steps must be visible without the workers' store. The preview then has only the value's size.
      return [];
    }
  });
  return { state, rows, values: new Map(read.flat()) };
}

/** Returns the table of steps. `stateOf` describes a step that is not suspended. */
export function formatTeam(team: Team, stateOf: (step: string) => string, output: Output): string[] {
  const { rows, values } = team;
  const [heading = '', ...lines] = table(listCells(team, stateOf));
  const previewed = new Set(selectPreviewed(rows));
  const body = rows.flatMap((row, index) => {
    const previews = values !== undefined && previewed.has(row) ? listPreviews(row, values) : [];
    const details = [
      ...previews.map(({ label, text }) => output.paint('dim', `${label.padEnd(3)} ${text}`)),
      ...row.ballots.map(({ text, isSpoiled }) =>
        isSpoiled ? output.paint('yellow', `!   ${text}`) : `-   ${text}`,
      ),
      ...row.notes.map((note) => output.paint('yellow', `!   ${note}`)),
    ];
    return [lines[index] ?? '', ...details.map((line) => `${'  '.repeat(row.depth)}│ ${line}`)];
  });
  const isCut = values !== undefined && rows.filter(hasValues).length > PREVIEWS_MAXIMUM;
  const hint = `Inputs and outputs are shown for ${PREVIEWS_MAXIMUM} steps. --step ID prints the output of any step.`;
  return [heading, ...body, ...(isCut ? [hint] : [])];
}

function selectPreviewed(rows: readonly TeamRow[]): TeamRow[] {
  return rows.filter(hasValues).slice(0, PREVIEWS_MAXIMUM);
}

function hasValues({ input, output }: TeamRow): boolean {
  return input !== undefined || output !== undefined;
}

/** Returns the heading and one row per step, without the columns that are empty. */
function listCells({ state, rows }: Team, stateOf: (step: string) => string): string[][] {
  const ofCurrentAgents = (state.compensations ?? []).filter((one) => !isOfEarlierAgent(state, one));
  const compensations = new Map(ofCurrentAgents.map((one) => [one.step, one]));
  const cells = rows.map(({ step, depth, agent, cost }) => {
    const text = withUndoState(formatCallState(state, step) ?? stateOf(step.id), compensations.get(step.id));
    return [
      `${'  '.repeat(depth)}${displayStep(step.id)}`,
      agent,
      text.replace(/^completed/, formatEnding(state, step.id) ?? 'completed'),
      cost,
      oneLine(step.instruction, INSTRUCTION_MAXIMUM_LENGTH),
    ];
  });
  const heading = ['STEP', 'AGENT', 'STATE', 'COST', 'INSTRUCTION'];
  const isUsed = heading.map((_name, column) => cells.some((row) => row[column] !== ''));
  return [heading, ...cells].map((row) => row.filter((_cell, column) => isUsed[column]));
}

/** Replaces the word "completed" with the state of the step's compensation. Other states are kept before it. */
function withUndoState(text: string, compensation: Compensation | undefined): string {
  if (compensation === undefined) return text;
  const undo = UNDO_STATES[compensation.kind];
  return text.startsWith('completed') ? text.replace('completed', undo) : `${text}; ${undo}`;
}
