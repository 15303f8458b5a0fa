/** The title of a task: its name with its input below, or its goal if it has no name. */
import type { JSX } from 'preact';
import { useContext, useMemo } from 'preact/hooks';
import { isRecord } from '../../../../core/values/json';
import type { TaskGoal } from '../../../../core/task/goal';
import { type Field, fieldsOf } from '../../../../format/field';
import { call } from '../data/call';
import { splitGoal } from '../data/split-goal';
import { Team } from '../data/team';
import { usePolled } from '../data/use-polled';
import { Value } from './value';
import { parseRowId } from '../../../../core/task/rows';

const FIELDS_SHOWN = 6;
/** Longer values may be cut off in the title. */
const SHORT_LENGTH = 40;

interface TaskTitleProps {
  readonly id: string;
  /** Id of the task that got the input. It differs from `id` for a fork. */
  readonly origin: string;
  readonly state: TaskGoal;
}

export function TaskTitle({ id, origin, state }: TaskTitleProps): JSX.Element {
  const { name, summary } = splitGoal(state.goal, useContext(Team)?.forms, state.generatedGoal);
  const hasInput = summary !== undefined || parseRowId(origin) !== undefined;
  const { value: input } = usePolled(
    async () => (hasInput ? call('input', { id: origin }) : null),
    `${origin} ${hasInput}`,
  );
  const all = useMemo(() => input && fieldsOf(input.value, 'input'), [input]) ?? [];
  const isCut = all.length > FIELDS_SHOWN || all.some(([, text]) => text.length > SHORT_LENGTH);
  return (
    <div class="title">
      <h1 title={name}>{name || id}</h1>
      {input ? <Pairs fields={all} /> : <Summary text={summary} />}
      {input && isCut && (
        <details>
          <summary>Whole input</summary>
          <Value value={isRecord(input.value) ? input.value : { input: input.value }} />
        </details>
      )}
    </div>
  );
}

/** The title of a task in a list, which has only its goal. */
export function GoalTitle({ goal }: { readonly goal: string }): JSX.Element {
  const { name, summary } = splitGoal(goal, useContext(Team)?.forms);
  return (
    <>
      <span class="name">{name}</span>
      <Summary text={summary} />
    </>
  );
}

function Summary({ text }: { readonly text: string | undefined }): JSX.Element | null {
  return text ? <span class="pairs">{text}</span> : null;
}

function Pairs({ fields }: { readonly fields: readonly Field[] }): JSX.Element | null {
  if (fields.length === 0) return null;
  return (
    <span class="pairs">
      {fields.slice(0, FIELDS_SHOWN).map(([name, text]) => (
        <span key={name}>
          <span class="faint">{name}</span> {text}
        </span>
      ))}
    </span>
  );
}
