import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Step } from '../../../../core/task/plan';
import type { TaskState } from '../../../../core/event-log/state';
import { call, change } from '../data/call';
import { go, taskPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Action } from './action';
import { Dialog } from './dialog';
import { ForkSummary } from './fork-summary';
import { jsonProblem } from '../data/json-problem';
import { displayStep } from '../../../../core/naming/display-names';

/** A running task may start or undo steps while the dialog is open. In ms. */
const PREVIEW_INTERVAL = 3000;

interface ForkDialogProps {
  readonly id: string;
  /** State at the last event that the fork keeps. */
  readonly state: TaskState;
  /** The last state of the task. */
  readonly latest: TaskState;
  readonly number: number;
  readonly selected: string | undefined;
  readonly onClose: () => void;
}

/** Starts a new task from a moment of this one, with a change to one step if wanted. */
export function ForkDialog({ id, latest, selected, onClose, ...moment }: ForkDialogProps): JSX.Element {
  // The dialog keeps its event when the page moves on with a running task.
  const [{ state, number }] = useState(moment);
  const { value: preview, error } = usePolled(
    () => call('forkPreview', { id, number }),
    id,
    PREVIEW_INTERVAL,
  );
  const steps = state.plan?.steps ?? [];
  const known = new Set(steps.map((one) => one.id));
  const later = (latest.plan?.steps ?? []).flatMap((one) => (known.has(one.id) ? [] : one.id));
  const editable = steps.filter((one) => one.call === undefined && one.run === undefined);
  const open = editable.filter((one) => preview?.runs.includes(one.id));
  const [chosen, setChosen] = useState(selected);
  const step = open.find((one) => one.id === chosen);
  const [goal, setGoal] = useState(state.goal);
  /** Undefined if a field has an invalid value. */
  const [changes, setChanges] = useState<Readonly<Record<string, unknown>> | undefined>({});
  const fork = async (key: string): Promise<void> => {
    const overrides = { ...changes, ...(goal === state.goal ? {} : { goal }) };
    const forked = await change('fork', key, { id, number, overrides });
    onClose();
    go(taskPath(forked.id));
  };
  const ready = preview !== undefined && error === undefined;
  return (
    <Dialog title={`Fork after event ${number}`} onClose={onClose}>
      <p>The fork is a new task. This task does not change, and its effects stay.</p>
      {ready && <ForkSummary preview={preview} later={later} />}
      {error !== undefined && (
        <p class="problem" role="alert">
          {error.message}
        </p>
      )}
      <label>
        Goal, which is also its title
        <textarea rows={2} value={goal} onInput={({ currentTarget }) => setGoal(currentTarget.value)} />
      </label>
      {state.generatedGoal === true && goal !== state.goal && (
        <p class="warning">Models see a goal that you change. Remove private data from it.</p>
      )}
      {editable.length < steps.length && (
        <p class="faint">
          Code decides the calls and their inputs, so you cannot change them here. The fork may make other
          calls.
        </p>
      )}
      {editable.length > 0 && (
        <label>
          Change a step
          <select
            value={step?.id ?? ''}
            onChange={({ currentTarget }) => {
              setChosen(currentTarget.value);
              setChanges({});
            }}
          >
            <option value="">no change</option>
            {open.map((one) => (
              <option key={one.id} value={one.id}>
                {displayStep(one.id)}
              </option>
            ))}
          </select>
        </label>
      )}
      {step !== undefined && <StepFields key={step.id} step={step} onChange={setChanges} />}
      <div class="actions">
        <Action kind="primary" disabled={!ready || changes === undefined} run={fork}>
          Start the fork
        </Action>
      </div>
    </Dialog>
  );
}

interface StepFieldsProps {
  readonly step: Step;
  readonly onChange: (changes: Readonly<Record<string, unknown>> | undefined) => void;
}

function StepFields({ step, onChange }: StepFieldsProps): JSX.Element {
  const before = step.input === undefined ? '' : JSON.stringify(step.input, null, 2);
  const [instruction, setInstruction] = useState(step.instruction);
  const [input, setInput] = useState(before);
  const problem = input === before ? undefined : jsonProblem(input);
  const update = (nextInstruction: string, nextInput: string): void => {
    setInstruction(nextInstruction);
    setInput(nextInput);
    const changed = nextInput !== before;
    if (changed && jsonProblem(nextInput) !== undefined) return onChange(undefined);
    onChange({
      ...(nextInstruction === step.instruction ? {} : { [`steps.${step.id}.instruction`]: nextInstruction }),
      ...(changed ? { [`steps.${step.id}.input`]: JSON.parse(nextInput) as unknown } : {}),
    });
  };
  return (
    <>
      <label>
        Instruction
        <textarea
          rows={3}
          value={instruction}
          onInput={({ currentTarget }) => update(currentTarget.value, input)}
        />
      </label>
      <label>
        Input, as JSON
        {problem !== undefined && <span class="problem">{problem}</span>}
        <textarea
          class="code"
          rows={6}
          value={input}
          onInput={({ currentTarget }) => update(instruction, currentTarget.value)}
        />
      </label>
    </>
  );
}
