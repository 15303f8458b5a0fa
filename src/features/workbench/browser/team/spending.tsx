/** The budgets in use, and the cost of all calls of models. */
import type { JSX } from 'preact';
import { isDaily } from '../../../../core/budget/account';
import { formatAmount } from '../../../../core/budget/format';
import { formatUnreadable } from '../../../../format/unreadable';
import { formatCost } from '../../../../format/usage';
import type { ShownCost } from '../../list-api';
import { WholeWords } from '../changes/whole-words';
import { call } from '../data/call';
import { taskPath, threadPath } from '../data/route';
import { usePolled } from '../data/use-polled';
import { Failure } from '../parts/failure';
import { Link } from '../parts/link';
import { Gaps, shortenWhileLoading } from './cost-gaps';
import { Section } from './section';
import { NO_TENANT } from '../../../../core/budget/cost';
import { displayMessage } from '../../../../core/naming/display-names';

const INTERVAL = 10_000;
const COST_INTERVAL = shortenWhileLoading(INTERVAL);
const TASKS_SHOWN = 20;

export function Budgets(): JSX.Element {
  const { value: budgets, error } = usePolled(
    () => call('budgets', { tasks: TASKS_SHOWN }),
    'budgets',
    INTERVAL,
  );
  return (
    <Section title="Budgets">
      {error !== undefined && <Failure failure={error} />}
      {budgets?.length === 0 && <p class="faint">No budget is in use.</p>}
      {budgets?.map(({ account, task, thread, rows, short }) => (
        <div key={account}>
          <h3>
            {task && <Link to={taskPath(task.id)}>{task.id}</Link>}
            {thread && <Link to={threadPath(thread.key)}>Thread {thread.id}</Link>}
            {!task &&
              !thread &&
              (isDaily(account) ? account : <span title={account}>An earlier task or thread</span>)}
          </h3>
          {rows.map(({ unit, allowed, used, reserved }) => (
            <div key={unit} class="meter">
              {allowed !== undefined && (
                <meter
                  min={0}
                  max={allowed}
                  high={0.9 * allowed}
                  optimum={0}
                  value={used + reserved}
                  aria-label={unit}
                />
              )}
              <span class="faint">
                {formatAmount(unit, used)}
                {allowed === undefined ? ' used' : ` of ${formatAmount(unit, allowed)} used`}
                {reserved > 0 && `, ${formatAmount(unit, reserved)} reserved`}
              </span>
            </div>
          ))}
          {short !== undefined && <p class="warning">{displayMessage(short.message)}</p>}
        </div>
      ))}
      {budgets?.filter(({ account }) => !isDaily(account)).length === TASKS_SHOWN && (
        <p class="faint">
          Showing {TASKS_SHOWN} tasks. <code>cadre budget</code> lists all.
        </p>
      )}
    </Section>
  );
}

export function Costs({ by }: { readonly by: 'model' | 'tenant' }): JSX.Element | null {
  const { value: cost, error } = usePolled<ShownCost>(
    () => call('cost', { by }),
    `cost by ${by}`,
    COST_INTERVAL,
  );
  if (by === 'tenant' && !cost?.costs.some(({ key }) => key !== NO_TENANT)) return null;
  return (
    <Section title={`Cost by ${by}`}>
      {error !== undefined && <Failure failure={error} />}
      {cost?.unreadable && <p class="warning">Not included: {formatUnreadable(cost.unreadable)}</p>}
      {cost && <Gaps {...cost.gaps} unread={cost.gaps.unread - (cost.unreadable?.length ?? 0)} />}
      {cost?.costs.length === 0 && cost.gaps.unread === 0 && !cost.gaps.coverage && (
        <p class="faint">No model was called.</p>
      )}
      <table class="costs">
        <tbody>
          {cost?.costs.map(({ key, calls, tokens, microUsd, unseen }) => (
            <tr key={key}>
              <th>
                <WholeWords text={key} />
                <div class="faint">
                  {calls.toLocaleString('en')} {calls === 1 ? 'call' : 'calls'} ·{' '}
                  {tokens.toLocaleString('en')} tokens
                </div>
              </th>
              <td>{formatCost([{ microUsd, unseen }])}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </Section>
  );
}
