import type { Command } from 'commander';
import type { Execute } from '../../cli-kit/execute';
import { sagaCheckCommand } from './check';
import { sagaResumeCommand } from './resume';
import { sagaRunCommand } from './run';
import { sagaShowCommand } from './show';
import { sagaSweepCommand } from './sweep';

export function sagaCommand(program: Command, execute: Execute): void {
  const saga = program.command('saga');
  const verbs = [sagaRunCommand, sagaCheckCommand, sagaShowCommand, sagaResumeCommand, sagaSweepCommand];
  for (const add of verbs) add(saga, execute);
}
