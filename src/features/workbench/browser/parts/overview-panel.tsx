/** What matters about a task while no step is chosen: its result or failure, and what its agents are saying. */
import type { JSX } from 'preact';
import { fixFor } from '../../../../core/errors/failures';
import { type TaskState, resultOf } from '../../../../core/event-log/state';
import { usageRows } from '../../../../core/task/usage';
import { addRows, totalCost } from '../../../../core/budget/cost';
import { formatCost } from '../../../../format/usage';
import type { TaskModel } from '../data/task-model';
import { Failure } from './failure';
import { Saying, sourceOfTask } from './step-panel';
import { StoredValue } from './stored-value';
import { displayAgent, displayMessage, displayStep } from '../../../../core/naming/display-names';

interface OverviewPanelProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  readonly live: boolean;
}

export function OverviewPanel({ model, state, live }: OverviewPanelProps): JSX.Element {
  const { phase } = state;
  const failure = 'failure' in phase ? phase.failure : undefined;
  const said = live ? [...model.said] : [];
  return (
    <section class="panel" aria-label="Overview">
      <TaskFailure model={model} state={state} />
      {phase.kind === 'completed' && <Result state={state} />}
      {said.map(([step, { agent, text }]) => (
        <Saying key={step} agent={`${displayStep(step)} (${displayAgent(agent)})`} text={text} />
      ))}
      {phase.kind !== 'completed' && failure === undefined && said.length === 0 && (
        <p class="faint">Choose a step to see what its agent does.</p>
      )}
      <Costs state={state} />
    </section>
  );
}

export function TaskFailure({ model, state }: Omit<OverviewPanelProps, 'live'>): JSX.Element | null {
  const failure = 'failure' in state.phase ? state.phase.failure : undefined;
  if (failure === undefined) return null;
  const { type, short } = failure;
  // The advice for a failed step is to look at it, which this view does.
  const fix = type === 'StepFailed' ? undefined : fixFor(type, { task: model.id, short });
  const message = displayMessage(failure.message, model.id);
  return <Failure failure={{ type, message, fix, source: sourceOfTask(model, state) }} />;
}

function Result({ state }: { readonly state: TaskState }): JSX.Element {
  const { outputs, result } = resultOf(state);
  const entries = Object.entries(outputs).filter(([id]) => result === undefined || id === result);
  return (
    <>
      <h2>Result</h2>
      {entries.map(([id, output]) => (
        <div key={id}>
          {entries.length > 1 && <h3>{displayStep(id)}</h3>}
          <StoredValue value={output} />
        </div>
      ))}
    </>
  );
}

function Costs({ state }: { readonly state: TaskState }): JSX.Element | null {
  const rows = addRows(usageRows(state), ({ agent }, model) => `${displayAgent(agent)} · ${model}`);
  if (rows.length === 0) return null;
  const total = totalCost(rows);
  return (
    <>
      <h2>Cost</h2>
      <table class="costs">
        <thead>
          <tr>
            <th>Agent and model</th>
            <th>Calls</th>
            <th>Tokens</th>
            <th>Cost</th>
          </tr>
        </thead>
        <tbody>
          {[...rows, { ...total, key: 'Total' }].map((cost) => (
            <tr key={cost.key}>
              <th>{cost.key}</th>
              <td>{cost.calls.toLocaleString('en')}</td>
              <td>{cost.tokens.toLocaleString('en')}</td>
              <td>{cost.unpriced && cost.microUsd === 0 ? 'unknown' : formatCost([cost])}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}
