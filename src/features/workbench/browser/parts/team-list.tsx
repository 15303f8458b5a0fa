/** Who called whom in a task, with the start of each input and output. Calls of models and tools open on demand. */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { countOf } from '../../../../core/text/count-of';
import { displayMessage, displayStep } from '../../../../core/naming/display-names';
import { oneLine } from '../../../../core/text/one-line';
import { type ArtifactReference, type Stored, isArtifactReference } from '../../../../core/values/stored';
import { BallotBox } from '../../../../core/task/ballot-box';
import { type TaskState, stepState } from '../../../../core/event-log/state';
import {
  type ReadValues,
  type TeamRow,
  describeTeam,
  limitReads,
  listPreviews,
  selectReads,
} from '../../../../format/team';
import { spanCost, spanName } from '../../../../format/timeline';
import { call } from '../data/call';
import type { TimelineRow } from '../data/call-selection';
import type { TaskModel } from '../data/task-model';
import type { Trace } from '../data/use-trace';
import { Badge, stepLook } from './tone';
import { type ErrorPlaces, formatRowError, readStepFailure } from '../../../../format/error-places';
import { describeEarlyUndos, listCorrections } from '../../../../format/corrections';
import { inCallOrder } from '../../../../core/delegation/call-format';
import { StepFailure } from './run-failure';

const ROWS_SHOWN = 200;
const DEPTH_MAXIMUM = 8;
const FAILURE_MAXIMUM_LENGTH = 200;

interface TeamListProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  /** Number of the last event of the chosen moment. */
  readonly at: number;
  readonly places: ErrorPlaces;
  readonly trace: Trace;
}

/** Returns the steps that the list shows without a click. */
export function listFirstSteps(state: TaskState): string[] {
  return inCallOrder(state)
    .slice(0, ROWS_SHOWN)
    .map(({ id }) => id);
}

export function TeamList({ model, state, at, places, trace }: TeamListProps): JSX.Element {
  const rows = useMemo(() => describeTeam(state, new BallotBox(model.events.slice(0, at))), [state]);
  const calls = useMemo(() => groupCalls(trace.rows), [trace.rows]);
  const earlyUndos = useMemo(() => describeEarlyUndos(state, model.events.slice(0, at)), [state]);
  const values = useValues([
    ...selectReads(rows),
    ...limitReads(rows.map(({ step }) => readDecisions(state, step.id))),
  ]);
  const [shown, setShown] = useState(ROWS_SHOWN);
  return (
    <section class="team-list" aria-label="Who called whom">
      <ol>
        {rows.slice(0, shown).map((row) => (
          <li
            key={row.step.id}
            style={{ marginInlineStart: `${Math.min(row.depth, DEPTH_MAXIMUM) * 0.9}rem` }}
          >
            <Member
              row={row}
              model={model}
              places={places}
              earlyUndo={earlyUndos.get(row.step.id)}
              state={state}
              values={values}
              trace={trace}
            />
            <Calls rows={calls.get(row.step.id) ?? []} trace={trace} />
          </li>
        ))}
      </ol>
      {rows.length > shown && (
        <button type="button" class="quiet" onClick={() => setShown(shown + 3 * ROWS_SHOWN)}>
          {(rows.length - shown).toLocaleString('en')} more
        </button>
      )}
    </section>
  );
}

interface MemberProps {
  readonly row: TeamRow;
  readonly model: TaskModel;
  readonly places: ErrorPlaces;
  readonly earlyUndo: string | undefined;
  readonly state: TaskState;
  readonly values: ReadValues;
  readonly trace: Trace;
}

function Member({ row, model, places, earlyUndo, state, values, trace }: MemberProps): JSX.Element {
  const { step, agent, cost, ballots, notes } = row;
  const name = displayStep(trace.spell(step.id));
  const failure = readStepFailure(state, step.id);
  const error = failure && formatRowError(state, places, step.id, failure.message);
  const decisions = readDecisions(state, step.id);
  const corrections = listCorrections(
    isArtifactReference(decisions) ? values.get(decisions.artifact) : decisions?.value,
  );
  return (
    <>
      <button
        type="button"
        class="member"
        aria-current={step.id === trace.step}
        onClick={() => trace.select({ step: step.id })}
      >
        <strong>{name}</strong>
        {!name.endsWith(agent) && <span class="faint">{agent}</span>}
        <Badge {...stepLook(state, step.id)} />
        <span class="spent">{cost}</span>
      </button>
      {step.instruction !== '' && <p class="preview">{step.instruction}</p>}
      {listPreviews(row, values).map(({ label, text }) => (
        <p key={label} class="preview" title={text}>
          <span class="label">{label}</span> {text}
        </p>
      ))}
      {ballots.map(({ text, isSpoiled }, index) => (
        <p key={index} class={isSpoiled ? 'ballot caution' : 'ballot'}>
          {text}
        </p>
      ))}
      {places.get(step.id) === 'row' && (
        <StepFailure
          model={model}
          state={state}
          step={step.id}
          onSelect={(cause) => trace.select({ step: cause })}
        />
      )}
      {error !== undefined && <p class="why">{oneLine(displayMessage(error), FAILURE_MAXIMUM_LENGTH)}</p>}
      {[...corrections, ...notes, ...(earlyUndo === undefined ? [] : [earlyUndo])].map((note) => (
        <p key={note} class="caution">
          {note}
        </p>
      ))}
    </>
  );
}

function readDecisions(state: TaskState, step: string): Stored | undefined {
  const now = stepState(state, step);
  return 'decisions' in now ? now.decisions : undefined;
}

function Calls({
  rows,
  trace,
}: {
  readonly rows: readonly TimelineRow[];
  readonly trace: Trace;
}): JSX.Element | null {
  const [isOpen, setOpen] = useState(false);
  if (rows.length === 0) return null;
  const models = rows.filter(({ span }) => span.kind === 'model').length;
  const tools = rows.length - models;
  const counts = [
    ...(models === 0 ? [] : [countOf(models, 'model call')]),
    ...(tools === 0 ? [] : [countOf(tools, 'tool call')]),
  ];
  return (
    <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>{counts.join(', ')}</summary>
      {isOpen &&
        rows.map(({ span, key }) => (
          <button
            key={key}
            type="button"
            class="member"
            aria-current={key === trace.call?.key}
            onClick={() => trace.select({ step: span.step, call: key })}
          >
            {spanName(span)}
            {span.outcome === 'failed' && <Badge tone="bad" text="failed" />}
            <span class="spent">{spanCost(span)}</span>
          </button>
        ))}
    </details>
  );
}

/** Returns the calls of models and tools by step. */
function groupCalls(rows: readonly TimelineRow[]): Map<string | undefined, TimelineRow[]> {
  const calls = new Map<string | undefined, TimelineRow[]>();
  for (const row of rows) {
    const { kind, step } = row.span;
    if (kind !== 'model' && kind !== 'tool') continue;
    const ofStep = calls.get(step) ?? [];
    ofStep.push(row);
    calls.set(step, ofStep);
  }
  return calls;
}

/** Reads each value once. One that cannot be read keeps its size as the preview, and the step's panel shows the error. */
function useValues(references: readonly ArtifactReference[]): ReadValues {
  const [values, setValues] = useState<ReadValues>(new Map());
  const requested = useRef(new Set<string>());
  useEffect(() => {
    for (const reference of references) {
      if (requested.current.has(reference.artifact)) continue;
      requested.current.add(reference.artifact);
      void call('stored', { value: reference }).then(
        ({ value }) => setValues((before) => new Map(before).set(reference.artifact, value)),
        () => undefined,
      );
    }
  });
  return values;
}
