import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Budget } from '../../../../core/budget/budget';
import { call } from '../data/call';
import { go, taskPath } from '../data/route';
import { Action } from './action';
import { Dialog } from './dialog';

interface ResumeDialogProps {
  readonly id: string;
  readonly budget: Budget;
  readonly onClose: () => void;
}

const LIMITS = [
  ['money', 'US dollars'],
  ['tokens', 'tokens'],
  ['calls', 'calls'],
  ['steps', 'steps'],
] as const satisfies readonly (readonly [keyof Budget, string])[];

/** Continues a task that has reached its budget, with higher limits. */
export function ResumeDialog({ id, budget, onClose }: ResumeDialogProps): JSX.Element {
  const [raised, setRaised] = useState<Budget>({});
  const resume = async (): Promise<void> => {
    const resumed = await call('resume', { id, budget: raised });
    onClose();
    go(taskPath(resumed.id));
  };
  return (
    <Dialog title="Resume with a larger budget" onClose={onClose}>
      <p>The limits count everything that the task has used since its start.</p>
      {LIMITS.filter(([field]) => budget[field] !== undefined).map(([field, unit]) => (
        <label key={field}>
          {unit}
          <input
            type="number"
            min={budget[field]}
            step={field === 'money' ? 0.01 : 1}
            value={raised[field] ?? budget[field]}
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
