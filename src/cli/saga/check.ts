import type { Command } from 'commander';
import type { AnyAgent } from '../../activities/define-agent';
import { loadSagaFile } from '../../client/saga/saga-file';
import { type Step, stepNeeds } from '../../core/task/plan';
import { type SagaInput, sagaPlan } from '../../core/saga/saga-input';
import { type CommonFlags, withCommonOptions } from '../../cli-kit/options/connection-options';
import type { Execute } from '../../cli-kit/execute';
import { EXIT } from '../../cli-kit/exit';
import { type Output, limit } from '../../cli-kit/output';
import { inputTypes, problemsFor, writeProblems, writeWarnings } from './saga-source';
import { configOf } from '../../cli-kit/session';
import { omitUndefined } from '../../core/values/omit-undefined';

export function sagaCheckCommand(saga: Command, execute: Execute): void {
  withCommonOptions(
    saga
      .command('check')
      .description('validate a saga, and show what it would do (no server needed)')
      .argument('<file>', 'YAML or JSON'),
  ).action((file: string, flags: CommonFlags) => execute(flags, (output) => check(file, flags, output)));
}

async function check(file: string, flags: CommonFlags, output: Output): Promise<number> {
  const config = await configOf(flags);
  const agents = config.file === undefined ? undefined : config.agents;
  const text = await loadSagaFile(file, inputTypes(agents));
  writeWarnings(file, text, output);
  const problems = await problemsFor(text, agents);
  const team = config.file === undefined ? {} : { configuration: config.file };
  if (text.kind === 'refused' || problems.length > 0) {
    writeProblems(file, problems, output);
    if (text.kind === 'refused') {
      output.line('  References and agents are checked after you fix these problems.');
    }
    output.value({ file, valid: false, problems, ...team });
    return EXIT.usage;
  }
  const steps = sagaPlan(text.input).steps.map((step) => describe(step, agents));
  const warnings = text.warnings.length === 0 ? {} : { warnings: text.warnings };
  output.value({ file, valid: true, name: text.input.name, steps, ...warnings, ...team });
  if (!output.json) writeSaga(file, text.input, steps, output);
  if (agents === undefined) {
    output.line();
    output.line('  No configuration file here, so the agents and their compensations were not checked.');
  }
  return EXIT.done;
}

interface StepDescription {
  readonly id: string;
  readonly agent: string;
  readonly kind?: Step['kind'];
  readonly needs: readonly string[];
  /** Agent that would undo the step. Null if the step is not undone, absent if this is unknown. */
  readonly undoneBy?: string | null;
  readonly approval: boolean;
}

function describe(step: Step, agents: readonly AnyAgent[] | undefined): StepDescription {
  const { id, agent = '', kind, approval } = step;
  const undoneBy = undoerOf(step, agents);
  return {
    id,
    agent,
    ...omitUndefined({ kind }),
    needs: stepNeeds(step),
    ...omitUndefined({ undoneBy }),
    approval: approval !== undefined,
  };
}

function undoerOf(
  { agent, kind, compensate }: Step,
  agents: readonly AnyAgent[] | undefined,
): string | null | undefined {
  if (kind === 'pivot' || kind === 'retryable' || compensate === false) return null;
  if (compensate !== undefined) return compensate.agent;
  const found = agents?.find(({ name }) => name === agent);
  if (found === undefined) return undefined;
  return found.compensate === undefined ? null : found.name;
}

function writeSaga(
  file: string,
  { name, lock, timeLimit }: SagaInput,
  steps: readonly StepDescription[],
  output: Output,
): void {
  output.confirm(`${file}: ${name}`);
  const facts = [
    ...(lock === undefined ? [] : [`lock ${lock}`]),
    ...(timeLimit === undefined ? [] : [`time limit ${limit(timeLimit)}`]),
  ];
  if (facts.length > 0) output.line(`  ${facts.join(', ')}`);
  const rows = steps.map(({ id, agent, kind, needs, undoneBy, approval }) => [
    id,
    agent,
    kind === 'pivot' ? 'PIVOT' : (kind ?? '-'),
    needs.length === 0 ? '-' : needs.join(', '),
    approval ? 'required' : '-',
    undoneBy === undefined ? '?' : (undoneBy ?? '-'),
  ]);
  output.table([['STEP', 'AGENT', 'KIND', 'NEEDS', 'APPROVAL', 'UNDONE BY'], ...rows]);
}
