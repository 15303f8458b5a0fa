/** Resolves the rights of a call once, before the gate. The call keeps them, so later code never looks them up by name. */
import type { Delegates } from '../delegation/delegates';
import { isReadOnly } from '../delegation/is-read-only';
import { countsAsWrite } from '../gate/writes';
import type { Conversation } from '../loop/conversation-options';
import { isReadingTool } from './provider-tools';
import type { ToolRights } from './tool-types';

export interface CallRights {
  /** The rights that the program has given the call. */
  readonly granted: ToolRights;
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
}

/** The rights of a call whose tool is unknown. It may be a misspelled write. */
export const UNKNOWN_RIGHTS: CallRights = {
  granted: {},
  writes: 'outside',
  isDeclared: false,
  isTolerated: false,
  isLogged: true,
};

export interface RightsSource extends Pick<Conversation<unknown>, 'rights' | 'settings'> {
  readonly delegates: Delegates;
  /** The names of all tools and delegates, including those that only a hook adds. */
  readonly names: ReadonlySet<string>;
  readonly isDroppedWithAgent: (tool: string) => boolean;
}

export class AgentRights {
  private readonly byTool = new Map<string, CallRights>();

  constructor(private readonly source: RightsSource) {}

  /** Returns the rights of a call that is about to pass the gate. `granted`: those of the tool that will run it. */
  resolveCall(name: string, granted: ToolRights, hasBegun: boolean): CallRights {
    // A call stores no rights when it begins, and a deployment may have replaced its tool by a stand-in since.
    return hasBegun ? { ...this.resolveTool(name), granted } : this.classify(name, granted);
  }

  /** Returns the rights of any call of a tool: one that is restored from a record, or one that does not pass the gate. */
  resolveTool(name: string): CallRights {
    const rights = this.byTool.get(name) ?? this.classify(name, this.source.rights(name));
    this.byTool.set(name, rights);
    return rights;
  }

  /** True if any tool or delegate of the agent may write. */
  get hasWrites(): boolean {
    return [...this.source.names].some((name) => isGuardedWrite(this.resolveTool(name)));
  }

  private classify(name: string, granted: ToolRights): CallRights {
    const { delegates, names, settings, isDroppedWithAgent } = this.source;
    const delegate = delegates.get(name);
    const isUnmarked = granted.effect !== 'read' && !isReadingTool(settings.tools?.[name]);
    const ofTool = isDroppedWithAgent(name) ? 'ownData' : 'outside';
    return {
      granted,
      writes: delegate
        ? classifyDelegate(delegate)
        : isUnmarked && countsAsWrite(granted)
          ? ofTool
          : 'nothing',
      isDeclared: names.has(name),
      isTolerated: (delegate ?? granted).onFailure === 'return',
      isLogged: isUnmarked || (delegate !== undefined && !delegate.background),
    };
  }
}

function classifyDelegate({
  agent,
  isHandoff,
  background,
}: NonNullable<ReturnType<Delegates['get']>>): CallRights['writes'] {
  if (isHandoff) return 'nothing';
  if (background) return 'outside';
  if (isReadOnly(agent)) return 'nothing';
  return isReadOnly(agent, { ignoresOwnData: true }) ? 'delegateData' : 'outside';
}

/** Returns true if the gate's rules for writes apply to the call. */
export function isGuardedWrite({ writes, isDeclared }: CallRights): boolean {
  return isDeclared && writes !== 'nothing';
}

/** Returns true if the final check and the warnings cover the call. A model sees and corrects its own data itself. */
export function isCheckedWrite({ writes }: CallRights): boolean {
  return writes === 'delegateData' || writes === 'outside';
}
