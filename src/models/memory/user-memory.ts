/**
 * The memory of a model agent: facts in the knowledge of the task's user, and tools for them.
 *
 * 1. The user comes from the task's context, never from the model.
 * 2. A fact that is written after untrusted text never enters the instructions. `recall` returns it marked, so the
 *    conversation is untrusted from then on.
 */
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { z } from 'zod';
import { deferSchema } from '../../activities/schemas/defer-schema';
import type { AgentContext } from '../../activities/agent-context';
import { invalid } from '../../activities/definition/agent-fields';
import type { KnowledgeOf } from '../../core/crdt/handles';
import { FACTS, UNTRUSTED_FACTS, memoryRecordName } from '../../core/crdt/facts';
import { FIELD_EXPECTED, isContextField } from '../../storage/knowledge/user-key';
import { digest } from '../../util/digest';
import { untrusted } from '../../util/untrusted';
import type { AnyTools, ModelTool } from '../tools/model-tools';
import type { ToolRun } from '../tools/tool-run';
import type { ToolRights } from '../tools/tool-types';
import { ChatMemory, NOT_REPEATED } from './chat-memory';
import { formatMemory } from './memory-paragraph';
import { searchFacts } from './search-facts';
import { type Json, isRecord, valueAt } from '../../core/values/json';
import { refuseUnknown } from '../../activities/definition/policy-fields';
import { wording } from '../../util/wording';

interface Fact {
  readonly id: string;
  readonly value: Json;
  readonly text: string;
  readonly isTrusted: boolean;
}

export const MEMORY_RIGHTS: Readonly<Record<'remember' | 'recall' | 'forget', Omit<ToolRights, 'approval'>>> =
  {
    remember: { trusted: true, repeatable: true, allowWritesAfterUntrusted: true },
    recall: { effect: 'read', trusted: true },
    forget: { trusted: true, repeatable: true },
  };
export const MEMORY_TOOLS: string[] = Object.keys(MEMORY_RIGHTS);
const FACT_MAXIMUM_LENGTH = 1000;
/** Largest memory that is part of the instructions, in characters. */
const PROMPT_MAXIMUM_LENGTH = 4000;
const RECALLED_MAXIMUM = 20;
const RECORDED_IDS_MAXIMUM = 400;

const REMEMBER = deferSchema(() => z.object({ fact: z.string().trim().min(1).max(FACT_MAXIMUM_LENGTH) }));
const RECALL = deferSchema(() => z.object({ query: z.string().max(FACT_MAXIMUM_LENGTH) }));
const FORGET = deferSchema(() => z.object({ id: z.string().trim() }));

/** Checks the option `memory`, and returns its field `per`. Throws ConfigInvalid. `tools`: the agent's other tools. */
export function readMemoryField(
  agent: string,
  memory: unknown = {},
  tools: readonly string[],
): string | undefined {
  if (!isRecord(memory)) throw invalid(agent, 'memory', "an object, such as { per: 'user' }", memory);
  refuseUnknown(agent, 'memory', memory, ['per', 'replicas', 'maxEntries']);
  const { per } = memory;
  if (per === undefined) return undefined;
  if (!isContextField(per)) throw invalid(agent, 'memory.per', FIELD_EXPECTED, per);
  const taken = tools.find((tool) => MEMORY_TOOLS.includes(tool));
  if (taken !== undefined)
    throw invalid(
      agent,
      'tools',
      `without the names of the memory's tools (${MEMORY_TOOLS.join(', ')})`,
      taken,
    );
  return per;
}

/** Returns the paragraph for the instructions. It is the same in all attempts. Throws InputInvalid without a user. */
export function describeMemory(agent: string, per: string, context: AgentContext): Promise<string> {
  return recordFacts(agent, { per }, context, describeFacts);
}

/** `paragraph`: the result of {@link describeMemory}. */
export function openChatMemory(
  agent: string,
  per: string,
  context: AgentContext,
  paragraph: string,
): ChatMemory {
  const listIds = (facts: readonly Fact[]): string[] | null =>
    facts.length > RECORDED_IDS_MAXIMUM ? null : facts.map(({ id }) => id);
  return new ChatMemory(paragraph, () => recordFacts(agent, { per, ids: true }, context, listIds));
}

function recordFacts<Result>(
  agent: string,
  request: { readonly per: string; readonly ids?: true },
  context: AgentContext,
  convert: (facts: readonly Fact[]) => Result,
): Promise<Result> {
  const { per } = request;
  const knowledge = context.knowledge.per(per);
  return context.calls.run({
    kind: 'tool',
    name: memoryRecordName(agent),
    request: { ...request, tenant: context.tenant ?? null, user: valueAt(context.context, per.split('.')) },
    run: async () => convert(await readFacts(knowledge)),
    unpaid: () => true,
    trace: false,
  });
}

/** `chat`: present if later turns get the messages of this step. */
export function makeMemoryTools(per: string, run: ToolRun, chat?: ChatMemory): AnyTools {
  const remember: ModelTool<StandardSchemaV1.InferOutput<typeof REMEMBER>> = {
    description: wording(
      'Saves one fact about the user for later conversations. Write a short sentence that needs no context.',
    ),
    input: REMEMBER,
    ...MEMORY_RIGHTS.remember,
    async run({ fact }, { knowledge }) {
      const [trusted, others] = [knowledge.per(per).set(FACTS), knowledge.per(per).set(UNTRUSTED_FACTS)];
      if (!run.trust.hasReadUntrusted) {
        trusted.add(fact);
        await others.remove(fact);
      } else if (!(await trusted.has(fact))) others.add(fact);
      const id = identify(fact);
      const result = `Saved as ${id}.`;
      const isNewInChat = chat !== undefined && !chat.has(id);
      return wording(isNewInChat ? result + NOT_REPEATED : result, { saved: id });
    },
  };
  const recall: ModelTool<StandardSchemaV1.InferOutput<typeof RECALL>> = {
    description: wording(
      'Searches the saved facts about the user by words. An empty query returns the newest facts.',
    ),
    input: RECALL,
    ...MEMORY_RIGHTS.recall,
    async run({ query }, { knowledge }) {
      const found = searchFacts(await readFacts(knowledge.per(per)), query);
      const more =
        found.length > RECALLED_MAXIMUM
          ? [
              wording(`${found.length - RECALLED_MAXIMUM} more facts match.`, {
                more: found.length - RECALLED_MAXIMUM,
              }),
            ]
          : [];
      return (
        [...found.slice(0, RECALLED_MAXIMUM).map(formatFact), ...more].join('\n') ||
        wording('No fact has these words.', { outcome: 'noFacts' })
      );
    },
  };
  const forget: ModelTool<StandardSchemaV1.InferOutput<typeof FORGET>> = {
    description: wording(
      'Deletes a saved fact by its id. To correct a fact, delete it and save the new one.',
    ),
    input: FORGET,
    ...MEMORY_RIGHTS.forget,
    async run({ id }, { knowledge }) {
      const user = knowledge.per(per);
      const found = (await readFacts(user)).filter((fact) => fact.id === id.replace(/^\[(.*)\]$/, '$1'));
      if (found.length === 0) throw new Error('No fact has this id. Find its id with recall');
      for (const { value, isTrusted } of found)
        await user.set(isTrusted ? FACTS : UNTRUSTED_FACTS).remove(value);
      return wording('Deleted.', { outcome: 'deleted' });
    },
  };
  return { remember, recall, forget };
}

/** Returns the untrusted facts and then the trusted ones, each with the oldest first. */
async function readFacts(knowledge: KnowledgeOf<'later'>): Promise<Fact[]> {
  const read = async (name: string): Promise<Fact[]> =>
    (await knowledge.set(name).values()).map((value) => {
      const text = typeof value === 'string' ? value : JSON.stringify(value);
      return { id: identify(text), value, text, isTrusted: name === FACTS };
    });
  return [...(await read(UNTRUSTED_FACTS)), ...(await read(FACTS))];
}

function identify(text: string): string {
  return digest(text, 8);
}

/** The quotes keep a fact on its line. */
function formatFact({ id, text, isTrusted }: Fact): string {
  return `[${id}] ${isTrusted ? JSON.stringify(text) : untrusted('memory', text)}`;
}

function describeFacts(facts: readonly Fact[]): string {
  const lines = facts.filter(({ isTrusted }) => isTrusted).map(formatFact);
  const shown = lines.join('\n').length <= PROMPT_MAXIMUM_LENGTH ? lines : [];
  return formatMemory({ lines: shown, hasHidden: shown.length < facts.length });
}
