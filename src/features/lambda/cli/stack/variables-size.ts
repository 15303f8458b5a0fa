/** Checks the variables of a function against Lambda's limit, which AWS only checks during the deployment. */
import { CadreError } from '../../../../core/errors/failures';
import type { Environment } from '../../../../storage/folders';
import type { StackSettings } from './stack-settings';
import { functionVariables } from './stack-template';

/** Lambda measures all names and values as one JSON object, in bytes. */
const LIMIT = 4096;
const ADVICE = 'Move large values to a file with --include, or read large secrets in your code.';

/**
 * Throws InputInvalid if the variables are too large whatever the secrets are. Returns a warning if they are too
 * large with the values in `environment`, which may differ from those in Secrets Manager.
 */
export function checkVariablesSize(
  settings: StackSettings,
  environment: Environment = process.env,
): string | undefined {
  const variables = Object.entries(functionVariables(settings, new Date().toISOString()));
  const least = variables
    // A parameter of the stack can leave this variable out.
    .filter(([name]) => name !== 'TEMPORAL_API_KEY')
    .map(([name, value]): Variable => [name, typeof value === 'string' ? value : '']);
  if (sizeOf(least) > LIMIT) {
    const expected = `Expected the function's variables to have at most ${LIMIT} bytes, Lambda's limit`;
    throw new CadreError('InputInvalid', `${expected}, got at least ${describe(least)}. ${ADVICE}`);
  }
  // CloudFormation names the bucket after the stack, in up to 63 characters.
  const bucket = `${settings.name}-bucket-${'x'.repeat(12)}`.slice(0, 63);
  const values: Environment = {
    ...environment,
    CADRE_ARTIFACTS: `s3://${bucket}/cadre?region=${environment['AWS_REGION'] ?? ''}`,
  };
  const likely = variables.map(
    ([name, value]): Variable => [name, typeof value === 'string' ? value : (values[name] ?? '')],
  );
  if (sizeOf(likely) <= LIMIT) return undefined;
  return `Lambda allows ${LIMIT} bytes of variables. With the values in this shell, the function has about ${describe(likely)}. ${ADVICE}`;
}

type Variable = readonly [name: string, value: string];

function sizeOf(variables: readonly Variable[]): number {
  return Buffer.byteLength(JSON.stringify(Object.fromEntries(variables)));
}

/** Returns the size and the name of the largest variable, but no value. */
function describe(variables: readonly Variable[]): string {
  const [[largest] = ['']] = variables.toSorted((a, b) => sizeOf([b]) - sizeOf([a]));
  return `${sizeOf(variables)}; the largest is ${largest}`;
}
