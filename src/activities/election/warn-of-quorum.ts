import type { Step } from '../../core/task/plan';
import { warnOnce } from '../../util/warn-of-options';

/** Warns once if a vote names a quorum, although the most ballots would win without it. */
export function warnOfLooseQuorum(steps: readonly Step[], team: ReadonlyMap<string, unknown>): void {
  const isLoose = ({ vote }: Step): boolean => vote?.quorum !== undefined && vote.requireQuorum === undefined;
  if (team.has('arbiter') || !steps.some(isLoose)) return;
  warnOnce(
    'A vote names a `quorum`, but the choice with the most ballots wins even without it. Add `requireQuorum: true` to fail such a vote, or `requireQuorum: false` to accept that choice',
    'CADRE_QUORUM_NOT_REQUIRED',
  );
}
