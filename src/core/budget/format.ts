/** Texts about budgets for people. */
import { WEB_UI_END, escaped, utc } from '../text/details-text';
import { assertNever } from '../values/json';
import { isTurn } from '../thread/turn-of-task';
import { type AccountState, type Shortfall, type Spent, isDaily, shownAmount, suggestLimit } from './account';

/** The budget field for each unit. */
const UNIT_WORDS = {
  tokens: 'tokens',
  microUsd: 'money',
  calls: 'calls',
  steps: 'steps',
} as const satisfies Record<keyof Spent, Shortfall['limit']>;

/** Formats an amount, such as `20,000 tokens` or `$0.5`. */
export function formatAmount(limit: Shortfall['limit'], amount: number): string {
  switch (limit) {
    case 'money':
      return `$${amount}`;
    case 'wallTime':
      return `${amount / 1000} s`;
    case 'tokens':
    case 'calls':
    case 'steps':
    case 'depth':
      return `${grouped(amount)} ${amount === 1 ? limit.replace(/s$/, '') : limit}`;
    default:
      return assertNever(limit);
  }
}

/** Adds commas between groups of three digits. */
function grouped(amount: number): string {
  return String(amount).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** Returns a description of an account. */
export function formatAccount(account: string): string {
  if (account === 'cadre') return 'The budget of the cadre for the day (UTC)';
  const [, kind, name] = /^(agent|tenant)\.(.+)$/.exec(account) ?? [];
  return kind === undefined
    ? `The budget ${account}`
    : `The budget of the ${kind} "${name}" for the day (UTC)`;
}

/** Returns a message that explains why a call or step exceeds a budget. */
export function shortfallMessage({ account, limit, allowed, used, reserved, asked }: Shortfall): string {
  const whose = formatAccount(account);
  if (limit === 'wallTime') return `${whose} has no time left`;
  if (limit === 'depth') return `${whose} allows no more levels of child tasks`;
  const unit = (amount: number): string => formatAmount(limit, amount);
  return `${whose} allows ${unit(allowed)}: ${unit(used)} used, ${unit(reserved)} reserved, ${unit(asked)} more requested`;
}

/**
 * Returns the fix for a budget that was reached. `ID` in the text stands for the id of the failed task.
 * `undone`: true if the task has undone its steps. It then cannot be resumed, but a fork can run the steps
 * again.
 */
export function shortfallFix(short: Shortfall, undone = false, task = ''): string {
  const { account, limit, allowed } = short;
  if (isTurn(task) && !isDaily(account))
    return `Send a new message with a higher \`${limit}\` in the budget of the thread.`;
  const again = undone ? 'cadre fork' : 'cadre resume';
  if (limit === 'depth') return 'Start the topmost of these tasks with a higher `depth` in its budget.';
  if (limit === 'wallTime') {
    const more = `${Math.ceil(suggestLimit(short) / 1000)}s`;
    return allowed === 0
      ? 'The time limit of its parent task is over: resume the parent with `cadre resume`.'
      : `Continue with the same time limit again: \`${again} ID\`. Or set a longer one: \`${again} ID --budget wallTime=${more}\`.`;
  }
  if (!isDaily(account)) {
    const start = undone ? 'Run it again' : 'Continue';
    const size =
      short.suggested === undefined ? 'at least this limit' : 'this estimate for all rows of the map';
    return `${start} with ${size}: \`${again} ID --budget ${limit}=${suggestLimit(short)}\`. See the usage with \`cadre budget\`.`;
  }
  const whose = account === 'cadre' ? 'the team' : `the agent "${account.slice('agent.'.length)}"`;
  const setting = account.startsWith('tenant.') ? '`tenantBudget`' : `the \`budget\` of ${whose}`;
  const then = isTurn(task) ? 'send a new message' : `run \`${again} ID\``;
  return `Wait until the day ends, at 00:00 UTC, or raise ${limit} in ${setting} and restart the workers. Then ${then}.`;
}

/**
 * One row of an account: a unit with its limit and the amounts that count towards it. Money is in US dollars.
 */
export interface AccountRow {
  readonly unit: 'tokens' | 'money' | 'calls' | 'steps';
  /** Absent if there is no limit. */
  readonly allowed?: number;
  readonly used: number;
  readonly reserved: number;
  readonly unseen: number;
}

/**
 * Returns one row for each unit that has a limit or was used. A step counts as used once it has started,
 * because steps are never settled.
 */
export function accountRows({ limits, used: settled, reserved: aside, unseen }: AccountState): AccountRow[] {
  const used = { ...settled, steps: settled.steps + aside.steps };
  const reserved = { ...aside, steps: 0 };
  return (Object.keys(UNIT_WORDS) as (keyof Spent)[]).flatMap((unit) => {
    const limit = limits[unit];
    if (limit === undefined && used[unit] + reserved[unit] + unseen[unit] === 0) return [];
    const shown = (value: number): number => shownAmount(unit, value);
    return [
      {
        unit: UNIT_WORDS[unit],
        ...(limit === undefined ? {} : { allowed: shown(limit) }),
        used: shown(used[unit]),
        reserved: shown(reserved[unit]),
        unseen: shown(unseen[unit]),
      },
    ];
  });
}

/** Returns an account as short Markdown for the Web UI's current details. */
export function accountDetails(state: AccountState): string {
  const { account, day, refused, short } = state;
  const lines = [`**${escaped(account)}**${isDaily(account) ? ` on ${day ?? ''}` : ''}`, ''];
  lines.push('| | limit | used | reserved | unsettled |', '|---|---|---|---|---|');
  for (const { unit, allowed, used, reserved, unseen } of accountRows(state)) {
    lines.push(`| ${unit} | ${allowed ?? ''} | ${used} | ${reserved} | ${unseen} |`);
  }
  if (short !== undefined) {
    lines.push('', `refused ${refused}×, last at ${utc(short.at)}: ${escaped(shortfallMessage(short))}`);
  }
  return [...lines, WEB_UI_END].join('\n');
}
