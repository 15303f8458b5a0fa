import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { suggestLimit } from '../../../../core/budget/account';
import { type Budget, taskAccount } from '../../../../core/budget/budget';
import type { TaskState } from '../../../../core/event-log/state';
import { change } from '../data/call';
import { go, taskPath } from '../data/route';
import { Action } from './action';
import { Dialog } from './dialog';

interface ResumeDialogProps {
  readonly id: string;
  readonly state: TaskState;
  readonly onClose: () => void;
}

/** Field, unit, and the factor from that unit to the field's unit. */
const LIMITS = [
  ['money', 'US dollars', 1],
  ['tokens', 'tokens', 1],
  ['calls', 'calls', 1],
  ['steps', 'steps', 1],
  ['wallTime', 'seconds', 1000],
] as const satisfies readonly (readonly [keyof Budget, string, number])[];

/** Continues a task that has reached its budget, with higher limits. */
export function ResumeDialog({ id, state, onClose }: ResumeDialogProps): JSX.Element {
  const budget = state.budget?.given ?? {};
  const short = state.phase.kind === 'failed' ? state.phase.failure.short : undefined;
  const isOwn = short?.account === taskAccount(state.root) && LIMITS.some(([field]) => field === short.limit);
  const suggested: Budget = isOwn ? { [short.limit]: suggestLimit(short) } : {};
  const [raised, setRaised] = useState(suggested);
  const resume = async (key: string): Promise<void> => {
    const resumed = await change('resume', key, { id, budget: raised });
    onClose();
    go(taskPath(resumed.id));
  };
  return (
    <Dialog title="Resume with a larger budget" onClose={onClose}>
      <p>Completed steps do not run again, and their effects stay.</p>
      <p>
        The limits count everything that the task has used since its start.
        {budget.wallTime !== undefined && ' Only the seconds count from the resume.'}
      </p>
      {isOwn && short.limit !== 'wallTime' && (
        <p>
          {short.suggested === undefined
            ? 'The suggested limit is the minimum with which the task continues.'
            : 'The suggested limit is an estimate for all rows of the map.'}
        </p>
      )}
      {LIMITS.filter(([field]) => budget[field] !== undefined).map(([field, unit, factor]) => (
        <label key={field}>
          {unit}
          <input
            type="number"
            min={field === 'wallTime' ? 1 : budget[field]}
            step={field === 'money' || field === 'wallTime' ? 'any' : 1}
            required
            defaultValue={String(Number(suggested[field] ?? budget[field]) / factor)}
            onInput={({ currentTarget }) =>
              setRaised({ ...raised, [field]: Number(currentTarget.value) * factor })
            }
          />
        </label>
      ))}
      <div class="actions">
        <Action kind="primary" run={resume}>
          Resume
        </Action>
      </div>
    </Dialog>
  );
}
