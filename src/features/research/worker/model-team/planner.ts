import { z } from 'zod';
import { planFor, planner, plannerInput, surveyFor, withEncoding } from '../agents/planner';
import type { AgentContext } from '../../../../activities/agent-context';
import { defineAgent } from '../../../../activities/define-agent';
import type { Survey } from '../worker-threads/survey';
import { BREAKER_WORDS } from '../../../../core/breaker/details';
import type { Decision } from '../../../../core/event-log/decision';
import { isRecord } from '../../../../core/values/json';
import { type Plan, planProblems } from '../../../../core/task/plan';
import type { Roster } from '../../../../core/attempt/policy';
import { generate } from '../../../../models/generate';
import { modelPolicy } from '../../../../models/policy';
import { describeAgent } from './agent-words';
import { wording } from '../../../../util/wording';

/**
 * Defines the planner that uses a model. The model gets the agents with their current load. An invalid plan
 * is sent back with the reason. After two repairs, the agent `fallback` makes the plan.
 */
export function modelPlanner(model: string, fallback: string, hidden: readonly string[]) {
  return defineAgent({
    name: planner.name,
    description: 'Plans how the team reaches the goal',
    input: plannerInput,
    output: planner.output,
    skills: planner.skills,
    policy: modelPolicy(model, { onOpen: { fallback } }),
    async act({ goal, docs, encoding, roster }, context) {
      const { ready, example, decisions } = await planningData(goal, docs, encoding, context);
      const agents = roster.agents.filter(({ name }) => !hidden.includes(name));
      const names = new Set(agents.map(({ name }) => name));
      // The load changes all the time. It is recorded, so that a retry sends the same prompt and does not pay
      // for the plan again.
      const team = await context.calls.run<Roster>({
        kind: 'tool',
        name: 'roster',
        trace: false,
        request: { goal },
        run: () => Promise.resolve({ ...roster, agents }),
      });
      const said = await generate(context, {
        model,
        system: wording(SYSTEM, { role: 'planner' }),
        prompt: promptOf(goal, docs, team, example),
        output: SAID,
        answerTokens: PLAN_TOKENS,
        check: (plan) => problemsOf(plan, ready, names),
      });
      for (const decision of decisions) context.decide(decision);
      return withEncoding(expanded(said, ready) as Plan, encoding);
    },
  });
}

/** Output limit for a plan. A step takes about 50 tokens. */
const PLAN_TOKENS = 2000;

/** Values that the plan refers to by name, so that the model does not have to repeat them. */
type PreparedValues = ReadonlyMap<string, unknown>;

interface PlanningData {
  readonly ready: PreparedValues;
  /** Plan that answers a question from the documents. Absent if the task has no documents. */
  readonly example?: Plan;
  readonly decisions: readonly Decision[];
}

/**
 * Prepares the data for the planning model. Decisions are only collected here. They are recorded if the model
 * makes the plan.
 */
async function planningData(
  goal: string,
  docs: string | undefined,
  encoding: string | undefined,
  context: AgentContext,
): Promise<PlanningData> {
  if (docs === undefined) return { ready: new Map(), decisions: [] };
  const decisions: Decision[] = [];
  const survey = await surveyFor(goal, docs, encoding, {
    ...context,
    decide: (one) => void decisions.push(one),
  });
  return { ready: readyOf(docs, survey), example: exampleOf(goal, survey), decisions };
}

function readyOf(docs: string, { shards, statistics }: Survey): PreparedValues {
  return new Map<string, unknown>([
    ['docs', docs],
    ['statistics', statistics],
    ...shards.map(({ shard }) => [shardName(shard.index), shard] as const),
  ]);
}

function shardName(index: number): string {
  return `shard-${index + 1}`;
}

/** Returns the plan of the built-in planner, with references in place of the prepared values. */
function exampleOf(goal: string, survey: Survey): Plan {
  const { steps } = planFor(goal, '', survey);
  return {
    steps: steps.map((step) => {
      if (!isRecord(step.input)) return step;
      const { shard, statistics, docs, ...input } = step.input;
      return {
        ...step,
        input: {
          ...input,
          ...(docs === undefined ? {} : { docs: { $ready: 'docs' } }),
          ...(isRecord(shard) ? { shard: { $ready: shardName(Number(shard['index'])) }, searches: [] } : {}),
          ...(statistics === undefined ? {} : { statistics: { $ready: 'statistics' } }),
        },
      };
    }),
  };
}

const SYSTEM = `You plan how a team of agents reaches a goal. You get the goal, the team, and where the task names a folder of documents, a plan that answers a question from them.
Answer with a plan: steps that each name an agent of the team.
- id: letters, digits, "-"; one of its own.
- agent: the name of an agent of the team. Prefer agents without an open breaker, with workers and few waiting steps.
- instruction: what the step is to do, in a sentence.
- needs: ids of the steps that must be finished before it; steps that need nothing of each other run side by side.
- input: what the agent takes, as its type in the team says. Anywhere in it {"$output": "<step id>"} stands for the output of another step, {"$output": "<step id>", "path": "<field>.<field>"} for a field of it, and {"$ready": "<name>"} for one of the values that are ready. Left out, the agent gets the goal, the instruction and the outputs of what it needs.
The output of the last steps, which no other step needs, is the result of the task. Plan no step that the goal does not need.
For a question on the documents keep the steps of the given plan: give its researchers up to four "searches", the question in other words that the documents may use, and make "question" a clearer one where the goal is not clear. Add steps of other agents only where the goal asks for more than the documents say.`;

const SAID = z.object({
  steps: z
    .array(
      z.strictObject({
        id: z.string(),
        agent: z.string(),
        instruction: z.string(),
        needs: z.array(z.string()).optional(),
        input: z.record(z.string(), z.unknown()).optional(),
      }),
    )
    .min(1),
});

function promptOf(
  goal: string,
  docs: string | undefined,
  { agents, openBreakers }: Roster,
  example: Plan | undefined,
): string {
  const planned = new Set(example?.steps.map(({ agent }) => agent));
  const team = agents.map((agent) => describeAgent(agent, planned.has(agent.name))).join('\n');
  const breakers =
    openBreakers.map(({ key, kind }) => `${key} (${BREAKER_WORDS[kind]})`).join(', ') || 'none';
  const documents =
    example === undefined
      ? 'The task names no documents.'
      : `The documents are in ${JSON.stringify(docs)}. This plan answers a question from them:\n${shownPlan(example)}`;
  return `Goal: ${goal}\n\nTeam:\n${team}\n\nBreakers that are not closed: ${breakers}\n\n${documents}`;
}

/** Formats a plan with one step per line. */
function shownPlan({ steps }: Plan): string {
  return `{"steps": [\n${steps.map((step) => JSON.stringify(step)).join(',\n')}\n]}`;
}

/** Returns the problems of a plan, or undefined if it is valid. */
function problemsOf(said: unknown, ready: PreparedValues, names: ReadonlySet<string>): string | undefined {
  const unknown = namesIn(said).filter((name) => !ready.has(name));
  if (unknown.length > 0) {
    const known = [...ready.keys()].join(', ') || 'none';
    return `No value that is ready is named ${unknown.join(', ')} (there are: ${known})`;
  }
  const problems = planProblems(expanded(said, ready), names);
  return problems.length === 0 ? undefined : problems.map(({ message }) => message).join('; ');
}

/** Returns the names of all prepared values that the plan refers to. */
function namesIn(value: unknown): string[] {
  const name = nameOf(value);
  if (name !== undefined) return [name];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(namesIn) : [];
}

/** Replaces references with the prepared values. */
function expanded(value: unknown, ready: PreparedValues): unknown {
  const name = nameOf(value);
  if (name !== undefined) return ready.get(name);
  if (Array.isArray(value)) return value.map((one) => expanded(one, ready));
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, expanded(one, ready)]));
}

function nameOf(value: unknown): string | undefined {
  if (!isRecord(value) || Object.keys(value).length !== 1) return undefined;
  const { $ready: name } = value;
  return typeof name === 'string' ? name : undefined;
}
