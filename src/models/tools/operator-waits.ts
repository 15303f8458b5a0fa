/**
 * Finds the tools that can wait for an operator under the trust rule, for `cadre dev` and `cadre doctor`. It reads only
 * the agents' options, so it misses untrusted text that code passes in: inputs from `run`, prompts and imports.
 */
import type { AnyAgent } from '../../activities/define-agent';
import { readChecked } from '../act';
import { isAgent } from '../delegation/delegates';
import { type DeclaredTool, listDeclaredTools } from './declared-tools';
import { listOwnRules } from './plan-call';
import { isRestrictedWrite } from './trust';

export interface OperatorWaitWarning {
  readonly message: string;
  /** One setting per line. */
  readonly fix: string;
}

/** An origin of untrusted text. `option`: the place of its `trusted`, if it has one. */
type Source = Pick<DeclaredTool, 'name' | 'option'>;

const LET_USER_ANSWER =
  "To let a chat's user answer instead, return `approver` and `approvesAfterUntrusted: true` from `authorize`.";

/** Returns one warning per agent with such tools. `agents`: the whole team, with its delegates. */
export function findOperatorWaits(agents: readonly AnyAgent[]): OperatorWaitWarning[] {
  const sources = findSources(agents);
  const waits = agents.flatMap((agent) => {
    const read = sources.get(agent.name) ?? [];
    const writes = listDeclaredTools(agent).filter(asksOperator);
    return read.length > 0 && writes.length > 0 ? [{ agent, read, writes }] : [];
  });
  return waits.map(({ agent, read, writes }, index) => ({
    message: `${agent.name}: ${joinNames(writes)} can wait for an operator after untrusted text from ${joinNames(read)}`,
    fix: [
      ...suggest(read, 'If the text is only your own data, set `trusted: true`'),
      ...suggest(writes, 'If a call is harmless with any input, set `allowWritesAfterUntrusted: true`'),
      ...(index === waits.length - 1 ? [LET_USER_ANSWER] : []),
    ].join('\n'),
  }));
}

/** A tool that always asks keeps its ordinary question, which the user of a chat may answer. */
function asksOperator({ rights, approval, isRunByProvider }: DeclaredTool): boolean {
  return !isRunByProvider && isRestrictedWrite(rights) && !listOwnRules(rights, approval).includes(true);
}

/** Returns the sources by the name of the agent. A caller passes untrusted text on to its delegates and jobs. */
function findSources(agents: readonly AnyAgent[]): Map<string, Source[]> {
  const sources = new Map(agents.map((agent) => [agent.name, listOwnSources(agent, agents)]));
  for (let hasGrown = true; hasGrown; ) {
    hasGrown = false;
    for (const caller of agents) {
      for (const { agent, trusted, isHandoff, isNamed } of readChecked(caller)?.delegates.values() ?? []) {
        const name = `its caller ${caller.name}`;
        const known = isNamed || isAgent(agent) ? sources.get(agent.name) : undefined;
        const isInputTrusted = trusted ?? sources.get(caller.name)?.length === 0;
        if (isInputTrusted || known === undefined || known.some((source) => source.name === name)) continue;
        known.push({ name, option: isHandoff ? undefined : `its entry in \`agents\` of ${caller.name}` });
        hasGrown = true;
      }
    }
  }
  return sources;
}

function listOwnSources(agent: AnyAgent, team: readonly AnyAgent[]): Source[] {
  const tools = listDeclaredTools(agent)
    .filter(({ rights }) => rights.trusted !== true)
    .map(({ name, option, canBeTrusted }) => ({ name, option: canBeTrusted ? option : undefined }));
  const delegates = [...(readChecked(agent)?.delegates.values() ?? [])]
    .filter(({ isHandoff }) => !isHandoff)
    .flatMap(({ agent: called }): Source[] => {
      if (!isAgent(called)) return [{ name: `the task ${called.name}`, option: undefined }];
      return listAnswering(called, team)
        .filter(({ resolvedPolicy }) => !resolvedPolicy.trusted)
        .map(({ name }) => ({ name: `the agent ${name}`, option: `the agent ${name}` }));
    });
  const board = readChecked(agent)?.definition.board ? [{ name: 'the board', option: undefined }] : [];
  return [...tools, ...board, ...new Map(delegates.map((source) => [source.name, source])).values()];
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
