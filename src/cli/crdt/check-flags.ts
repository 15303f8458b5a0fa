/** Checks the combinations of flags of `cadre knowledge`. */
import { CadreError, inputInvalid } from '../../core/errors/failures';
import type { ClearFlags } from './clear-collection';
import type { UserFlags } from './user-knowledge';

type Flag = keyof UserFlags | keyof ClearFlags | 'agent' | 'check' | 'watch';

const NEEDS: readonly (readonly [flag: Flag, ...anyOf: Flag[]])[] = [
  ['tenant', 'per'],
  ['remember', 'per'],
  ['forget', 'per'],
  ['delete', 'per'],
  ['in', 'forget'],
  ['yes', 'delete', 'clear'],
  ['type', 'clear'],
];
const EXCLUDES: readonly (readonly [Flag, readonly Flag[]])[] = [
  ['per', ['agent', 'check', 'watch']],
  ['clear', ['per', 'agent', 'check', 'watch']],
  ['delete', ['remember', 'forget', 'all']],
  ['remember', ['in', 'all']],
  ['forget', ['all']],
];

/** Throws InputInvalid if a flag would have no effect. `name`: the command's argument. */
export function checkFlags(
  name: string | undefined,
  flags: Partial<Record<Flag, unknown>> & UserFlags,
): void {
  const has = (flag: Flag): boolean => flags[flag] !== undefined;
  for (const [flag, ...needed] of NEEDS)
    if (has(flag) && !needed.some(has))
      throw new CadreError('InputInvalid', `--${flag} needs --${needed.join(' or --')}`);
  for (const [flag, excluded] of EXCLUDES) {
    const other = excluded.find(has);
    if (has(flag) && other !== undefined)
      throw new CadreError('InputInvalid', `--${flag} cannot be combined with --${other}`);
  }
  for (const flag of ['per', 'clear'] as const)
    if (has(flag) && name !== undefined)
      throw inputInvalid(`--${flag}`, 'given without the name of an agent', name);
  for (const text of flags.remember ?? [])
    if (text.trim() === '') throw inputInvalid('--remember', 'a text that is not empty', text);
}
