import { z } from 'zod';
import { CadreError } from '../../../../core/errors/failures';
import { TIME_EXPECTED } from '../../../../core/event-log/decision';
import { type Json, isRecord } from '../../../../core/values/json';
import { EMBEDDED_PREFIX } from '../../../../core/naming/names';
import type { Plan, Step } from '../../../../core/task/plan';
import type { Roster, RosterEntry } from '../../../../core/attempt/policy';
import type { AgentContext } from '../../../../activities/agent-context';
import { defineAgent } from '../../../../activities/define-agent';
import { runInWorkerThread, countWorkerThreads } from '../worker-thread-pool';
import type { Survey } from '../worker-threads/survey';
import { analysis } from './analysis';
import { countOf } from '../../../../core/text/count-of';
import { indexFolder } from './index-folder';
import { planWithoutPlanner } from '../../../../activities/election/without-planner';
import { person } from '../../../../activities/questions/person';
import { research } from './research';
import { encodingSchema } from './schemas';
import { writer } from './writer';

/** Input of {@link planner}. */
export const plannerInput = z.object({
  goal: z.string(),
  docs: z.string().optional(),
  encoding: encodingSchema,
  roster: z.custom<Roster>((value) => typeof value === 'object' && value !== null),
});

/**
 * Plans how to answer a question from a folder of documents: several researchers in parallel, one analysis,
 * one report.
 */
export const planner = defineAgent({
  name: 'planner',
  description: 'Plans how the team answers a question from a folder of documents',
  skills: ['plan'],
  input: plannerInput,
  output: z.custom<Plan>((value) => typeof value === 'object' && value !== null),
  policy: { startToClose: '5 minutes', retry: { maximumAttempts: 3 } },
  async act({ goal, docs, encoding, roster }, context) {
    if (docs === undefined) {
      const own = ownAgents(roster.agents);
      if (own.length > 0) return planWithoutPlanner(goal, own);
      throw new CadreError('DocumentsUnreadable', 'The task has no documents: set `docs` to a folder');
    }
    const survey = await surveyFor(goal, docs, encoding, context);
    return withEncoding(planFor(goal, docs, survey), encoding);
  },
});

/**
 * Returns the agents that are not built in. The description is compared too, since a user's agent may have
 * the name of a built-in one. Returns none for a team with a model, whose planner knows all agents.
 */
export function ownAgents<Agent extends Pick<RosterEntry, 'name' | 'description'>>(
  agents: readonly Agent[],
): Agent[] {
  if (agents.some(({ name }) => name.startsWith(EMBEDDED_PREFIX))) return [];
  const embedded = [planner, research, analysis, writer, person];
  return agents.filter(
    ({ name, description }) => !embedded.some((one) => one.name === name && one.description === description),
  );
}

/**
 * Surveys the documents and records how they are divided. Throws DocumentsUnreadable if there is nothing to
 * read.
 */
export async function surveyFor(
  goal: string,
  docs: string,
  encoding: string | undefined,
  { signal, decide }: AgentContext,
): Promise<Survey> {
  const found = await runInWorkerThread(
    'survey',
    { question: goal, docs, encoding, index: indexFolder(), atOnce: countWorkerThreads() },
    signal,
  );
  if (found.kind === 'refused') throw new CadreError('DocumentsUnreadable', found.message);
  const { documents, others, shards } = found;
  if (documents === 0) {
    const instead = others === 0 ? '' : `, only ${others} in other formats`;
    throw new CadreError(
      'DocumentsUnreadable',
      `${docs} contains no documents in a supported format${instead}`,
    );
  }
  decide({
    type: 'documentsDivided',
    rationale: `${countOf(documents, 'document')} for ${countOf(shards.length, 'researcher')}`,
    evidence: { documents, shards: shards.map(({ first, last }) => last - first + 1) },
  });
  const { seconds, unindexed } = found;
  if (seconds >= REPORTED_SECONDS) {
    decide({
      type: TIME_EXPECTED,
      rationale: `about ${durationOf(seconds)} on one worker, ${unindexed} not indexed yet`,
      evidence: { seconds: Math.ceil(seconds) },
    });
  }
  return found;
}

/** Minimum reading time in seconds for which an estimate is shown. */
const REPORTED_SECONDS = 5;

function durationOf(seconds: number): string {
  return seconds < 90 ? `${Math.ceil(seconds / 5) * 5} s` : countOf(Math.ceil(seconds / 60), 'minute');
}

/** Passes the encoding of the documents to the steps that read them. */
export function withEncoding(plan: Plan, encoding: string | undefined): Plan {
  if (encoding === undefined) return plan;
  const steps = plan.steps.map((step): Step => {
    const reads = step.agent === research.name || step.agent === writer.name;
    return reads && isRecord(step.input) ? { ...step, input: { ...step.input, encoding } } : step;
  });
  return { ...plan, steps };
}

/** Returns a plan with several researchers in parallel, one analysis and one report. */
export function planFor(question: string, docs: string, { documents, shards, statistics }: Survey): Plan {
  const reading = shards.map(({ shard, first, last }): Step => {
    const which = first === last ? `document ${first}` : `documents ${first}-${last}`;
    return {
      id: `research-${shard.index + 1}`,
      agent: research.name,
      instruction: `research ${which} of ${documents}`,
      input: { question, docs, shard, statistics },
    };
  });
  return {
    steps: [
      ...reading,
      {
        id: 'analysis',
        agent: analysis.name,
        instruction:
          shards.length === 1 ? 'weigh what was found' : `weigh what ${shards.length} researchers found`,
        input: {
          question,
          shards: reading.map((step) => ({ $output: step.id })),
          statistics: statistics as unknown as Json,
        },
      },
      {
        id: 'writer',
        agent: writer.name,
        instruction: 'write the report and check its citations',
        input: { question, docs, analysis: { $output: 'analysis' } },
      },
    ],
  };
}
