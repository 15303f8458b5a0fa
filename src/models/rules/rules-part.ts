/** The options `calls` and `check` as a part of a model agent. */
import { isInDoubt } from '../../core/delegation/call-outcome';
import { turnOfTask } from '../../core/thread/turn-of-task';
import { hasEarlierCassette } from '../../util/wording';
import type { CheckedAgent } from '../checked-agent';
import type { AgentPart, UnfinishedWork } from '../loop/agent-part';
import { CALLS_TO_FINISH } from '../loop/last-call';
import { listDelegateTools } from '../delegation/delegates';
import { listServerTools } from '../mcp/active-servers';
import type { PartSetup } from '../part-setup';
import type { AgentTools } from '../tools/agent-tools';
import { CallCounter } from './call-counter';
import { type CallRules, checkRuleNames, inheritRules, withoutMinimum } from './call-rules';
import { type BoundCheck, checkAnswer } from './check-answer';
import { type WarningSource, describeWarningsSoFar } from './find-warnings';
import { readInheritedCalls, restoreCounts } from './inherited-calls';
import { findOpenWrites } from './open-writes';
import { checkProviderRules } from './provider-rules';

export interface RulesPart extends AgentPart {
  readonly warningSource: WarningSource;
}

/** `paused`: the jobs that cannot start in this turn, so that no `min` applies to them. Throws ConfigInvalid. */
export async function openRulesPart<Input, Output>(
  setup: PartSetup<Input, Output>,
  agentTools: AgentTools,
  paused: readonly string[],
): Promise<RulesPart> {
  const { agent, attempt, transcript, tools } = setup;
  const { rules: allRules, names } = resolveRules(setup, agentTools);
  const rules = withoutMinimum(allRules, paused);
  const { mayWrite, loop } = agentTools;
  const warningSource: WarningSource = {
    attempt,
    transcript,
    tools,
    names,
    delegates: agent.delegates,
    mayWrite,
  };
  const check = bindCheck(setup, warningSource);
  if (rules.size === 0 && check === undefined)
    // If a deployment has removed the rule, a later one must not find outdated counts.
    return { warningSource, afterTools: () => void (transcript.state.tallies = undefined) };

  const inherited = await readInheritedCalls({ ...loop, attempt, tools });
  const counter = new CallCounter(rules, names, transcript, inherited, (name) =>
    mayHaveHappened(setup, name),
  );
  // Each call asks the counter before it runs.
  tools.counter = counter;
  return {
    warningSource,
    paragraphs: counter.describeRules(),
    requiredCalls: counter,
    resume: restoreCounts,
    checkTools({ names: offered, declared }) {
      checkProviderRules(tools.agent, rules, declared);
      counter.checkReach(offered);
    },
    holdsText: ({ stream }) => counter.missing > 0 || (check !== undefined && stream !== true),
    afterTools: (_conversation, counts) => counter.finishAnswer(counts),
    async checkAnswer(conversation, { reading }) {
      const missing = findMissingCalls(counter);
      if (missing !== undefined || 'problem' in reading || check === undefined) return missing;
      const problem = await checkAnswer(conversation, check, reading.value);
      return problem === undefined ? undefined : describeFailedCheck(problem);
    },
  };
}

/** Returns true if the final check would ask a person about an open write of this tool. */
function mayHaveHappened<Input, Output>({ context, tools }: PartSetup<Input, Output>, tool: string): boolean {
  if (turnOfTask(context.task) !== undefined || hasEarlierCassette()) return false;
  return findOpenWrites(tools.log.calls).open.some(
    ({ name, outcome }) => name === tool && isInDoubt(outcome),
  );
}

/** Returns the agent's rules with those that it inherits, and the names of all its tools and delegates. */
function resolveRules<Input, Output>(
  { agent, replaced }: PartSetup<Input, Output>,
  { declaredNames, inactiveServers }: AgentTools,
): { readonly rules: CallRules; readonly names: string[] } {
  const { definition, delegates, rules: own } = agent;
  // A hook may add the tools that only `rights` names.
  const rights = 'agent' in definition ? definition.rights : undefined;
  const inherited = replaced.flatMap((one) => one.rules ?? []);
  // A required tool of an inactive server stays required.
  const ruledTools = [own, ...inherited].flatMap((one: CallRules) => [...one.keys()]);
  const names = [
    ...new Set([...declaredNames, ...Object.keys(rights ?? {})]),
    ...listServerTools(inactiveServers, ruledTools),
    ...listDelegateTools(delegates),
  ];
  checkRuleNames(definition.name, own.keys(), names);
  return { rules: inheritRules(own, inherited, names), names };
}

/** Returns the `check` of the agent, or of the first replaced agent that has one. */
function bindCheck<Input, Output>(
  { agent, replaced, input }: PartSetup<Input, Output>,
  warningSource: WarningSource,
): BoundCheck | undefined {
  const agents = [agent as CheckedAgent<unknown, unknown>, ...replaced];
  const check = agents.find(({ definition }) => definition.check)?.definition.check;
  return (
    check &&
    ((value, work) => check(value, Object.assign(work, describeWarningsSoFar(warningSource), { input })))
  );
}

function findMissingCalls(counter: CallCounter): UnfinishedWork | undefined {
  if (counter.missing === 0) return undefined;
  return {
    kind: 'calls',
    problem: `required calls are missing: ${counter.describeMissing()}`,
    remedy: 'Call these tools now, and then answer.',
    steps: CALLS_TO_FINISH,
  };
}

function describeFailedCheck(problem: string): UnfinishedWork {
  return {
    kind: 'check',
    problem: problem.trim().replace(/\.$/, ''),
    remedy: 'Correct this, and then give your whole answer again.',
    steps: 1,
  };
}
