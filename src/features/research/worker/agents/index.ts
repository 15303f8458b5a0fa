import type { AnyAgent } from '../../../../activities/define-agent';
import { analysis } from './analysis';
import { person } from '../../../../activities/questions/person';
import { planner } from './planner';
import { research } from './research';
import { writer } from './writer';
import { markBuiltIn } from '../../../../activities/definition/built-in-mark';

/** Agents that are built into Cadre and need no model, API key or network. */
export const embeddedAgents: readonly AnyAgent[] = [
  ...[planner, research, analysis, writer].map((agent: AnyAgent) =>
    markBuiltIn(agent, `research/${agent.name}`),
  ),
  person,
];
