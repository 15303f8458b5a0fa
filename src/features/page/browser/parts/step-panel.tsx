/** Everything about one step: what its agent says, its output, its calls, its attempts and its decisions. */
import type { JSX } from 'preact';
import type { StepCall } from '../../../../client/task/step-calls';
import type { PendingStep } from '../../../../client/task/task-description';
import type { Decision } from '../../../../core/decision';
import { fixFor } from '../../../../core/failures';
import { isRecord } from '../../../../core/json';
import type { Stored } from '../../../../core/stored';
import { isStoredFolder } from '../../../../core/stored-folder';
import type { AgentStep, Step } from '../../../../core/task/plan';
import { type TaskState, actorOf, planStep, stepState } from '../../../../core/task/state';
import { usageRows } from '../../../../core/task/usage';
import type { TimelineSpan } from '../../../../core/timeline/span';
import { addUsage } from '../../../../core/usage';
import { formatUsage } from '../../../../format/usage';
import { call } from '../data/call';
import type { TaskModel } from '../data/task-model';
import { usePolled } from '../data/use-polled';
import { CallResult } from './call-result';
import { Failure, Source } from './failure';
import { StoredValue } from './stored-value';
import { Badge, stepLook } from './tone';
import { Value } from './value';
import { inputOfCall } from '../../../../core/delegation/call-results';
import { callersOf, callsOf } from '../../../../core/delegation/call-tree';
import { StepLinks } from './step-links';
import { stepRefusal, taskRefusal } from '../../../../core/task/steering-listeners';
import { SayForm } from './say-form';
import { useEffect, useRef, useState } from 'preact/hooks';
import { causingStep } from '../../../../core/source/causing-step';
import { lastSource } from '../../../../core/source/error-source';
import { duration } from '../../../../format/units';
import { CallMessages } from './call-messages';
import { lastCharacters } from '../../../../core/one-line';

interface StepPanelProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  readonly step: string;
  /** The span that was chosen in the timeline. If it is a call, the panel opens that call. */
  readonly span: TimelineSpan | undefined;
  /** True while the page follows the task. Text and attempts of earlier moments are not known. */
  readonly live: boolean;
  readonly onSelect: (step: string) => void;
  readonly onClose: () => void;
}

export function StepPanel({
  model,
  state,
  step,
  span,
  live,
  onSelect,
  onClose,
}: StepPanelProps): JSX.Element {
  const planned = planStep(state, step);
  const input = planned?.wait ? undefined : planned && inputOfCall(planned);
  const now = stepState(state, step);
  const said = live ? model.said.get(step) : undefined;
  const pending = live ? model.pending.find((one) => one.step === step) : undefined;
  const usage = addUsage(
    ...usageRows(state)
      .filter((row) => row.step === step)
      .map((row) => row.usage),
  );
  const decisions = 'decisions' in now ? now.decisions : undefined;
  return (
    <section class="panel" aria-label={`Step ${step}`}>
      <header>
        <h2>{step}</h2>
        <Badge {...stepLook(state, step)} />
        <button type="button" class="quiet close" aria-label="Close the step" onClick={onClose}>
          ✕
        </button>
      </header>
      {planned !== undefined && <p class="instruction">{planned.instruction}</p>}
      <p class="faint">
        {planned !== undefined && `${actorOf(state, planned)}${formatKind(planned)}`}
        {usage.length > 0 && ` · ${formatUsage(usage)}`}
      </p>
      {pending !== undefined && <Attempt pending={pending} />}
      {said !== undefined && <Saying text={said.text} agent={said.agent} />}
      {live && (taskRefusal(state) ?? stepRefusal(state, step)) === undefined && (
        <SayForm key={step} id={model.id} step={step} />
      )}
      {'failure' in now && now.failure !== undefined && (
        <Failure
          failure={{
            ...now.failure,
            fix: fixFor(now.failure.type, { task: model.id, step }),
            source: lastSource(model.events, step, now.failure),
          }}
        />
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
      {live && (planned?.vote ?? planned?.wait ?? planned?.run) === undefined && (
        <Calls id={model.id} step={step} span={span} round={`${now.kind} ${pending?.attempt ?? 0}`} />
      )}
    </section>
  );
}

/** Returns the file and line of the exception that has failed the task. */
export function sourceOfTask(model: TaskModel, state: TaskState): string | undefined {
  const step = causingStep(state);
  return step === undefined ? undefined : lastSource(model.events, step);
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

interface CallsProps {
  readonly id: string;
  readonly step: string;
  readonly span: TimelineSpan | undefined;
  /** The calls are read again when this changes. */
  readonly round: string;
}

function Calls({ id, step, span, round }: CallsProps): JSX.Element | null {
  const { value: calls = [] } = usePolled(() => call('calls', { id, step }), `${id} ${step} ${round}`);
  if (calls.length === 0) return null;
  return (
    <>
      <h3>Calls</h3>
      <ol class="calls">
        {calls.map((one, index) => (
          <li key={index}>
            <CallDetails id={id} step={step} span={span} index={index} made={one} />
          </li>
        ))}
      </ol>
    </>
  );
}

interface CallDetailsProps extends Omit<CallsProps, 'round'> {
  readonly index: number;
  readonly made: StepCall;
}

/** Reads the messages of a call only when it is opened, because prompts can be large. */
function CallDetails({ made, span, ...place }: CallDetailsProps): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  const isModel = made.kind === 'model';
  const details = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    if (span === undefined || details.current === null) return;
    const isChosen = span.kind === made.kind && span.name === made.name && span.startedAt === made.startedAt;
    details.current.open = isChosen;
    if (isChosen) details.current.scrollIntoView({ block: 'nearest' });
  }, [span]);
  return (
    <details ref={details} onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
      <summary>
        {isModel ? '' : 'tool '}
        <strong>{made.name}</strong>
        <span class="faint">{formatCall(made)}</span>
      </summary>
      {isModel && isOpen && <CallMessages {...place} />}
      {isModel && made.result !== undefined && <h4>Answer</h4>}
      <CallResult {...made} isOpen={isOpen} />
    </details>
  );
}

function formatCall({ try: number, result, usage, duration: ms }: StepCall): string {
  const failed = isRecord(result) && result['error'] !== undefined;
  return [
    ...(number > 1 ? [`try ${number}`] : []),
    ...(result === undefined ? ['no result'] : failed ? ['failed'] : []),
    ...(isRecord(result) && isStoredFolder(result['workspaceBefore']) ? ['changed files'] : []),
    ...(usage === undefined ? [] : [formatUsage([usage])]),
    ...(ms === undefined ? [] : [duration(ms)]),
  ]
    .map((text) => ` · ${text}`)
    .join('');
}
