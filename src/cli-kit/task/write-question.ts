import type { AgentQuestion, ApprovalQuestion, StepQuestion } from '../../client/task/step-question';
import { displayAgent, displayStep } from '../../core/naming/display-names';
import { ANSWERS } from '../../core/task/approval';
import { type Output, stamp } from '../output';

/** Writes an open question or approval, with its possible answers and its hash. */
export function writeQuestion(question: StepQuestion, output: Output): void {
  if (question.kind === 'approval') writeApproval(question, output);
  else writeAgentQuestion(question, output);
  output.line(`  hash  ${question.hash}`);
}

function writeApproval({ step, agent, instruction, input }: ApprovalQuestion, output: Output): void {
  output.line(
    `${output.paint('bold', displayStep(step))}  needs approval. The agent ${displayAgent(agent)} would do this:`,
  );
  if (instruction !== '') output.line(`  ${instruction}`);
  writeJson(input, output);
  output.line(`  answers  ${ANSWERS.join(', ')}`);
}

function writeAgentQuestion(
  { step, agent, question, options, from, about, until }: AgentQuestion,
  output: Output,
): void {
  output.line(`${output.paint('bold', displayStep(step))}  ${displayAgent(agent)} asks:`);
  for (const line of question.split('\n')) output.line(`  ${line}`);
  if (about === undefined) output.line();
  else writeJson(about, output);
  if (options !== undefined) output.line(`  answers  ${options.join(', ')}`);
  if (from !== undefined) output.line(`  from  ${from.join(', ')}`);
  if (until !== undefined) output.line(`  until  ${stamp(until)} UTC`);
}

function writeJson(value: unknown, output: Output): void {
  output.line();
  for (const line of JSON.stringify(value, null, 2).split('\n')) output.line(`  ${line}`);
  output.line();
}
