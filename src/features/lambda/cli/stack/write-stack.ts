/** Writes the template of a built function, and returns the shell commands that deploy it. */
import { writeFile } from 'node:fs/promises';
import { basename, relative } from 'node:path';
import type { Architecture } from '../../worker/build-function';
import type { StackSettings } from './stack-settings';
import { RUNTIME, stackTemplate } from './stack-template';

export interface WrittenStack {
  /** Path of the template. It is next to the function's folder, so that it is not uploaded with it. */
  readonly template: string;
  readonly runtime: string;
  /** `setup` runs once, and `deploy` after each build. */
  readonly commands: Readonly<Record<'setup' | 'deploy', readonly string[]>>;
}

export async function writeStack(
  settings: StackSettings,
  folder: string,
  arch: Architecture,
): Promise<WrittenStack> {
  const template = `${folder}.template.json`;
  const content = stackTemplate(settings, {
    path: basename(folder),
    arch,
    builtAt: new Date().toISOString(),
  });
  await writeFile(template, `${JSON.stringify(content, undefined, 2)}\n`);
  return { template, runtime: RUNTIME, commands: commandsOf(settings, template, `${folder}.packaged.yaml`) };
}

function commandsOf(
  { name, secrets }: StackSettings,
  template: string,
  packaged: string,
): WrittenStack['commands'] {
  const codeBucket =
    'CODE=cadre-code-$(aws sts get-caller-identity --query Account --output text)-${AWS_REGION:?}';
  const output = (key: string): string =>
    `$(aws cloudformation describe-stacks --stack-name ${name} --query "Stacks[0].Outputs[?OutputKey=='${key}'].OutputValue" --output text)`;
  return {
    setup: [
      codeBucket,
      'aws s3 mb "s3://$CODE"',
      // The pipe keeps the values out of the shell's history and the process list.
      `node -p 'JSON.stringify(process.env, ${JSON.stringify(secrets)})' | aws secretsmanager create-secret --name cadre/${name} --secret-string file:///dev/stdin`,
    ],
    deploy: [
      codeBucket,
      `aws cloudformation package --template-file ${shellPath(template)} --s3-bucket "$CODE" --output-template-file ${shellPath(packaged)}`,
      `aws cloudformation deploy --template-file ${shellPath(packaged)} --stack-name ${name} --capabilities CAPABILITY_IAM --parameter-overrides TemporalAddress="$TEMPORAL_ADDRESS" TemporalNamespace="$TEMPORAL_NAMESPACE"`,
      `export CADRE_ARTIFACTS="${output('Artifacts')}"`,
      `npx --no-install cadre deploy lambda ${output('DeployFlags')}`,
    ],
  };
}

function shellPath(file: string): string {
  const path = relative(process.cwd(), file);
  return /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`;
}
