import type { ArbitrateRequest } from '../../core/election/leader-requests';
import { type CastBallot, tallyOf } from '../../core/task/vote';
import { isRecord, valueAt } from '../../core/values/json';
import { warnOnce } from '../../util/warn-of-options';
import type { AnyAgent } from '../define-agent';
import { jsonSchemaOf } from '../schemas/json-schema';

/** Warns once if all ballots are objects without `choice`, and differ. A field such as `reason` has then split the vote. */
export function warnOfSplitBallots(
  { ballots, choices }: ArbitrateRequest,
  team: ReadonlyMap<string, AnyAgent>,
): void {
  if (choices !== undefined || ballots.length < 2 || tallyOf(ballots).length < ballots.length) return;
  if (!ballots.every((ballot) => isObjectWithoutChoice(ballot, team.get(ballot.agent)))) return;
  const voters = [...new Set(ballots.map(({ agent }) => agent))].sort().join(', ');
  warnOnce(
    `The ballots of ${voters} all differ. They are objects without the field \`choice\`, so the vote compares all their fields. Let each voter return { choice, reason }`,
    'CADRE_BALLOTS_WITHOUT_CHOICE',
  );
}

/** A ballot does not record the shape of the output. Its `reason` or the voter's schema shows that it had `choice`. */
function isObjectWithoutChoice({ choice, reason }: CastBallot, voter: AnyAgent | undefined): boolean {
  if (!isRecord(choice) || reason !== undefined) return false;
  return valueAt(voter && jsonSchemaOf(voter.output), ['properties', 'choice']) === undefined;
}
