/** The selection of the task list. It has the fields of `cadre tasks`, `cadre rehearse` and `cadre undo`. */
import type { JSX } from 'preact';
import { useContext, useLayoutEffect, useState } from 'preact/hooks';
import {
  SELECTION_KEYS,
  type TaskSelection,
  fixSelection,
  isEmptySelection,
} from '../../../../core/task/selection';
import { Team } from '../data/team';

export type TypedSelection = { readonly [Field in keyof TaskSelection]?: string };

const LABELS: Required<TypedSelection> = {
  task: 'Task name',
  agent: 'Agent',
  tenant: 'Tenant',
  deployment: 'Deployment',
  buildId: 'Build id',
  since: 'Since',
  until: 'Until',
};
const EXAMPLES: TypedSelection = { since: '2h, 7d or a date', until: 'now' };

/** Returns the fields of a selection that are not blank. */
export function pickSelection(fields: TypedSelection): TypedSelection {
  return Object.fromEntries(
    SELECTION_KEYS.flatMap((field) => {
      const value = fields[field]?.trim();
      return value ? [[field, value]] : [];
    }),
  );
}

export function findProblem(selection: TypedSelection): string | undefined {
  if ((selection.deployment === undefined) !== (selection.buildId === undefined))
    return 'Fill in both "Deployment" and "Build id", or neither';
  try {
    fixSelection(selection, Date.now(), (field) => `"${LABELS[field]}"`);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

interface SelectionFormProps {
  readonly selection: TypedSelection;
  readonly onSelect: (selection: TypedSelection) => void;
}

export function SelectionForm({ selection, onSelect }: SelectionFormProps): JSX.Element {
  const team = useContext(Team);
  const [edits, setEdits] = useState<TypedSelection>({});
  const applied = JSON.stringify(selection);
  // The cleanup runs only after a change and before the next key, so it drops nothing that is typed later.
  useLayoutEffect(() => () => setEdits({}), [applied]);
  const typed = { ...selection, ...edits };
  const apply = (): void => onSelect(pickSelection(typed));
  const names = { task: team?.forms, agent: team?.agents };
  return (
    <div class="selection-fields">
      {SELECTION_KEYS.map((field) => (
        <label key={field}>
          {LABELS[field]}
          <input
            autocomplete="off"
            autocapitalize="off"
            spellcheck={false}
            list={field in names ? `${field}-names` : undefined}
            placeholder={EXAMPLES[field]}
            value={typed[field] ?? ''}
            onInput={({ currentTarget: { value } }) => setEdits((before) => ({ ...before, [field]: value }))}
            onKeyDown={({ key, isComposing }) => key === 'Enter' && !isComposing && apply()}
          />
        </label>
      ))}
      {Object.entries(names).map(([field, known]) => (
        <datalist key={field} id={`${field}-names`}>
          {known?.map(({ name }) => (
            <option key={name} value={name} />
          ))}
        </datalist>
      ))}
      <div class="actions">
        <button type="button" class="primary" onClick={apply}>
          Apply
        </button>
        <button type="button" disabled={isEmptySelection(selection)} onClick={() => onSelect({})}>
          Clear
        </button>
      </div>
    </div>
  );
}
