import { readBuiltIn } from '../../activities/definition/built-in-mark';
import type { ToolCompensation } from './tool-step';
import type { ToolRights } from './tool-types';

/** Returns true if a message may advise `effect: 'read'` for one of the program's tools: nothing says that it writes. */
export function mayBeRead(rights: ToolRights & ToolCompensation): boolean {
  const { effect, writeHint } = rights;
  return (
    effect === undefined && rights.compensate === undefined && !writeHint && readBuiltIn(rights) === undefined
  );
}
