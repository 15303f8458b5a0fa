import type { Command } from 'commander';
import type { Execute } from '../../../cli-kit/execute';
import { withCommonOptions } from '../../../cli-kit/options/connection-options';
import { CadreError } from '../../../core/errors/failures';
import type { ConfirmFlags } from '../../undo/cli/confirmation';
import { runBySelection, withBulkOptions } from './bulk';

export function retryCommand(program: Command, execute: Execute): void {
  withCommonOptions(withBulkOptions(program.command('retry').allowExcessArguments())).action(
    (flags: ConfirmFlags, { args: [id] }: Command) =>
      execute(flags, async (output) => {
        if (id === undefined) return runBySelection('retry', flags, output);
        throw new CadreError(
          'InputInvalid',
          `Expected a selection such as --since 2h, got "${id}". To retry one step, run \`cadre saga resolve ${id} STEP retry\``,
        );
      }),
  );
}
