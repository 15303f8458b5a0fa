/** The flags with which a command previews a selection, and confirms that preview. */
import type { CommonFlags } from '../../../cli-kit/options/connection-options';
import { type SelectionFlags, selectionOfFlags } from '../../../cli-kit/options/selection-flags';
import { type WorkerFlags, formatWorkerFlag } from '../../../cli-kit/options/worker-flags';
import { CadreError } from '../../../core/errors/failures';
import { omitUndefined } from '../../../core/values/omit-undefined';
import type { TaskSelection } from '../../../core/task/selection';
import { flagsOfSelection } from '../../../format/selection-flags';
import { shellWord } from '../../../format/shell-word';
import { type Verb, requireSelection } from '../client/selection/preview-records';

export interface ConfirmFlags extends CommonFlags, SelectionFlags, WorkerFlags {
  readonly yes?: boolean;
  readonly token?: string;
  readonly atOnce?: number;
  readonly detach?: boolean;
}

/** Returns the selection with its times as they were typed, so that the same duration matches its preview later. Throws InputInvalid. */
export function typedSelection(verb: Verb, flags: ConfirmFlags): TaskSelection {
  const { since, until } = flags;
  const selection = requireSelection(verb, selectionOfFlags(flags));
  if (flags.token !== undefined && !flags.yes)
    throw new CadreError('InputInvalid', '--token needs --yes. To make a new preview, leave out both');
  return { ...selection, ...omitUndefined({ since, until }) };
}

/** Returns the command that confirms a preview. */
export function formatCommand(
  verb: Verb,
  { selection, token }: { readonly selection: TaskSelection; readonly token: string },
  flags: ConfirmFlags,
): string {
  const { address, namespace, profile, cadre, config, atOnce } = flags;
  const values = { address, namespace, profile, cadre, config, 'at-once': atOnce };
  const workerFlag = formatWorkerFlag(flags);
  return [
    `npx --no-install cadre ${verb}`,
    ...flagsOfSelection(selection),
    ...Object.entries(values).flatMap(([name, value]) =>
      value === undefined ? [] : `--${name} ${shellWord(String(value))}`,
    ),
    ...(workerFlag === undefined ? [] : [workerFlag]),
    ...(flags.detach ? ['--detach'] : []),
    `--yes --token ${token}`,
  ].join(' ');
}
