/**
 * Finds the tools and delegates that can wait for an operator under the trust rule, for `cadre dev` and `cadre doctor`. It reads only
 * the agents' options, so it misses untrusted text that code passes in: inputs from `run`, prompts and imports.
 */
import type { AnyAgent } from '../../activities/define-agent';
import { adviseRead } from '../../core/text/advise-read';
import { omitUndefined } from '../../core/values/omit-undefined';
import { hasBuiltInAct } from '../../activities/definition/built-in-mark';
import { readChecked } from '../checked-agent';
import { type Delegate, isAgent } from '../delegation/delegates';
import { type DeclaredTool, listDeclaredTools } from './declared-tools';
import { describeTrustRights, returnsReceipt } from '../delegation/code-delegates';
import { isWaitTask } from '../delegation/wait-task';
import { formatMarks } from './format-marks';
import { reachesAnyHost } from './known-addresses';
import { mayBeRead } from './may-be-read';
import { listOwnRules } from './plan-call';
import { isRestrictedWrite } from './trust';

export interface OperatorWaitWarning {
  readonly message: string;
  /** One setting per line. */
  readonly fix: string;
  /** The marks of the agent's tools, as options to paste. Only its last warning has them. */
  readonly marks?: string;
}

/** An origin of untrusted text. `option`: the place of its `trusted`, if it has one. */
interface Source extends Pick<DeclaredTool, 'name' | 'option'> {
  /** True if it has only the results of agents in code with `compensate`. */
  readonly isReceipt?: boolean;
}

/** A call that can wait. `readAdvice`: present if nothing says that it writes. */
interface Call extends Source {
  readonly readAdvice?: string | undefined;
}

const LIMIT_HOSTS =
  'Only an address that a model has written asks. To avoid that, list the hosts in `allow`.';
const LET_USER_ANSWER =
  "To let a chat's user answer instead, return `approver` and `approvesAfterUntrusted: true` from `authorize`.";

/** Returns the warnings of each agent: for its write tools, its delegates and its `fetchTool`. `agents`: the whole team, with its delegates. */
export function findOperatorWaits(agents: readonly AnyAgent[]): OperatorWaitWarning[] {
  const sources = findSources(agents);
  const waits = agents.flatMap((agent) => {
    const read = sources.get(agent.name) ?? [];
    const tools = listDeclaredTools(agent);
    const delegates = listWritingDelegates(agent, agents);
    const fetches = tools.filter((tool) => reachesAnyHost(tool.rights) && !alwaysAsks(tool));
    const writes = tools.filter(asksOperator).map((tool) => ({ ...tool, readAdvice: adviseOnTool(tool) }));
    const groups: { read: Source[]; calls: Call[]; fixes: string[] }[] = [
      { read, calls: writes, fixes: [] },
      { read: read.filter(({ isReceipt }) => !isReceipt), calls: delegates, fixes: [] },
      { read, calls: fetches.map(({ name }) => ({ name, option: undefined })), fixes: [LIMIT_HOSTS] },
    ];
    return groups.flatMap((group) =>
      group.read.length > 0 && group.calls.length > 0 ? [{ agent, ...group }] : [],
    );
  });
  return waits.map(({ agent, read, calls, fixes }, index) => ({
    message: `${agent.name}: ${joinNames(calls)} can wait for an operator after untrusted text from ${joinNames(read)}`,
    fix: [
      ...new Set(calls.flatMap(({ readAdvice }) => readAdvice ?? [])),
      ...suggest(read, 'If the text is only your own data, set `trusted: true`'),
      ...fixes,
      ...suggest(calls, 'If a call is harmless with any input, set `allowWritesAfterUntrusted: true`'),
      ...(index === waits.length - 1 ? [LET_USER_ANSWER] : []),
    ].join('\n'),
    ...omitUndefined({ marks: waits[index + 1]?.agent === agent ? undefined : formatMarks(agent) }),
  }));
}

/** This check contacts no MCP server, so it cannot tell which of its tools the server calls writes. */
function adviseOnTool({ name, option = '', hintsOption, rights }: DeclaredTool): string | undefined {
  if (!mayBeRead(rights)) return undefined;
  if (hintsOption !== undefined)
    return `If ${name} changes nothing, and its server says so, set \`hints: true\` on ${hintsOption}.`;
  return /^(tools|rights)\./.test(option) ? `${adviseRead(name, option)}.` : undefined;
}

function adviseOnDelegate(agent: Delegate['agent']): string | undefined {
  if (!isAgent(agent) || agent.effect !== undefined || returnsReceipt(agent)) return undefined;
  return `${adviseRead(agent.name, `the agent ${agent.name}`)}.`;
}

/** Returns the tasks and the agents in code whose calls are writes. A job is listed as a tool. */
function listWritingDelegates(caller: AnyAgent, team: readonly AnyAgent[]): Call[] {
  return [...(readChecked(caller)?.delegates ?? [])].flatMap(([name, entry]) => {
    const agent = entry.isNamed ? team.find((one) => one.name === entry.agent.name) : entry.agent;
    if (agent === undefined || entry.background || entry.approval) return [];
    const option = entry.isHandoff ? undefined : `the entry of ${name} in \`agents\``;
    return isRestrictedWrite(describeTrustRights({ ...entry, agent }))
      ? [{ name, option, readAdvice: adviseOnDelegate(agent) }]
      : [];
  });
}

function asksOperator(tool: DeclaredTool): boolean {
  return !tool.isRunByProvider && isRestrictedWrite(tool.rights) && !alwaysAsks(tool);
}

/** A tool that always asks keeps its ordinary question, which the user of a chat may answer. */
function alwaysAsks({ rights, approval }: DeclaredTool): boolean {
  return listOwnRules(rights, approval).includes(true);
}

/** Returns the sources by the name of the agent. A caller passes untrusted text on to its delegates and jobs. */
function findSources(agents: readonly AnyAgent[]): Map<string, Source[]> {
  const sources = new Map(agents.map((agent) => [agent.name, listOwnSources(agent, agents)]));
  for (let hasGrown = true; hasGrown;) {
    hasGrown = false;
    for (const caller of agents) {
      for (const { agent, trusted, isHandoff, isNamed } of readChecked(caller)?.delegates.values() ?? []) {
        const name = `its caller ${caller.name}`;
        const known = isNamed || isAgent(agent) ? sources.get(agent.name) : undefined;
        const isInputTrusted = trusted ?? sources.get(caller.name)?.length === 0;
        if (isInputTrusted || known === undefined) continue;
        const isReceipt =
          trusted === undefined && sources.get(caller.name)?.every((one) => one.isReceipt) === true;
        const index = known.findIndex((source) => source.name === name);
        if (index >= 0 && (isReceipt || !known[index]?.isReceipt)) continue;
        const option = isHandoff ? undefined : `its entry in \`agents\` of ${caller.name}`;
        known[index < 0 ? known.length : index] = { name, option, isReceipt };
        hasGrown = true;
      }
    }
  }
  return sources;
}

/** `callers`: the names of the agents above it. Handoffs by name can lead back to them. */
function listOwnSources(
  agent: AnyAgent,
  team: readonly AnyAgent[],
  callers: readonly string[] = [],
): Source[] {
  const tools = listDeclaredTools(agent)
    .filter(({ rights }) => rights.trusted !== true)
    .map(({ name, option, canBeTrusted }) => ({ name, option: canBeTrusted ? option : undefined }));
  const delegates = [...(readChecked(agent)?.delegates.values() ?? [])]
    .filter(({ isHandoff, agent: called }) => !isHandoff && !isWaitTask(called))
    .flatMap(({ agent: called }): Source[] => {
      if (!isAgent(called)) return [{ name: `the task ${called.name}`, option: undefined }];
      return listAnswering(called, team)
        .filter((one) => mayAnswerUntrusted(one, team, [...callers, agent.name]))
        .map((one) => ({
          name: `the agent ${one.name}`,
          option: `the agent ${one.name}`,
          isReceipt: returnsReceipt(one),
        }));
    });
  const board = readChecked(agent)?.definition.board ? [{ name: 'the board', option: undefined }] : [];
  return [...tools, ...board, ...new Map(delegates.map((source) => [source.name, source])).values()];
}

/** The static form of `isOutputTrusted`. */
function mayAnswerUntrusted(agent: AnyAgent, team: readonly AnyAgent[], callers: readonly string[]): boolean {
  if (agent.resolvedPolicy.trusted) return false;
  const checked = readChecked(agent);
  if (checked === undefined || !hasBuiltInAct(agent)) return true;
  if (checked.definition.trusted === false || checked.space !== undefined) return true;
  return !callers.includes(agent.name) && listOwnSources(agent, team, callers).length > 0;
}

/** Returns the agents that can write the result of a call: the called one, and all to which handoffs lead. */
function listAnswering(called: AnyAgent, team: readonly AnyAgent[]): AnyAgent[] {
  const found = new Map([[called.name, called]]);
  // The loop also visits the entries that it adds.
  for (const speaker of found.values()) {
    const handoffs = [...(readChecked(speaker)?.delegates.values() ?? [])].filter((one) => one.isHandoff);
    const next = handoffs.flatMap(({ agent }) => team.find(({ name }) => name === agent.name) ?? []);
    for (const agent of next) if (!found.has(agent.name)) found.set(agent.name, agent);
  }
  return [...found.values()];
}

function joinNames(named: readonly Source[]): string {
  return named.map(({ name }) => name).join(', ');
}

function suggest(named: readonly Source[], setting: string): string[] {
  const options = named.flatMap(({ option }) => option ?? []);
  return options.length === 0 ? [] : [`${setting} on ${options.join(', ')}.`];
}
