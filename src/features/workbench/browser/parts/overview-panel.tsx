/** What matters about a task while no step is chosen: its result or failure, and what its agents are saying. */
import type { ComponentChildren, JSX } from 'preact';
import { type TaskState, resultOf } from '../../../../core/event-log/state';
import { usageRows } from '../../../../core/task/usage';
import { addRows, totalCost } from '../../../../core/budget/cost';
import { formatCost } from '../../../../format/usage';
import { WholeWords } from '../changes/whole-words';
import type { TaskModel } from '../data/task-model';
import { Saying } from './step-panel';
import { StoredValue } from './stored-value';
import { displayAgent, displayStep } from '../../../../core/naming/display-names';

interface OverviewPanelProps {
  readonly model: TaskModel;
  readonly state: TaskState;
  readonly live: boolean;
  /** The task's failure. */
  readonly children: ComponentChildren;
}

export function OverviewPanel({ model, state, live, children }: OverviewPanelProps): JSX.Element {
  const { phase } = state;
  const failure = 'failure' in phase ? phase.failure : undefined;
  const said = live ? [...model.said] : [];
  return (
    <section class="panel" aria-label="Overview">
      {children}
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
              <th>
                <WholeWords text={cost.key} />
              </th>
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
