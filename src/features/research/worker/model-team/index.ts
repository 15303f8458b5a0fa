import { embeddedAgents } from '../agents';
import { writer } from '../agents/writer';
import { type AnyAgent, defineAgent } from '../../../../activities/define-agent';
import { EMBEDDED_PREFIX } from '../../../../core/naming/names';
import { modelAnalysis } from './analysis';
import { modelPlanner } from './planner';
import { modelResearch } from './research';
import { modelWriter, plainWriter } from './writer';
import { markBuiltIn } from '../../../../activities/definition/built-in-mark';

/** Versions of the built-in agents that use a model, by the name of the agent that they replace. */
const UPGRADES = {
  planner: modelPlanner,
  research: modelResearch,
  analysis: modelAnalysis,
  writer: modelWriter,
} as const;

/**
 * Returns the built-in agents, four of which use `model` (`provider/model`). If the model is unavailable,
 * they fall back to their versions without a model, named `embedded-NAME`.
 */
export function modelTeam(model: string): readonly AnyAgent[] {
  const upgraded = embeddedAgents.filter(({ name }) => Object.hasOwn(UPGRADES, name));
  const plain = upgraded.map((agent): AnyAgent => {
    const name = plainName(agent.name);
    if (agent.name === writer.name)
      return markBuiltIn(plainWriter(model, name), 'research/plain-writer', { model });
    return markBuiltIn(defineAgent({ ...agent, name }), `research/${agent.name}`);
  });
  const hidden = plain.map(({ name }) => name);
  const agents = embeddedAgents.map((agent): AnyAgent => {
    const upgrade = Object.hasOwn(UPGRADES, agent.name)
      ? UPGRADES[agent.name as keyof typeof UPGRADES]
      : undefined;
    if (upgrade === undefined) return agent;
    return markBuiltIn(upgrade(model, plainName(agent.name), hidden), `research/model-${agent.name}`, {
      model,
    });
  });
  return [...agents, ...plain];
}

function plainName(name: string): string {
  return `${EMBEDDED_PREFIX}${name}`;
}
