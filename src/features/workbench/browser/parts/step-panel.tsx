/** Everything about one step: what its agent says, its output, its calls, its attempts and its decisions. */
import type { JSX } from 'preact';
import type { PendingStep } from '../../../../client/task/task-description';
import type { Decision } from '../../../../core/event-log/decision';
import type { Stored } from '../../../../core/values/stored';
import type { AgentStep, Step } from '../../../../core/task/plan';
import { type TaskState, actorOf, planStep, rootOfStep, stepState } from '../../../../core/event-log/state';
import { usageRows } from '../../../../core/task/usage';
import { addUsage } from '../../../../core/budget/usage';
import type { Refusal } from '../../../../core/breaker/refusal';
import { duration } from '../../../../format/units';
import { formatUsage } from '../../../../format/usage';
import type { TaskModel } from '../data/task-model';
import { Source } from './failure';
import { StoredValue } from './stored-value';
import { Badge, isStopping, stepLook } from './tone';
import { Value } from './value';
import { inputOfCall } from '../../../../core/delegation/call-results';
import { callersOf, callsOf } from '../../../../core/delegation/call-tree';
import { StepLinks } from './step-links';
import { stepRefusal, taskRefusal } from '../../../../core/task/steering-listeners';
import { findStopRefusal } from '../../../../core/delegation/stop-requests';
import { isRowRoot } from '../../../../core/task/rows';
import { CancelButton } from './cancel-button';
import { SayForm } from './say-form';
import { useEffect, useRef } from 'preact/hooks';
import { lastCharacters } from '../../../../core/text/one-line';
import type { Trace } from '../data/use-trace';
import { listStepNotes } from '../../../../core/task/step-notes';
import { CallList, SelectedCall } from './step-calls';
import { displayAgent, displayStep } from '../../../../core/naming/display-names';
import type { ErrorPlaces } from '../../../../format/error-places';
import { StepFailure } from './run-failure';
import { mapBatchId } from '../../../../core/delegation/map';
import { taskPath } from '../data/route';
import { Link } from './link';

const STOP_EFFECT =
  'The call and its own calls are stopped and undone. Its caller gets a failure, and the other steps continue. If code does not catch that failure, the task fails.';

interface StepPanelProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  readonly step: string;
  readonly trace: Trace;
  readonly places: ErrorPlaces;
  /** True while the page follows the task. Text and attempts of earlier moments are not known. */
  readonly live: boolean;
  readonly onTry: (call: number) => void;
}

/** A row that runs inside its batch has no workflow that could take the request. */
function mayStop(state: TaskState, step: string): boolean {
  const isInBatch = isRowRoot(state.root) && state.row === undefined;
  return !isInBatch && findStopRefusal(state, step) === undefined;
}

export function StepPanel({ model, state, step, trace, places, live, onTry }: StepPanelProps): JSX.Element {
  const onSelect = (other: string): void => trace.select({ step: other });
  const panel = useRef<HTMLElement>(null);
  useEffect(() => {
    panel.current?.scrollTo(0, 0);
    // On a phone, the panel is below the timeline.
    if (trace.chosen?.call !== undefined) panel.current?.scrollIntoView({ block: 'nearest' });
  }, [trace.chosen]);
  const planned = planStep(state, step);
  const input = planned?.wait ? undefined : planned && inputOfCall(planned);
  const now = stepState(state, step);
  const said = live ? [...model.said].filter(([id]) => id === step || trace.chosen === undefined) : [];
  const pending =
    live && !isStopping(state, step) ? model.pending.find((one) => one.step === step) : undefined;
  const usage = addUsage(
    ...usageRows(state)
      .filter((row) => row.step === step)
      .map((row) => row.usage),
  );
  const decisions = 'decisions' in now ? now.decisions : undefined;
  return (
    <section ref={panel} class="panel" aria-label={`Step ${displayStep(step)}`} onFocusIn={trace.hold}>
      <header>
        <h2>{displayStep(trace.spell(step))}</h2>
        {planned !== undefined && <Badge {...stepLook(state, step)} />}
        <span class="faint">
          {planned !== undefined && `${displayAgent(actorOf(state, planned), planned)}${formatKind(planned)}`}
          {usage.length > 0 && ` · ${formatUsage(usage)}`}
        </span>
        <button type="button" class="quiet to-overview" onClick={() => trace.select({})}>
          Task result and cost
        </button>
      </header>
      {planned !== undefined && <p class="instruction">{planned.instruction}</p>}
      {planned?.map !== undefined && (
        <p>
          <Link to={taskPath(mapBatchId(planned.map, { root: rootOfStep(state, step), step }))}>
            Open the rows
          </Link>
        </p>
      )}
      {listStepNotes(state, step).map((note) => (
        <p key={note} class="caution">
          {note}
        </p>
      ))}
      {pending !== undefined && <Attempt pending={pending} />}
      {now.kind === 'refused' && now.lastError !== undefined && <Pause refusal={now} />}
      {said.map(([id, { text, agent }]) => (
        <Saying key={id} text={text} agent={displayAgent(agent)} />
      ))}
      {live && (taskRefusal(state) ?? stepRefusal(state, step)) === undefined && (
        <SayForm key={step} id={model.id} step={step} />
      )}
      {live && mayStop(state, step) && (
        <div key={`stop ${step}`} class="actions">
          <CancelButton id={model.id} step={step} effect={STOP_EFFECT} />
        </div>
      )}
      <StepFailure
        model={model}
        state={state}
        step={step}
        onSelect={onSelect}
        isAbove={places.get(step) !== 'panel'}
      />
      {(live || trace.chosen?.call !== undefined) && (
        <SelectedCall id={model.id} step={step} trace={trace} onTry={onTry} />
      )}
      {now.kind === 'completed' && (
        <>
          <h3>Output</h3>
          <StoredValue value={now.output} />
        </>
      )}
      {input !== undefined && (
        <details>
          <summary>Input</summary>
          <StoredValue value={input} />
        </details>
      )}
      {planned?.conversation !== undefined && (
        <details>
          <summary>Conversation before the handoff</summary>
          <StoredValue value={planned.conversation} />
        </details>
      )}
      <StepLinks
        title="Called by"
        state={state}
        steps={callersOf(state, step).slice(0, 1)}
        onSelect={onSelect}
      />
      <StepLinks title="Called steps" state={state} steps={callsOf(state, step)} onSelect={onSelect} />
      {decisions !== undefined && <Decisions decisions={decisions} />}
      {live && <CallList trace={trace} />}
    </section>
  );
}

function formatKind(planned: Step): string {
  const { kind } = planned as Partial<AgentStep>;
  return kind === undefined ? '' : ` · ${kind}`;
}

/** An attempt that runs, and why the one before it failed. */
function Attempt({ pending }: { readonly pending: PendingStep }): JSX.Element | null {
  const { attempt, lastFailure, worker, kind } = pending;
  if (attempt === 1 && worker === undefined) return null;
  return (
    <div class="attempt">
      {kind === 'started' ? `Attempt ${attempt}` : `Waits for attempt ${attempt}`}
      {worker !== undefined && <span class="faint"> on {worker}</span>}
      {lastFailure !== undefined && <p>The attempt before failed: {lastFailure}</p>}
      <Source source={pending.source} />
    </div>
  );
}

/** The pause before an extra attempt, and its cause. */
function Pause({ refusal }: { readonly refusal: Refusal }): JSX.Element {
  const { attemptsUsed, retryAfter, lastError } = refusal;
  return (
    <div class="attempt">
      Attempt {attemptsUsed + 1} follows after a pause of {duration(retryAfter)}
      <p>The attempt before failed: {lastError}</p>
    </div>
  );
}

/** The end of the text that an agent is writing. */
export function Saying({ text, agent }: { readonly text: string; readonly agent: string }): JSX.Element {
  return (
    <figure class="saying">
      <figcaption>{agent} is writing</figcaption>
      <blockquote>{lastCharacters(text, 1500)}</blockquote>
    </figure>
  );
}

function Decisions({ decisions }: { readonly decisions: Stored<readonly Decision[]> }): JSX.Element | null {
  if (!('value' in decisions)) {
    return (
      <details>
        <summary>Decisions</summary>
        <StoredValue value={decisions} />
      </details>
    );
  }
  if (decisions.value.length === 0) return null;
  return (
    <>
      <h3>Decisions</h3>
      <ul class="decisions">
        {decisions.value.map(({ type, rationale, evidence }, index) => (
          <li key={index}>
            {rationale} <span class="faint">{type}</span>
            {evidence !== undefined && (
              <details>
                <summary>Evidence</summary>
                <Value value={evidence} />
              </details>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}
