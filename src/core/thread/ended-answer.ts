import { omitUndefined } from '../values/omit-undefined';
import type { TaskContext } from '../task/task-scope';
import { MICRO, type ModelUsage, sumCost } from '../budget/usage';
import type { ThreadMessage } from './message';
import type { TaskWarning } from '../task/task-warning';

/** The argument of `messageMetadata`. */
export interface EndedAnswer {
  readonly turn: string;
  readonly status: 'completed' | 'failed' | 'cancelled';
  readonly agent?: string;
  /** The tokens of all model calls in the turn, including those of delegates. */
  readonly usage?: {
    readonly inputTokens: number;
    readonly outputTokens: number;
    readonly totalTokens: number;
  };
  /** In US dollars. */
  readonly cost?: number;
  /** Number of calls whose cost is an estimate, for example because they were stopped. Absent if there are none. */
  readonly unseen?: number;
  /** The end of the turn, in ms since 1970. */
  readonly at?: number;
  /** The context of the turn, if it has one. It is not enumerable, so `{ ...answer }` does not send it to the page. */
  readonly context?: TaskContext;
  /** Doubts about the turn's work. Absent after a clean run. They can name hidden tools, so they are not enumerable either. */
  readonly warnings?: readonly TaskWarning[];
}

export function toEndedAnswer({
  turn,
  agent,
  failure,
  ui: { usage, at, context, warnings } = {},
}: ThreadMessage): EndedAnswer {
  const ofFailure = failure?.type === 'Cancelled' ? 'cancelled' : 'failed';
  const answer: EndedAnswer = {
    turn,
    status: failure === undefined ? 'completed' : ofFailure,
    ...omitUndefined({ agent, at }),
    ...(usage && addUp(usage)),
  };
  if (warnings !== undefined) Object.defineProperty(answer, 'warnings', { value: warnings });
  return Object.defineProperty(answer, 'context', { value: context });
}

function addUp(rows: readonly ModelUsage[]): Pick<EndedAnswer, 'usage' | 'cost' | 'unseen'> {
  const sum = (field: 'inputTokens' | 'outputTokens' | 'microUsd'): number =>
    rows.reduce((all, row) => all + row[field], 0);
  const [inputTokens, outputTokens] = [sum('inputTokens'), sum('outputTokens')];
  return {
    usage: { inputTokens, outputTokens, totalTokens: inputTokens + outputTokens },
    cost: sum('microUsd') / MICRO,
    ...omitUndefined({ unseen: sumCost(rows).unseen }),
  };
}
