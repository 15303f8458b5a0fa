/** Evaluates the role that `cadre build lambda` generates for the function. */
import { stackSettings } from '../../src/features/lambda/cli/stack/stack-settings';
import { stackTemplate } from '../../src/features/lambda/cli/stack/stack-template';
import type { S3Policy } from './s3-policy';

interface Statement {
  readonly Effect: string;
  readonly Action: readonly string[];
  readonly Resource: readonly { readonly 'Fn::Sub': string }[];
}

interface Role {
  readonly Properties: {
    readonly Policies: readonly { readonly PolicyDocument: { Statement: Statement[] } }[];
  };
}

const { Resources } = stackTemplate(stackSettings({ stack: 'shop' }, {}), {
  path: 'lambda',
  arch: 'x64',
  builtAt: 'today',
}) as {
  Resources: { ExecutionRole: Role };
};
const STATEMENTS = Resources.ExecutionRole.Properties.Policies.flatMap((one) => one.PolicyDocument.Statement);

export const isAllowedForFunction: S3Policy = (action, key) => {
  const resource = `\${Bucket.Arn}${key === '' ? '' : `/${key}`}`;
  const matching = STATEMENTS.filter(
    ({ Action, Resource }) =>
      Action.some((one) => matches(one, action)) && Resource.some((one) => matches(one['Fn::Sub'], resource)),
  );
  return matching.length > 0 && matching.every(({ Effect }) => Effect === 'Allow');
};

function matches(pattern: string, text: string): boolean {
  return new RegExp(`^${pattern.replace(/[${}.]/g, '\\$&').replaceAll('*', '.*')}$`).test(text);
}
