/** Follows the setting `toolApproval` of AI SDK 7. The SDK would end its loop at an approval, so Cadre asks instead. */
import { isRecord } from '../../core/json';

/** The argument of a general `toolApproval` function. */
interface Asked {
  readonly toolCall: { readonly toolCallId: string; readonly toolName: string; readonly input: unknown };
  readonly toolsContext?: Readonly<Record<string, unknown>>;
  readonly messages: unknown;
  readonly runtimeContext: unknown;
}

/** `type` is `not-applicable`, `approved`, `denied` or `user-approval`. */
export interface ApprovalStatus {
  readonly type: string;
  readonly reason?: string;
}

export class SdkApprovals {
  /** The calls that have not started yet. */
  private readonly asked: Asked[] = [];

  private constructor(private readonly rules: object) {}

  /** Returns undefined unless the settings of an agent have `toolApproval`. */
  static of(settings: object): SdkApprovals | undefined {
    const rules: unknown = Reflect.get(settings, 'toolApproval');
    return typeof rules === 'function' || isRecord(rules) ? new SdkApprovals(rules) : undefined;
  }

  /** Replaces the agent's setting. */
  get settings(): object {
    return { toolApproval: (asked: Asked): undefined => void this.asked.push(asked) };
  }

  hasRule(name: string): boolean {
    return typeof this.rules === 'function' || Object.hasOwn(this.rules, name);
  }

  /** Returns the function that decides about a call. Undefined if only its tool's `needsApproval` applies. */
  findRule(name: string, toolCallId: string): (() => Promise<ApprovalStatus>) | undefined {
    const index = this.asked.findIndex(
      ({ toolCall }) => toolCall.toolCallId === toolCallId && toolCall.toolName === name,
    );
    const [asked] = index < 0 ? [] : this.asked.splice(index, 1);
    const { rules } = this;
    const rule: unknown =
      typeof rules === 'function' || !Object.hasOwn(rules, name) ? undefined : Reflect.get(rules, name);
    if (asked === undefined || (typeof rules !== 'function' && (rule === undefined || rule === null)))
      return undefined;
    const { toolCall, messages, runtimeContext, toolsContext } = asked;
    const decide = async (): Promise<ApprovalStatus> => {
      const options = { toolCallId, messages, runtimeContext, toolContext: toolsContext?.[name] };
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
