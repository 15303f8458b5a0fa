/**
 * Turns the rights that a program declares into fixed values. Code that has no call sees a function as a write that is not
 * allowed. Only `decideCall` runs the functions.
 */
import { CadreError } from '../../core/errors/failures';
import { type TaskScope, scopeFields } from '../../core/task/task-scope';
import { shownJson } from '../../core/values/json';
import { omitUndefined } from '../../core/values/omit-undefined';
import type { DecidedRights } from '../../storage/transcript/entries';
import { copyData } from '../../util/copy-data';
import { RIGHTS_FIELDS } from './model-tools';
import type { ToolCompensation } from './tool-step';
import type { ToolRights } from './tool-types';

/** Returns rights that hold for any call of the tool. A tool with `compensate` is a write. */
export function fixRights(declared: ToolRights & ToolCompensation): ToolRights {
  const { allowWritesAfterUntrusted: allows } = declared;
  const effect =
    declared.compensate !== undefined && declared.effect !== undefined ? 'write' : declared.effect;
  const hasFunction = typeof effect === 'function' || typeof allows === 'function';
  if (!hasFunction && effect === declared.effect) return declared;
  const ifFailed: DecidedRights = {
    ...(typeof effect === 'function' && { effect: 'write' }),
    allowWritesAfterUntrusted: false,
  };
  const run = <Value>(
    field: keyof DecidedRights,
    values: readonly Value[],
    input: unknown,
    scope: TaskScope,
  ): Value =>
    checkResult(
      field,
      values,
      Reflect.apply(declared[field] as () => unknown, declared, [copyData(input), scopeFields(scope)]),
    );
  const decideCall: ToolRights['decideCall'] = (input, scope, onError) => {
    try {
      return {
        ...(typeof effect === 'function' && {
          effect: run('effect', ['read', 'write'] as const, input, scope),
        }),
        ...(typeof allows === 'function' && {
          allowWritesAfterUntrusted: run('allowWritesAfterUntrusted', [true, false], input, scope),
        }),
      };
    } catch (error) {
      onError(error);
      return ifFailed;
    }
  };
  return {
    ...copyRights(declared),
    ...omitUndefined({ effect: typeof effect === 'function' ? ('write' as const) : effect }),
    ...(typeof allows === 'function' && { allowWritesAfterUntrusted: false }),
    ...(hasFunction && { decideCall }),
  };
}

/** A spread alone would drop the methods and getters of a class, such as `approval`. */
function copyRights(declared: ToolRights): ToolRights {
  const fields = [...RIGHTS_FIELDS, 'compensate'].filter((field) => field in declared);
  return { ...declared, ...Object.fromEntries(fields.map((field) => [field, Reflect.get(declared, field)])) };
}

function checkResult<Value>(field: string, values: readonly Value[], result: unknown): Value {
  if (values.includes(result as Value)) return result as Value;
  const isPromise = typeof (result as Partial<PromiseLike<unknown>> | undefined)?.then === 'function';
  // An unhandled rejection would end the worker.
  if (isPromise) Promise.resolve(result).catch(() => undefined);
  const got = isPromise ? 'a promise. Make the function synchronous' : shownJson(result);
  throw new CadreError(
    'ConfigInvalid',
    `Expected the function \`${field}\` to return ${values.map((value) => shownJson(value)).join(' or ')}, got ${got}`,
  );
}
