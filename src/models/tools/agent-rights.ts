/** Derives the rights of calls from the tools and delegates of a model agent. */
import type { DecidedRights } from '../../storage/transcript/entries';
import type { Delegates } from '../delegation/delegates';
import { isReadOnly } from '../delegation/is-read-only';
import { countsAsWrite } from '../gate/writes';
import type { Conversation } from '../loop/conversation-options';
import { type CallRights, type RightsResolver, isGuardedWrite } from './call-rights';
import { mayBeRead } from './may-be-read';
import { isReadingTool } from './provider-tools';
import type { ToolRights } from './tool-types';

export interface RightsSource extends Pick<Conversation<unknown>, 'rights' | 'settings'> {
  readonly delegates: Delegates;
  /** The names of all tools and delegates, including those that only a hook adds. */
  readonly names: ReadonlySet<string>;
  /** The names of the tools whose rights the program sets. */
  readonly markable: ReadonlySet<string>;
  readonly isDroppedWithAgent: (tool: string) => boolean;
}

export class AgentRights implements RightsResolver {
  private readonly byTool = new Map<string, CallRights>();

  constructor(private readonly source: RightsSource) {}

  resolveCall(name: string, granted: ToolRights, hasBegun: boolean, decided?: DecidedRights): CallRights {
    const addDecided = (rights: ToolRights): ToolRights => (decided ? { ...rights, ...decided } : rights);
    // A call stores only its decided rights, and a deployment may have replaced its tool by a stand-in since it began.
    const ofTool = hasBegun ? this.source.rights(name) : granted;
    return {
      ...this.classify(name, addDecided(ofTool)),
      granted: addDecided(granted),
      ...(decided && { decided }),
    };
  }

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
    const { delegates, names, markable, settings, isDroppedWithAgent } = this.source;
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
      ...(markable.has(name) && mayBeRead(granted) && { mayBeRead: true }),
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
