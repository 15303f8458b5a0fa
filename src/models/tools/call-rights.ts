/**
 * The rights of a call are resolved once, before the gate, and the call keeps them. A restored call gets those of its
 * tool, together with the stored results of the tool's functions.
 */
import type { DecidedRights } from '../../storage/transcript/entries';
import type { ToolRights } from './tool-types';

export interface CallRights {
  /** The rights that the program has given the call. */
  readonly granted: ToolRights;
  /** The part of `granted` that the tool's functions have decided. It is stored when the call begins. */
  readonly decided?: DecidedRights;
  /**
   * The data that the call may change. `ownData`: the agent's workspace or memory, which a failed agent drops.
   * `delegateData`: only those of a delegate. This believes an MCP server, so the trust rule must use `granted`.
   */
  readonly writes: 'nothing' | 'ownData' | 'delegateData' | 'outside';
  /** False if the agent has no tool or delegate of this name. */
  readonly isDeclared: boolean;
  /** True for `onFailure: 'return'`. */
  readonly isTolerated: boolean;
  /** True for a delegate, and for a tool that the program has not marked as a read. */
  readonly isLogged: boolean;
  /** Present if a message may advise `effect: 'read'` for the tool. */
  readonly mayBeRead?: true;
}

/** The rights of a call whose tool is unknown. It may be a misspelled write. */
export const UNKNOWN_RIGHTS: CallRights = {
  granted: {},
  writes: 'outside',
  isDeclared: false,
  isTolerated: false,
  isLogged: true,
};

export interface RightsResolver {
  /** Returns the rights of a call that is about to pass the gate. `granted`: those of the tool that will run it. */
  resolveCall(name: string, granted: ToolRights, hasBegun: boolean, decided?: DecidedRights): CallRights;
  /** Returns the rights of any call of a tool: one that is restored from a record, or one that does not pass the gate. */
  resolveTool(name: string): CallRights;
}

/** Returns true if the gate's rules for writes apply to the call. */
export function isGuardedWrite({ writes, isDeclared }: CallRights): boolean {
  return isDeclared && writes !== 'nothing';
}

/** Returns true if the final check and the warnings cover the call. A model sees and corrects its own data itself. */
export function isCheckedWrite({ writes }: CallRights): boolean {
  return writes === 'delegateData' || writes === 'outside';
}
