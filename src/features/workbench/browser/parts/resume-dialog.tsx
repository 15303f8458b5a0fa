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

const LIMITS = [
  ['money', 'US dollars'],
  ['tokens', 'tokens'],
  ['calls', 'calls'],
  ['steps', 'steps'],
] as const satisfies readonly (readonly [keyof Budget, string])[];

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
      <p>The limits count everything that the task has used since its start.</p>
      {isOwn && (
        <p>
          {short.suggested === undefined
            ? 'The suggested limit is the minimum with which the task continues.'
            : 'The suggested limit is an estimate for all rows of the map.'}
        </p>
      )}
      {LIMITS.filter(([field]) => budget[field] !== undefined).map(([field, unit]) => (
        <label key={field}>
          {unit}
          <input
            type="number"
            min={budget[field]}
            step={field === 'money' ? 'any' : 1}
            required
            defaultValue={String(suggested[field] ?? budget[field])}
            onInput={({ currentTarget }) => setRaised({ ...raised, [field]: Number(currentTarget.value) })}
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
