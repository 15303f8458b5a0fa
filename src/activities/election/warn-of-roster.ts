import type { Roster } from '../../core/attempt/policy';
import { warnOnce } from '../../util/warn-of-options';
import { ANYTHING } from '../definition/agent-fields';
import { readBuiltIn } from '../definition/built-in-mark';
import type { AnyAgent } from '../define-agent';
import { isModelAgent } from '../definition/model-agent-mark';

/** Warns once if a model plans for agents whose input schemas are not in the roster. */
export function warnOfMissingInputs(roster: Roster, team: ReadonlyMap<string, AnyAgent>): void {
  const planner = team.get('planner');
  if (planner === undefined) return;
  if (!isModelAgent(planner) && readBuiltIn(planner)?.kind !== 'research/model-planner') return;
  const names = roster.agents
    .filter(({ input }) => input === undefined)
    .map(({ name }) => name)
    .filter((name) => team.get(name)?.input['~standard'].vendor !== ANYTHING['~standard'].vendor);
  if (names.length === 0) return;
  warnOnce(
    `The planner's model does not see the input schemas of ${names.join(', ')}. Use only JSON types, with Zod 4.2 or newer or a library that implements Standard JSON Schema, or name the fields in each agent's description`,
    'CADRE_SCHEMA_NOT_SHOWN',
  );
}
