/** Compares two moments of a task, or a task with a fork of it. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { TaskLineage } from '../../../../client/task/task-lineage';
import type { TaskState } from '../../../../core/event-log/state';
import { displayStep } from '../../../../core/naming/display-names';
import { type Divergence, firstDivergence } from '../../../../core/event-log/diff';
import { findParent, listFamily, listResumes } from '../data/lineage';
import { eventDifferences, stateDifferences } from '../data/state-differences';
import type { TaskModel } from '../data/task-model';
import { useKept } from '../data/use-kept';
import { useTask } from '../data/use-task';
import { useUndo } from '../data/use-undo';
import { Differences } from './differences';
import { PlanGraph } from './plan-graph';
import { Badge, taskLook } from './tone';

interface ComparePanelProps {
  readonly model: TaskModel;
  /** Number of the shown event. */
  readonly at: number;
  readonly family: TaskLineage;
}

export function ComparePanel({ model, at, family }: ComparePanelProps): JSX.Element {
  const relatives = listFamily(family).flatMap(({ id }) => (id === model.id ? [] : [id]));
  // A fork is compared with its original at first.
  const original = findParent(family, model.id)?.id ?? '';
  const [other, setOther] = useKept(`compare ${model.id}`, original);
  return (
    <section class="compare" aria-label="Compare">
      {relatives.length > 0 && (
        <label>
          Compare with
          <select value={other} onChange={({ currentTarget }) => setOther(currentTarget.value)}>
            <option value="">another moment of this task</option>
            {relatives.map((id) => (
              <option key={id} value={id}>
                {id}
              </option>
            ))}
          </select>
        </label>
      )}
      {other === '' ? (
        <Moments model={model} at={at} />
      ) : (
        <Tasks model={model} other={other} family={family} />
      )}
    </section>
  );
}

function Moments({ model, at }: Pick<ComparePanelProps, 'model' | 'at'>): JSX.Element {
  // Before the plan, there is nothing to compare.
  const [from, setFrom] = useState(() => 1 + model.events.findIndex(({ type }) => type === 'planned'));
  const start = Math.min(from, model.events.length);
  const differences = useMemo(() => stateDifferences(model.at(start), model.at(at)), [model, start, at]);
  return (
    <>
      <p>
        What changed from event{' '}
        <input
          type="number"
          aria-label="First event"
          min={0}
          max={model.events.length}
          value={start}
          onInput={({ currentTarget }) => setFrom(Number(currentTarget.value))}
        />{' '}
        to event {at}, which the slider below chooses.{' '}
        <button type="button" onClick={() => setFrom(at)}>
          Start at event {at}
        </button>
      </p>
      <Differences differences={differences} before={`event ${start}`} after={`event ${at}`} />
    </>
  );
}

/** Returns the last state of a task, with the outcome of its undo. */
function useLastState(model: TaskModel, family: TaskLineage): TaskState {
  const undo = listResumes(family, model.id).findLast(({ undoes }) => undoes);
  const { state } = useUndo(model.at(model.events.length), undo?.id);
  return undo?.status === 'completed' ? { ...state, takenBack: true } : state;
}

interface TasksProps extends Pick<ComparePanelProps, 'model' | 'family'> {
  readonly other: string;
}

function Tasks({ model, other: id, family }: TasksProps): JSX.Element {
  const other = useTask(id);
  const [state, otherState] = [useLastState(model, family), useLastState(other, family)];
  const [count, otherCount] = [model.events.length, other.events.length];
  const parting = useMemo(
    () => firstDivergence(other.events, model.events),
    [model, other, count, otherCount],
  );
  const ends = stateDifferences(otherState, state);
  const [selected, setSelected] = useState<string>();
  return (
    <>
      <div class="side-by-side">
        {[other, model].map((one) => {
          const last = one === model ? state : otherState;
          return (
            <div key={one.id}>
              <h3>{one.id}</h3>
              <Badge {...taskLook(last)} />
              <PlanGraph state={last} pending={one.pending} selected={selected} onSelect={setSelected} />
            </div>
          );
        })}
      </div>
      <section aria-label="First difference">
        <h3>First difference</h3>
        {parting === undefined ? (
          <p class="faint">The logs do not contradict each other.</p>
        ) : (
          <Parting parting={parting} before={other} after={model} />
        )}
      </section>
      <h3>Differences at the end</h3>
      <Differences differences={ends} before={other.id} after={model.id} />
    </>
  );
}

interface PartingProps {
  readonly parting: Divergence;
  readonly before: TaskModel;
  readonly after: TaskModel;
}

/** Shows the values that differ. If other things have happened in the two tasks, shows their events. */
function Parting({ parting, before, after }: PartingProps): JSX.Element {
  const { part, first, second, differences } = parting;
  if (differences.length > 0 && differences.every(({ path }) => path[0] !== 'type'))
    return <Differences differences={eventDifferences(parting)} before={before.id} after={after.id} />;
  const describe = ({ id, words }: TaskModel, event: Divergence['first']): string =>
    `${id}: ${event === undefined ? 'Nothing more happened in this part.' : (words[event.number - 1] ?? '')}`;
  return (
    <>
      <p>{displayStep(part)}</p>
      <ul>
        <li>{describe(before, first)}</li>
        <li>{describe(after, second)}</li>
      </ul>
    </>
  );
}
