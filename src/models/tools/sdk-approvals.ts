/** Follows the setting `toolApproval` of a `ToolLoopAgent`. The SDK would end its loop at an approval, so Cadre asks instead. */
import { CadreError } from '../../core/errors/failures';
import { isRecord } from '../../core/values/json';

/** The argument of a general `toolApproval` function. */
interface Asked {
  readonly toolCall: {
    readonly toolCallId: string;
    readonly toolName: string;
    readonly input: unknown;
    readonly providerExecuted?: boolean;
  };
  readonly toolsContext?: Readonly<Record<string, unknown>>;
  readonly messages: unknown;
  readonly runtimeContext: unknown;
}

/** `type` is `not-applicable`, `approved`, `denied` or `user-approval`. */
export interface ApprovalStatus {
  readonly type: string;
  readonly reason?: string;
}

/** Runs the rule for one call. Later calls of the function return the same result. */
export type Decide = () => Promise<ApprovalStatus>;

/** The key of a {@link CallCheck} in the settings. */
export const CHECK_CALL = Symbol('check call');

/** Runs before any call of an answer starts. Throws if the rule's decision cannot be enforced. */
export type CallCheck = (call: Asked['toolCall'], decide: Decide) => Promise<void>;

export class SdkApprovals {
  /** The calls that have not started yet. */
  private readonly asked: { readonly toolCall: Asked['toolCall']; readonly decide: Decide | undefined }[] =
    [];

  private constructor(
    private readonly rules: object,
    private readonly check: CallCheck | undefined,
  ) {}

  /** Returns undefined unless the settings of an agent have `toolApproval`. */
  static of(settings: object): SdkApprovals | undefined {
    const rules: unknown = Reflect.get(settings, 'toolApproval');
    return typeof rules === 'function' || isRecord(rules)
      ? new SdkApprovals(rules, Reflect.get(settings, CHECK_CALL) as CallCheck | undefined)
      : undefined;
  }

  /** Replaces the agent's setting. */
  get settings(): object {
    const toolApproval = async (asked: Asked): Promise<void> => {
      const decide = this.readRule(asked.toolCall.toolName, asked);
      this.asked.push({ toolCall: asked.toolCall, decide });
      if (decide !== undefined) await this.check?.(asked.toolCall, decide);
    };
    return { toolApproval };
  }

  hasRule(name: string): boolean {
    return typeof this.rules === 'function' || Object.hasOwn(this.rules, name);
  }

  /** Returns the function that decides about a call. Undefined if only its tool's `needsApproval` applies. */
  findRule(name: string, toolCallId: string): Decide | undefined {
    const index = this.asked.findIndex(
      ({ toolCall }) => toolCall.toolCallId === toolCallId && toolCall.toolName === name,
    );
    const [asked] = index < 0 ? [] : this.asked.splice(index, 1);
    // The SDK asks about every call. If a release stopped doing so, the call must not run unchecked.
    if (asked === undefined && this.hasRule(name))
      return () =>
        Promise.reject(
          new CadreError('ConfigInvalid', `The AI SDK has not run \`toolApproval\` for the tool ${name}`),
        );
    return asked?.decide;
  }

  private readRule(name: string, asked: Asked): Decide | undefined {
    const { rules } = this;
    const rule: unknown =
      typeof rules === 'function' || !Object.hasOwn(rules, name) ? undefined : Reflect.get(rules, name);
    if (typeof rules !== 'function' && (rule === undefined || rule === null)) return undefined;
    const { toolCall, messages, runtimeContext, toolsContext } = asked;
    const decide = async (): Promise<ApprovalStatus> => {
      const options = {
        toolCallId: toolCall.toolCallId,
        messages,
        runtimeContext,
        toolContext: toolsContext?.[name],
      };
      const own: unknown = typeof rule === 'function' ? rule(toolCall.input, options) : rule;
      const status = (await (typeof rules === 'function' ? rules(asked) : own)) as
        | ApprovalStatus
        | string
        | undefined;
      return typeof status === 'object' ? status : { type: status ?? 'not-applicable' };
    };
    let status: Promise<ApprovalStatus> | undefined;
    return () => (status ??= decide());
  }
}
