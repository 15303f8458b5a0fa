/** Collects the tools of a model agent for one attempt: its own, those of its MCP servers, and those of its parts. */
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { Delegates } from '../delegation/delegates';
import type { AgentPart, PartTools } from '../loop/agent-part';
import type { Conversation } from '../loop/conversation-options';
import type { OpenedLoop } from '../loop/loop-factory';
import { listServerTools } from '../mcp/active-servers';
import type { PartSetup } from '../part-setup';
import { checkActiveTools, keepActiveTools } from './active-tools';
import { AgentRights } from './agent-rights';
import { isRunByProvider } from './browser-tool';
import { fixRights } from './declared-rights';
import { toAiTool } from './model-tools';
import { ADDED_TOOL } from './tool-output';

type LoopFields = Omit<OpenedLoop, 'inactiveServers'> & Required<Pick<Conversation<unknown>, 'toolSteps'>>;

export interface AgentTools {
  /** The fields for the conversation. Its `settings` have only the active tools. */
  readonly loop: LoopFields;
  readonly activeDelegates: Delegates;
  /** The names of all tools, including those that `prepare` has left out. */
  readonly declaredNames: readonly string[];
  readonly inactiveServers: NonNullable<OpenedLoop['inactiveServers']>;
  readonly rights: AgentRights;
  /** Returns true if any call of a tool or a delegate may write. It serves the counts by tool: a call has its own rights. */
  readonly mayWrite: (name: string) => boolean;
}

/** Throws ConfigInvalid if a name is taken, or if `activeTools` of `prepare` has an unknown one. */
export function collectTools<Input, Output>(
  { agent: { definition, factory, delegates }, prepared: { activeTools }, tools }: PartSetup<Input, Output>,
  { inactiveServers = {}, ...own }: OpenedLoop,
  parts: readonly (AgentPart | undefined)[],
): AgentTools {
  const added = parts.flatMap((part) => part?.tools ?? []);
  const all = added.reduce(addTools, { ...own, toolSteps: factory.toolSteps });
  const declared: LoopFields = { ...all, rights: (tool) => fixRights(all.rights(tool)) };
  const declaredNames = Object.keys(declared.settings.tools ?? {});
  const known = [...declaredNames, ...listServerTools(inactiveServers, []), ...delegates.keys()];
  if (activeTools) checkActiveTools(definition.name, activeTools, known);
  // The list of `prepare` replaces that of a ToolLoopAgent.
  const { activeTools: _replaced, ...withoutList } = declared.settings;
  const loop = activeTools ? { ...declared, settings: keepActiveTools(withoutList, activeTools) } : declared;
  const activeDelegates = new Map([...delegates].filter(([tool]) => activeTools?.includes(tool) ?? true));
  // A hook may add the tools that only `rights` names.
  const hooked = Object.keys(('agent' in definition ? definition.rights : undefined) ?? {});
  const markable = Object.entries(own.settings.tools ?? {}).filter(([, tool]) => !isRunByProvider(tool));
  const rights = new AgentRights({
    rights: loop.rights,
    settings: loop.settings,
    delegates,
    names: new Set([...declaredNames, ...hooked, ...delegates.keys()]),
    markable: new Set(markable.map(([name]) => name)),
    isDroppedWithAgent: (tool) => tools.isDroppedWithAgent(tool),
  });
  const mayWrite = (tool: string): boolean => rights.resolveTool(tool).writes !== 'nothing';
  return { loop, activeDelegates, declaredNames, inactiveServers, rights, mayWrite };
}

function addTools(loop: LoopFields, { owner, byName, steps }: PartTools): LoopFields {
  const { settings } = loop;
  const isAdded = (tool: string): boolean => Object.hasOwn(byName, tool);
  // The tools of MCP servers are not known before.
  const taken = Object.keys(settings.tools ?? {}).find(isAdded);
  if (taken !== undefined)
    throw new CadreError('ConfigInvalid', `The tool ${taken} has the name of a tool of ${owner}: rename it`);
  const activeTools = settings.activeTools?.concat(Object.keys(byName));
  const added = Object.entries(byName).map(
    ([name, tool]) => [name, { ...toAiTool(tool), [ADDED_TOOL]: true }] as const,
  );
  return {
    ...loop,
    settings: {
      ...settings,
      ...omitUndefined({ activeTools }),
      tools: { ...settings.tools, ...Object.fromEntries(added) },
    },
    rights: (tool) => (isAdded(tool) ? byName[tool] : undefined) ?? loop.rights(tool),
    toolSteps: steps ? new Map([...loop.toolSteps, ...steps]) : loop.toolSteps,
  };
}
