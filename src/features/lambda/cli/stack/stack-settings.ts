/** Resolves the flags of `cadre build lambda` to the settings of a CloudFormation stack. */
import { basename } from 'node:path';
import { CadreError, inputInvalid } from '../../../../core/errors/failures';
import { PROVIDERS, chosenModel } from '../../../../models/providers/providers';
import { isPostgresAddress } from '../../../../storage/postgres/address';
import type { Environment } from '../../../../storage/folders';
import { POSTGRES_UNSUPPORTED } from '../../worker/function-stores';

export interface StackFlags {
  readonly stack?: string;
  readonly env?: readonly string[];
  readonly secret?: readonly string[];
}

export interface StackSettings {
  /** Name of the stack and of its function. */
  readonly name: string;
  /** Variables whose values are in the template. */
  readonly variables: Readonly<Record<string, string>>;
  /** Variables whose values are in Secrets Manager. */
  readonly secrets: readonly string[];
}

const STACK = /^[A-Za-z][A-Za-z0-9-]{0,63}$/;
const VARIABLE = /^[A-Za-z]\w+$/;
/** Variables that the template or Lambda sets. */
const RESERVED =
  /^(TEMPORAL_(ADDRESS|NAMESPACE|API_KEY)|CADRE_ARTIFACTS|BUILT_AT|AWS_((DEFAULT_)?REGION|ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN))$/;

/** Throws InputInvalid, or ModelUnknown if `CADRE_MODEL` is not valid. */
export function stackSettings(
  { stack = defaultName(), env = [], secret = [] }: StackFlags,
  environment: Environment = process.env,
): StackSettings {
  if (!STACK.test(stack))
    throw inputInvalid('--stack', 'a letter and up to 63 letters, digits or "-"', stack);
  const given = Object.fromEntries(env.map(parseAssignment));
  for (const name of secret) {
    checkName('--secret', 'NAME', name);
    if (Object.hasOwn(given, name))
      throw inputInvalid('--secret', 'a variable that --env does not set', name);
  }
  const model = chosenModel({ ...environment, ...given });
  const implied = providerVariables(model, environment).filter((name) => !Object.hasOwn(given, name));
  return {
    name: stack,
    variables: { ...(model === undefined ? {} : { CADRE_MODEL: model }), ...given },
    secrets: [...new Set(['TEMPORAL_API_KEY', ...implied, ...secret])],
  };
}

function defaultName(): string {
  const name = basename(process.cwd()).replace(/[^A-Za-z0-9]+/g, '-');
  return (STACK.test(name) ? name : `cadre-${name}`).slice(0, 64);
}

function parseAssignment(assignment: string): readonly [string, string] {
  const [, name = '', value = ''] = /^([^=]*)=(.*)$/s.exec(assignment) ?? [];
  checkName('--env', 'NAME=VALUE', name);
  if (name === 'CADRE_LEDGER' && isPostgresAddress(value))
    throw new CadreError(
      'InputInvalid',
      `${POSTGRES_UNSUPPORTED}. Remove --env ${name} to use the stack's bucket`,
    );
  if (name.startsWith('CADRE_') && isPostgresAddress(value))
    throw new CadreError(
      'InputInvalid',
      `Expected --env ${name} without a database's address, because the template would contain its password. Use --secret ${name}`,
    );
  return [name, value];
}

function checkName(flag: string, form: string, name: string): void {
  // The message omits the argument, because it may contain a secret.
  if (!VARIABLE.test(name)) {
    throw new CadreError(
      'InputInvalid',
      `Expected ${flag} ${form}, with a name of two or more letters, digits or "_"`,
    );
  }
  if (RESERVED.test(name)) throw inputInvalid(flag, 'a variable that the stack does not already set', name);
}

/** Returns the variables with the key and address of the model's provider, if they are required or set. */
function providerVariables(model: string | undefined, environment: Environment): string[] {
  if (model === undefined) return [];
  const provider = PROVIDERS[model.split('/')[0] as keyof typeof PROVIDERS];
  if (!('keyFrom' in provider)) return [];
  const { keyFrom, urlFrom } = provider;
  const hasOwnUrl = Boolean(environment[urlFrom]) || !('url' in provider);
  return [...(environment[keyFrom] || !hasOwnUrl ? [keyFrom] : []), ...(hasOwnUrl ? [urlFrom] : [])];
}
