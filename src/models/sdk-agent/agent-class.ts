/**
 * Runs a `ToolLoopAgent`, or a subclass, with Cadre's settings. All guards and records depend on those settings, and the
 * constructor of a subclass may not pass them on.
 */
import { invalid } from '../../activities/definition/agent-fields';
import { CadreError } from '../../core/errors/failures';
import { omitUndefined } from '../../core/values/omit-undefined';
import { warnOnce } from '../../util/warn-of-options';
import type { Loop, LoopSettings } from '../loop/conversation-options';
import type { CallOptions } from '../loop/agent-adapter';
import { CHANGED_PROMPT } from './prepare-call';
import { AGENT_SETTINGS } from '../loop/sdk-settings';

type AgentClass = new (settings: LoopSettings) => Loop & { readonly settings?: LoopSettings };

// These patterns read source code, also as compilers write it for older targets.
const CALLS_SUPER = /super\s*\.generate\b|\.generate\.(?:call|apply)\(|["']generate["']/;
const READS_PRIVATE = /\.#|PrivateField|private_field|__private|\.get\(this\)/;
const IS_BOUND = /\b_?(?:this|super)\b|\[native code\]/;

/** Returns the agent's settings, and a function that makes the loop of one run. Throws ConfigInvalid. */
export function readAgentClass(
  name: string,
  agent: object,
  settings: LoopSettings,
): { readonly settings: LoopSettings; readonly loop: (recorded: LoopSettings) => Loop } {
  const chain: object[] = [];
  for (let one = Reflect.getPrototypeOf(agent); one !== null; one = Reflect.getPrototypeOf(one))
    chain.push(one);
  const base = chain.findLast((one) => Object.hasOwn(one, 'generate') && Object.hasOwn(one, 'prepareCall'));
  if (base === undefined) throw invalid(name, 'agent', 'a ToolLoopAgent of AI SDK 7', typeof agent);
  if (!('agentHeaders' in base)) throw refuseVersion6(name);
  const subclasses = chain.slice(0, chain.indexOf(base));
  const overrides = (method: string): boolean => Reflect.get(agent, method) !== Reflect.get(base, method);
  const owner = `The class ${agent.constructor.name} of agent "${name}"`;
  const refuse = (problem: string): CadreError => new CadreError('ConfigInvalid', `${owner} ${problem}`);

  const makeBase = (recorded: LoopSettings): Loop => new (base.constructor as AgentClass)(recorded);
  const [prepares, generates] = [overrides('prepareCall'), subclasses.length > 0 && overrides('generate')];

  // The two overrides would run on separate copies, so one would miss the fields that the other has set.
  if (prepares && generates)
    throw refuse(
      'overrides both `generate` and the private method `prepareCall`. Use the setting `prepareCall` instead',
    );
  if (overrides('stream'))
    warnOnce(`${owner} overrides \`stream\`, which has no effect: Cadre calls \`generate\``);
  if (!prepares && !generates) return { settings, loop: makeBase };

  const method = prepares ? 'prepareCall' : 'generate';
  const source = subclasses.map((one) => String(one.constructor)).join('\n');
  const overriding = subclasses.filter((one) => Object.hasOwn(one, 'generate'));
  const callsSuper = [source, ...overriding.map((one) => String(one.constructor))].every((text) =>
    CALLS_SUPER.test(text),
  );
  if (generates && !callsSuper)
    throw refuse(
      'overrides `generate` without calling `super.generate`, so approvals and budgets would not apply. Call it, or use `defineAgent` with `context.model`',
    );

  // A derived object has no private fields, and a bound function would use the original settings.
  const needsInstance =
    READS_PRIVATE.test(source) ||
    Object.hasOwn(agent, method) ||
    Object.values(agent).some((field) => typeof field === 'function' && IS_BOUND.test(String(field)));
  const Class = agent.constructor as AgentClass;
  if (needsInstance && !passesSettingsOn(Class, settings))
    throw refuse(
      `overrides \`${method}\` and has #private fields or bound functions, so Cadre must construct it again. Let its constructor take only the settings and pass them to \`super\`, or use ordinary fields and methods`,
    );
  // A new instance lacks a method that was assigned to the user's instance.
  if (prepares && Object.hasOwn(agent, method) && !Object.hasOwn(new Class(settings), method))
    throw refuse(
      'has no override of `prepareCall`, but its instance has one. Use the setting `prepareCall` instead',
    );
  const makeCopy = (given: LoopSettings): Loop =>
    needsInstance ? new Class(given) : (Object.create(agent) as Loop);
  if (generates) return { settings, loop: (recorded) => watchOverride(owner, makeCopy(recorded), recorded) };
  return {
    settings: { ...settings, prepareCall: (call) => runPrepareCall(makeCopy(settings), settings, call) },
    loop: makeBase,
  };
}

/** The class of AI SDK 6 lacks the private method `agentHeaders`, and runs its hooks by other rules. */
function refuseVersion6(name: string): CadreError {
  return new CadreError(
    'ConfigInvalid',
    `Expected \`agent\` of agent "${name}" to be a ToolLoopAgent of AI SDK 7, got one of AI SDK 6. Run \`npm install ai@7\`, and follow the AI SDK's migration guide. Its open steps then continue`,
  );
}

function passesSettingsOn(Class: AgentClass, settings: LoopSettings): boolean {
  const prepareCall: LoopSettings['prepareCall'] = (call) => call;
  const lacking: Record<string, undefined> = {};
  const given = new Proxy(
    { ...settings, prepareCall },
    {
      get(target, field): unknown {
        if (typeof field === 'string' && !(field in target) && !(field in AGENT_SETTINGS))
          lacking[field] = undefined;
        return Reflect.get(target, field);
      },
    },
  );
  // The value of a further argument, or of an option that the constructor keeps for itself, is unknown and may be a limit.
  try {
    if (Class.length > 1 || new Class(given).settings?.prepareCall !== prepareCall) return false;
    // If the constructor passes an option on and the settings lack it, the user has not set it.
    return Object.keys(lacking).every(
      (field) => field in (new Class({ ...settings, ...lacking }).settings ?? {}),
    );
  } catch {
    return false;
  }
}

/** Runs an override of the method `prepareCall` like the setting of that name, so Cadre guards all that it returns. */
async function runPrepareCall(copy: Loop, settings: LoopSettings, call: CallOptions): Promise<CallOptions> {
  const { prompt, messages, options, ...current } = call;
  // The SDK has checked `options` already, and a schema may transform them only once.
  const value = { ...settings, ...current, prepareCall: settings.prepareCall, callOptionsSchema: undefined };
  Object.defineProperty(copy, 'settings', { value });
  const override = Reflect.get(copy, 'prepareCall') as (options: object) => Promise<CallOptions>;
  return override.call(copy, omitUndefined({ prompt, messages, options }));
}

/** Gives `copy` the settings. Its `generate` must run the loop once, and return the answer that is recorded. */
function watchOverride(owner: string, copy: Loop, recorded: LoopSettings): Loop {
  const override = copy.generate.bind(copy);
  const generate: Loop['generate'] = async (options) => {
    const { prompt, messages } = options as { prompt?: unknown; messages?: unknown };
    let runs = 0;
    const prepareCall: LoopSettings['prepareCall'] = (call) => {
      // The subclass may be retrying a failed call, so this error lets the agent's policy retry.
      if (++runs > 1)
        throw new Error(
          `${owner} has called \`super.generate\` twice. Call it once, and set retries in \`policy\``,
        );
      const marked = { ...call, [CHANGED_PROMPT]: call.prompt !== prompt || call.messages !== messages };
      return recorded.prepareCall?.(marked) ?? call;
    };
    Object.defineProperty(copy, 'settings', { value: { ...recorded, prepareCall } });
    const result = await override(options);
    const last = result?.steps?.at(-1);
    if (runs === 1 && last !== undefined && (Reflect.get(result, 'text') ?? last.text) === last.text)
      return result;
    throw new CadreError(
      'ConfigInvalid',
      `${owner} must return the result of \`super.generate\` unchanged. Change the answer in a middleware of the model`,
    );
  };
  return Object.create(copy, { generate: { value: generate } }) as Loop;
}
