/** The team that plays call trees. Each agent gets its part of the tree as its input, and all settings are defaults. */
import {
  type AgentContext,
  type AnyAgent,
  ApplicationFailure,
  type RunContext,
  defineAgent,
  defineTask,
  defineTeam,
  modelAgent,
} from 'cadre';
import { ScriptedModel } from 'cadre/testing';
import { z } from 'zod';
import { readView, readViews, writeChange } from './collections';
import type { Journal } from './journal';
import { answerAsScripted } from './model';
import { type Part, findOwnActor, nameAgent, pack, part, unpack } from './part';
import { type Action, type Actor, type Change, DEPTH, type ModelRole, type Role, type Vote } from './tree';

type Reader = Pick<AgentContext, 'knowledge'>;

const CHOICES = ['ship', 'wait'];
const SKILLS: Partial<Record<Role, string>> = {
  trainee: 'code',
  expert: 'code',
  lead: 'lead',
  deputy: 'lead',
};
const HANDOFFS: Partial<Record<Role, ModelRole>> = { model: 'deputy', deputy: 'model' };

export function defineTreeTeam(journal: Journal): ReturnType<typeof defineTeam> {
  const agents = new Map<string, AnyAgent>();

  function findCallee(role: Role, level: number): AnyAgent {
    const callee = role === 'task' ? play : agents.get(nameAgent(role, level));
    if (callee === undefined) throw new Error(`The team has no ${role} at level ${level}`);
    return callee as AnyAgent;
  }

  async function readInVote(tree: string, id: number, { knowledge }: Reader): Promise<void> {
    journal.record(tree, { id, views: { team: await readView(knowledge, tree) } });
  }

  async function makeChange(tree: string, change: Change, { knowledge }: Reader): Promise<string> {
    journal.record(tree, { id: change.id, views: await readViews(knowledge, tree) });
    await writeChange(knowledge, tree, change);
    journal.killIfPlanned(tree, change.id);
    return 'changed';
  }

  function changeInCode(tree: string, change: Change, context: AgentContext): Promise<string> {
    const run = () => makeChange(tree, change, context);
    const name = `change-${change.id}`;
    if (change.way === 'once')
      return context.once(name, run, { reconcile: () => Promise.resolve({ done: false }) });
    if (change.way === 'calls.run') return context.calls.run({ kind: 'tool', name, request: {}, run });
    return run();
  }

  async function callActor({ tree, level }: Part, actor: Actor, call: AgentContext['call']): Promise<void> {
    try {
      await call(findCallee(actor.role, level + 1), pack(tree, level + 1, actor));
    } catch (error) {
      const isScripted = actor.fails && actor.replacement === undefined;
      if (!isScripted || (error as { type?: string }).type !== 'StepFailed') throw error;
    }
  }

  async function playInAgent(input: Part, actions: readonly Action[], context: AgentContext): Promise<void> {
    for (const action of actions) {
      if (action.kind === 'change') await changeInCode(input.tree, action, context);
      if (action.kind === 'call') await callActor(input, action.actor, context.call);
      if (action.kind === 'parallel')
        await Promise.all(action.branches.map((branch) => playInAgent(input, branch, context)));
      if (action.kind === 'stumble' && journal.isFirstVisit(input.tree, action.id))
        throw new Error('The connection was reset');
    }
  }

  async function playInTask(input: Part, actions: readonly Action[], context: RunContext): Promise<void> {
    const { tree, level } = input;
    for (const action of actions) {
      if (action.kind === 'call') await callActor(input, action.actor, context.call);
      if (action.kind === 'parallel')
        await Promise.all(action.branches.map((branch) => playInTask(input, branch, context)));
      if (action.kind === 'vote')
        await context.call(voters, pack(tree, level, action), { choices: CHOICES, quorum: 'unanimous' });
      if (action.kind === 'map') {
        const items = action.rows.map((row) => pack(tree, DEPTH - 2, { actions: row }));
        const { failed } = await context.map(play, items);
        if (failed > 0) throw ApplicationFailure.nonRetryable(`${failed} rows have failed`);
      }
    }
  }

  function defineCode(role: Role): AnyAgent {
    const skill = SKILLS[role];
    return defineAgent({
      ...describe(role),
      ...(skill && { skills: [skill] }),
      ...(role === 'booker' && { compensate() {} }),
      output: z.string(),
      async act(input, context) {
        const { actions, fails } = findOwnActor(input, role);
        await playInAgent(input, actions, context);
        if (fails) throw ApplicationFailure.nonRetryable('The script ends with a failure');
        return 'done';
      },
    });
  }

  const tool = {
    description: 'Makes a change',
    input: part,
    trusted: true,
    allowWritesAfterUntrusted: true,
    run: (input: Part, context: Reader) => makeChange(input.tree, unpack(input) as Change, context),
  };
  const model = ScriptedModel.imitate('openai/gpt-6-luna', (request) => answerAsScripted(request, journal));

  function defineModel(role: ModelRole, level: number): AnyAgent {
    const [skill, handoff] = [SKILLS[role], HANDOFFS[role]];
    const delegates: Role[] = level < DEPTH ? ['task', 'code', 'booker', 'trainee', 'model', 'lead'] : [];
    return modelAgent({
      // With the default timeout, a kill would take 16 s longer.
      policy: { heartbeatTimeout: '15s' },
      ...describe(nameAgent(role, level)),
      ...(skill && { skills: [`${skill}${level}`] }),
      ...(handoff && { handoffs: [nameAgent(handoff, level)] }),
      model,
      instructions: (input) => JSON.stringify(pack(input.tree, level, findOwnActor(input, role))),
      agents: delegates.map((one) => ({
        agent: findCallee(one, level + 1),
        onFailure: 'return' as const,
        // Otherwise the call after a failed one asks a person.
        repeatable: true,
        // The outcomes of a map are untrusted.
        ...(['task', 'code', 'booker'].includes(one) && { allowWritesAfterUntrusted: true }),
      })),
      tools: {
        readTool: { ...tool, effect: 'read' },
        writeTool: tool,
        undoableTool: { ...tool, compensate() {} },
      },
    });
  }

  const play = defineTask({
    name: 'task',
    description: 'Plays a tree, a part of it, or a row',
    input: part,
    async run(input, context): Promise<string> {
      await playInTask(input, (unpack(input) as Actor).actions, context);
      return 'done';
    },
  });

  const voters = CHOICES.map((choice, index) =>
    defineAgent({
      ...describe(`voter${index}`),
      output: z.string(),
      async act(input, context) {
        const vote = unpack(input) as Vote;
        await readInVote(input.tree, vote.voters[index] as number, context);
        return vote.arbiter === undefined ? 'ship' : choice;
      },
    }),
  );

  const arbiter = defineAgent({
    name: 'arbiter',
    description: 'Settles a vote',
    input: z.object({ input: part }),
    output: z.object({ choice: z.string(), reason: z.string() }),
    async act({ input }, context) {
      await readInVote(input.tree, (unpack(input) as Vote).arbiter as number, context);
      return { choice: 'wait', reason: 'The voters did not agree' };
    },
  });

  const inspector = defineAgent({
    name: 'inspector',
    description: 'Reads the collections of a tree',
    input: z.string(),
    output: z.unknown(),
    act: (tree, { knowledge }) => readViews(knowledge, tree),
  });

  const inspect = defineTask({
    name: 'inspect',
    description: 'Returns what a tree has saved',
    input: z.object({ tree: z.string() }),
    run: ({ tree }, { call }) => call(inspector, tree),
  });

  for (const role of ['code', 'booker', 'trainee', 'expert'] as const) agents.set(role, defineCode(role));
  for (let level = DEPTH; level > 0; level--)
    for (const role of ['model', 'lead', 'deputy'] as const)
      agents.set(nameAgent(role, level), defineModel(role, level));

  return defineTeam({ agents: [...agents.values(), ...voters, arbiter, inspector], tasks: [play, inspect] });
}

function describe(name: string) {
  return { name, description: `The ${name}`, input: part, trusted: true };
}
