import type { Command } from 'commander';
import type { Execute } from '../../../cli-kit/execute';
import { withCommonOptions } from '../../../cli-kit/options/connection-options';
import { CadreError } from '../../../core/errors/failures';
import type { ConfirmFlags } from '../../undo/cli/confirmation';
import { runBySelection, withBulkOptions } from './bulk';

export function acceptCommand(program: Command, execute: Execute): void {
  withCommonOptions(withBulkOptions(program.command('accept').allowExcessArguments())).action(
    (flags: ConfirmFlags, { args: [id] }: Command) =>
      execute(flags, async (output) => {
        if (id === undefined) return runBySelection('accept', flags, output);
        throw new CadreError(
          'InputInvalid',
          `Expected a selection such as --task NAME, got "${id}". For one task, read \`cadre show ${id}\`, and run \`cadre saga resolve ${id} STEP accept --note "..."\``,
        );
      }),
  );
}
