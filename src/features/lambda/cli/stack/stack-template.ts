/**
 * The CloudFormation template of a built function.
 *
 * 1. Each build and each change of a function's parameter publishes a version. Earlier versions are kept,
 *    because running tasks stay on them.
 * 2. The template refers to secrets and never contains their values.
 * 3. The roles grant access only to the resources of this stack.
 */
import type { Architecture } from '../../worker/build-function';
import type { StackSettings } from './stack-settings';

/** Lambda supports this runtime until April 2029. */
export const RUNTIME = 'nodejs26.x';

export interface StackCode {
  /** Folder of the function, relative to the template. */
  readonly path: string;
  readonly arch: Architecture;
  readonly builtAt: string;
}

/** Accounts from which Temporal Cloud invokes functions, as listed in Temporal's guide to AWS Lambda. */
const CLOUD_ACCOUNTS = ['902542641901', '160190466495', '819232936619', '829909441867', '354116250941'];

const PARAMETERS = {
  TemporalAddress: { Type: 'String', MinLength: 1, Description: 'HOST:PORT of the Temporal server' },
  TemporalNamespace: { Type: 'String', MinLength: 1, Description: 'Temporal namespace' },
  UseApiKey: {
    Type: 'String',
    AllowedValues: ['true', 'false'],
    Default: 'true',
    Description: 'Whether the function receives TEMPORAL_API_KEY from the secret',
  },
  TemporalPrincipals: {
    Type: 'CommaDelimitedList',
    Default: CLOUD_ACCOUNTS.map((account) => `arn:aws:iam::${account}:role/wci-lambda-invoke`).join(','),
    Description: 'IAM roles of the Temporal server. The default is Temporal Cloud',
  },
  Memory: { Type: 'Number', Default: 1024, MinValue: 512, MaxValue: 10_240, Description: 'Memory in MB' },
  Timeout: {
    Type: 'Number',
    Default: 600,
    MinValue: 15,
    MaxValue: 900,
    Description: 'Time limit in seconds',
  },
};

const RETAINED = { DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' };
const ARTIFACTS = sub('s3://${Bucket}/cadre?region=${AWS::Region}');
/** The UUID in the stack's id. It is unique, and stays the same across updates. */
const EXTERNAL_ID = { 'Fn::Select': [2, { 'Fn::Split': ['/', { Ref: 'AWS::StackId' }] }] };

const BUCKET = {
  Type: 'AWS::S3::Bucket',
  ...RETAINED,
  Properties: {
    PublicAccessBlockConfiguration: {
      BlockPublicAcls: true,
      BlockPublicPolicy: true,
      IgnorePublicAcls: true,
      RestrictPublicBuckets: true,
    },
    LifecycleConfiguration: {
      Rules: [{ Id: 'ExpireLiveOutput', Status: 'Enabled', Prefix: 'cadre/streams/', ExpirationInDays: 1 }],
    },
  },
};

const LOG_GROUP = {
  Type: 'AWS::Logs::LogGroup',
  Properties: { LogGroupName: sub('/aws/lambda/${AWS::StackName}'), RetentionInDays: 30 },
};

/**
 * Workers remove a user's replaced knowledge, a save that arrives after its tenant's deletion, damaged copies, uploads
 * that a task has taken over, and their locks.
 */
const REMOVED_BY_WORKERS = ['knowledge/', 'tenant-knowledge/', 'copies/', 'owners/upload-', 'mcp-refreshes/'];

const EXECUTION_ROLE = role({ Principal: { Service: 'lambda.amazonaws.com' } }, [
  allow(['logs:CreateLogStream', 'logs:PutLogEvents'], '${LogGroup.Arn}'),
  allow(['s3:GetObject', 's3:PutObject'], '${Bucket.Arn}/cadre/*'),
  allow(['s3:DeleteObject'], ...REMOVED_BY_WORKERS.map((path) => `\${Bucket.Arn}/cadre/${path}*`)),
  // Without this permission, S3 reports a missing object as forbidden.
  allow(['s3:ListBucket'], '${Bucket.Arn}'),
]);

/** Not attached to the function, which must not delete recorded calls or the ledger. */
const DELETION_POLICY = {
  Type: 'AWS::IAM::ManagedPolicy',
  Properties: {
    Description: 'Bucket permissions for cadre delete and cadre prune',
    PolicyDocument: policy([
      allow(['s3:GetObject', 's3:PutObject', 's3:DeleteObject'], '${Bucket.Arn}/cadre/*'),
      allow(['s3:ListBucket'], '${Bucket.Arn}'),
    ]),
  },
};

const INVOCATION_ROLE = role(
  {
    Principal: { AWS: { Ref: 'TemporalPrincipals' } },
    Condition: { StringEquals: { 'sts:ExternalId': EXTERNAL_ID } },
  },
  [
    allow(['lambda:InvokeFunction', 'lambda:GetFunction'], '${Function.Arn}', '${Function.Arn}:*'),
    // GetFunction would otherwise return the variables, including the secrets.
    { Effect: 'Deny', Action: ['kms:Decrypt'], Resource: '*' },
  ],
);

const OUTPUTS = {
  Artifacts: { Description: 'CADRE_ARTIFACTS for programs that start tasks', Value: ARTIFACTS },
  DeletionPermissions: {
    Description: 'Policy for users and roles that run cadre delete or cadre prune',
    Value: { Ref: 'DeletionPermissions' },
  },
  DeployFlags: {
    Description: 'Flags for cadre deploy lambda',
    Value: {
      'Fn::Sub': ['--arn ${Version} --role ${InvocationRole.Arn} --external-id ${Id}', { Id: EXTERNAL_ID }],
    },
  },
};

export function stackTemplate(settings: StackSettings, code: StackCode): object {
  return {
    AWSTemplateFormatVersion: '2010-09-09',
    Description: 'A Cadre team on AWS Lambda. Each run of cadre build lambda overwrites this template.',
    Parameters: PARAMETERS,
    Conditions: { HasApiKey: { 'Fn::Equals': [{ Ref: 'UseApiKey' }, 'true'] } },
    Resources: {
      Bucket: BUCKET,
      LogGroup: LOG_GROUP,
      ExecutionRole: EXECUTION_ROLE,
      Function: lambdaFunction(settings, code),
      Version: {
        Type: 'AWS::Lambda::Version',
        ...RETAINED,
        Properties: {
          FunctionName: { Ref: 'Function' },
          // A new description replaces this resource, which publishes a version.
          Description: sub(
            `${code.builtAt} \${TemporalAddress} \${TemporalNamespace} \${UseApiKey} \${Memory} \${Timeout}`,
          ),
        },
      },
      InvocationRole: INVOCATION_ROLE,
      DeletionPermissions: DELETION_POLICY,
    },
    Outputs: OUTPUTS,
  };
}

function lambdaFunction(settings: StackSettings, { path, arch, builtAt }: StackCode): object {
  return {
    Type: 'AWS::Lambda::Function',
    // W3002: `Code` is a local path until `aws cloudformation package` uploads it.
    Metadata: { 'cfn-lint': { config: { ignore_checks: ['W3002'] } } },
    Properties: {
      FunctionName: { Ref: 'AWS::StackName' },
      Code: path,
      Handler: 'index.handler',
      Runtime: RUNTIME,
      Architectures: [arch === 'x64' ? 'x86_64' : 'arm64'],
      MemorySize: { Ref: 'Memory' },
      Timeout: { Ref: 'Timeout' },
      Role: { 'Fn::GetAtt': ['ExecutionRole', 'Arn'] },
      LoggingConfig: { LogGroup: { Ref: 'LogGroup' } },
      Environment: { Variables: functionVariables(settings, builtAt) },
    },
  };
}

/** Returns the function's variables. CloudFormation resolves the values that are objects. */
export function functionVariables(
  { variables, secrets }: StackSettings,
  builtAt: string,
): Record<string, string | object> {
  return {
    // With more arenas, the resident memory of a warm function keeps growing.
    MALLOC_ARENA_MAX: '1',
    ...variables,
    ...Object.fromEntries(secrets.map((name) => [name, secretReference(name)])),
    TEMPORAL_ADDRESS: { Ref: 'TemporalAddress' },
    TEMPORAL_NAMESPACE: { Ref: 'TemporalNamespace' },
    CADRE_ARTIFACTS: ARTIFACTS,
    // CloudFormation reads secrets again, and Lambda publishes, only if the function has changed.
    BUILT_AT: builtAt,
  };
}

function secretReference(name: string): object {
  const reference = sub(`{{resolve:secretsmanager:cadre/\${AWS::StackName}:SecretString:${name}}}`);
  return name === 'TEMPORAL_API_KEY'
    ? { 'Fn::If': ['HasApiKey', reference, { Ref: 'AWS::NoValue' }] }
    : reference;
}

function role(trust: object, statements: readonly object[]): object {
  return {
    Type: 'AWS::IAM::Role',
    Properties: {
      AssumeRolePolicyDocument: policy([{ Effect: 'Allow', Action: 'sts:AssumeRole', ...trust }]),
      Policies: [{ PolicyName: 'cadre', PolicyDocument: policy(statements) }],
    },
  };
}

function policy(statements: readonly object[]): object {
  return { Version: '2012-10-17', Statement: statements };
}

function allow(actions: readonly string[], ...resources: readonly string[]): object {
  return { Effect: 'Allow', Action: actions, Resource: resources.map(sub) };
}

function sub(text: string): object {
  return { 'Fn::Sub': text };
}
