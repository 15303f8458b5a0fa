/** Checks the combinations of flags of `cadre knowledge`. */
import { CadreError, inputInvalid } from '../../core/errors/failures';
import type { ClearFlags } from './clear-collection';
import type { UserFlags } from './user-knowledge';
import type { MigrateFlags } from './migrate-knowledge';

type Flag = keyof UserFlags | keyof ClearFlags | keyof MigrateFlags | 'agent' | 'check' | 'watch';

const NEEDS: readonly (readonly [flag: Flag, ...anyOf: Flag[]])[] = [
  ['remember', 'per'],
  ['forget', 'per'],
  ['delete', 'per', 'tenant'],
  ['in', 'forget'],
  ['yes', 'delete', 'clear', 'migrate'],
  ['migrate', 'to', 'keep'],
  ['to', 'migrate'],
  ['keep', 'migrate'],
  ['force', 'to'],
  ['type', 'clear'],
];
const EXCLUDES: readonly (readonly [Flag, readonly Flag[]])[] = [
  ['per', ['agent', 'check', 'watch']],
  ['clear', ['per', 'agent', 'check', 'watch']],
  ['tenant', ['agent', 'check', 'watch']],
  ['migrate', ['per', 'tenant', 'clear', 'agent', 'check', 'watch', 'all']],
  ['keep', ['to']],
  ['delete', ['remember', 'forget', 'all', 'clear']],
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
  for (const flag of ['per', 'clear', 'tenant', 'migrate'] as const)
    if (has(flag) && name !== undefined)
      throw inputInvalid(`--${flag}`, 'given without the name of an agent', name);
  for (const text of flags.remember ?? [])
    if (text.trim() === '') throw inputInvalid('--remember', 'a text that is not empty', text);
}
