/**
 * Returns activities that this worker cannot decrypt. The SDK would count each one as a failed attempt.
 *
 * 1. The codec replaces such payloads by placeholders, and the first interceptor ends the activity.
 * 2. A placeholder never reaches an activity or a workflow.
 * 3. The failure is not encrypted, because other workers may lack this worker's key. It has no user data except
 *    the original payloads, which stay encrypted.
 */
import type { Context } from '@temporalio/activity';
import {
  ApplicationFailure,
  type LoadedDataConverter,
  type Payload,
  type PayloadCodec,
  type PayloadConverter,
  type ProtoFailure,
  type SerializationContext,
} from '@temporalio/common';
import type { coresdk } from '@temporalio/proto';
import type { ActivityInterceptorsFactory } from '@temporalio/worker';
import { EXEMPT_PAYLOADS, hasEncoding } from '../../client/extensions/payload-codec';
import { visit, walkWorkflowActivation } from '../../util/sdk-internals/sdk-client';
import { backoff } from '../../core/time/backoff';
import { CadreError, type FailureType } from '../../core/errors/failures';
import { type HandedBackUnread, handedBackIn } from '../../core/attempt/handed-back';
import { isKeyError } from '../../core/errors/key-failure';
import { LEADER_WORK, compensateActivityName } from '../../core/naming/names';
import { omitUndefined } from '../../core/values/omit-undefined';
import { pause } from '../../util/waiting';

const PLACEHOLDER = 'binary/cadre-placeholder';
/** Bounds of the pause before a step is returned again, in ms. The pause keeps the history short. */
const PAUSES = [250, 60_000] as const;
const COUNTED_MAXIMUM = 10_000;

/** The value of a placeholder. */
class Unreadable {
  constructor(
    readonly payload: Payload,
    readonly error: CadreError,
  ) {}
}

export class UnreadableActivities {
  /** True after the first placeholder. */
  hasDeferred = false;
  private readonly placeholders = new WeakMap<Payload, Unreadable>();
  /** Details of the failures that the interceptor has thrown. */
  private readonly returned = new WeakMap<object, readonly unknown[]>();
  /** Number of returns per activity. */
  private readonly counts = new Map<string, number>();
  private readonly steps: ReadonlySet<string>;

  /** `onLeaderWork` is called when the worker cannot read work of the leader. */
  constructor(
    agents: readonly string[],
    private readonly onLeaderWork: () => void,
  ) {
    this.steps = new Set([...agents, ...agents.map(compensateActivityName)]);
  }

  readonly interceptor: ActivityInterceptorsFactory = (context) => ({
    inbound: {
      execute: (input, next) => {
        const found = this.hasDeferred && [...input.args, context.info.heartbeatDetails].find(isUnreadable);
        return found ? this.giveBack(context, input.args[1], found.error) : next(input);
      },
    },
  });

  /** Returns a converter that makes placeholders for activities. */
  defer(converter: LoadedDataConverter): LoadedDataConverter {
    const { payloadConverter: payloads, failureConverter: failures } = converter;
    const fromPayload = (payload: Payload, ...rest: [SerializationContext?]): unknown =>
      this.placeholders.get(payload) ?? payloads.fromPayload(payload, ...rest);
    return {
      ...converter,
      payloadCodecs: converter.payloadCodecs.map((codec) => this.deferring(codec)),
      payloadConverter: new Proxy(payloads, {
        get(target, name) {
          const value: unknown = name === 'fromPayload' ? fromPayload : Reflect.get(target, name);
          return typeof value === 'function' ? value.bind(target) : value;
        },
      }),
      failureConverter: {
        errorToFailure: (error, _converter, context) =>
          this.clearFailure(error, payloads, context) ?? failures.errorToFailure(error, payloads, context),
        failureToError: (failure, _converter, context) => failures.failureToError(failure, payloads, context),
      },
    };
  }

  /** Throws if the result of an activity is a placeholder. Temporal then retries the workflow task. */
  async throwIfUnreadable(activation: coresdk.workflow_activation.IWorkflowActivation): Promise<void> {
    const check = (payload: Payload): Payload => {
      if (!hasEncoding(payload, PLACEHOLDER)) return payload;
      throw new CadreError('EncryptionKeyMissing', Buffer.from(payload.data ?? []).toString());
    };
    await visit(activation, walkWorkflowActivation, {
      transformPayload: async (payload) => check(payload),
      transformPayloads: async (all) => all.map(check),
    });
  }

  private deferring(codec: PayloadCodec): PayloadCodec {
    return {
      encode: (payloads, context) => codec.encode(payloads, context),
      decode: (payloads, context) =>
        codec.decode(payloads, context).catch((error: unknown) => {
          if (!isKeyError(error) || context?.type !== 'activity' || context.isLocal) throw error;
          this.hasDeferred = true;
          return payloads.map((payload) => {
            const placeholder = {
              metadata: { encoding: Buffer.from(PLACEHOLDER) },
              data: Buffer.from(error.message),
            };
            this.placeholders.set(placeholder, new Unreadable(payload, error));
            return placeholder;
          });
        }),
    };
  }

  private async giveBack(context: Context, request: unknown, error: CadreError): Promise<never> {
    const { activityType, attempt, heartbeatDetails } = context.info;
    context.log.error(`This worker returns an activity that it cannot read. ${error.message}. ${error.fix}`);
    const isLeaderWork = (LEADER_WORK as readonly string[]).includes(activityType);
    // Workflows schedule only steps and the leader's work again. Temporal retries all other activities.
    const isHandedBack = isLeaderWork || this.steps.has(activityType);
    if (isLeaderWork) this.onLeaderWork();
    // A heartbeat would overwrite the checkpoint of an earlier attempt.
    else if (isHandedBack && heartbeatDetails === undefined) await this.pause(context);
    const failure = ApplicationFailure.create({
      message: error.message,
      type: isHandedBack ? ('HandedBack' satisfies FailureType) : error.type,
      nonRetryable: isHandedBack,
    });
    const { attemptsUsed, held } = handedBackIn(request);
    const counts: HandedBackUnread = {
      unread: true,
      attemptsUsed: attemptsUsed + attempt - 1,
      ...omitUndefined({ held }),
    };
    const details = [counts, isUnreadable(request) ? request : undefined, heartbeatDetails];
    this.returned.set(failure, isHandedBack ? details : []);
    throw failure;
  }

  /** Waits longer each time that the same step comes back, as it does if no other worker serves its pool. */
  private async pause({ info, heartbeat, cancellationSignal }: Context): Promise<void> {
    const key = `${info.workflowExecution?.runId}/${info.activityId}`;
    const count = this.counts.get(key) ?? 0;
    if (this.counts.size >= COUNTED_MAXIMUM) this.counts.clear();
    this.counts.set(key, count + 1);
    const limits = [info.startToCloseTimeoutMs, info.scheduleToCloseTimeoutMs].filter((ms) => ms > 0);
    const wait = Math.min(backoff(count, ...PAUSES), ...limits.map((ms) => ms / 4));
    const beating = setInterval(() => heartbeat(), PAUSES[0]);
    await pause(wait, cancellationSignal);
    clearInterval(beating);
  }

  /** Returns the failure for a missing key. Returns undefined for any other error. */
  private clearFailure(
    error: unknown,
    converter: PayloadConverter,
    context: SerializationContext | undefined,
  ): ProtoFailure | undefined {
    if (isKeyError(error)) return { message: error.message, applicationFailureInfo: { type: error.type } };
    const details = error instanceof ApplicationFailure ? this.returned.get(error) : undefined;
    if (details === undefined) return undefined;
    const { message, type = null, nonRetryable = null } = error as ApplicationFailure;
    const payloads = details.map((value, index) => {
      const payload = isUnreadable(value) ? value.payload : converter.toPayload(value, context);
      if (isUnreadable(value)) EXEMPT_PAYLOADS.set(payload, 'encoded');
      else if (index === 0) EXEMPT_PAYLOADS.set(payload, 'clear');
      return payload;
    });
    return { message, applicationFailureInfo: { type, nonRetryable, details: { payloads } } };
  }
}

function isUnreadable(value: unknown): value is Unreadable {
  return value instanceof Unreadable;
}
