import { basename, join, relative, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { ARCHITECTURES, type Architecture, buildFunction } from '../../workers/function/build-function';
import { installRuntime } from '../../workers/runtime';
import type { Execute } from '../execute';
import { EXIT } from '../exit';
import { logLevel } from '../log-level';
import type { Output } from '../output';

interface BuildLambdaFlags {
  readonly out: string;
  readonly arch: Architecture;
  readonly json?: boolean;
}

/** Size limits of AWS Lambda for a function that is uploaded as a ZIP file, in bytes. */
const ZIPPED_MAXIMUM = 50 * 1024 * 1024;
const UNZIPPED_MAXIMUM = 250 * 1024 * 1024;

export function buildLambdaCommand(build: Command, execute: Execute): void {
  build
    .command('lambda')
    .description('bundle an AWS Lambda function into a folder that can be zipped and uploaded')
    .argument('<file>', 'module that exports `handler`, such as lambda.ts')
    .option('--out <folder>', 'folder for the function', 'build/lambda')
    .addOption(new Option('--arch <arch>', 'processor of the function').choices(ARCHITECTURES).default('x64'))
    .option('--json', 'write JSON to standard output, and everything else to standard error')
    .action((file: string, flags: BuildLambdaFlags) =>
      execute({ ...build.opts(), ...flags }, (output) => buildLambda(file, flags, output)),
    );
}

async function buildLambda(file: string, { out, arch }: BuildLambdaFlags, output: Output): Promise<number> {
  // The bundler of workflows logs through the SDK's runtime.
  installRuntime(logLevel('WARN'));
  output.line('Bundling the function: up to half a minute.');
  const built = await buildFunction(file, resolve(out), arch);
  const { folder, compiledFor, bytes, zippedBytes } = built;
  const at = relative(process.cwd(), folder) || '.';
  const done = output.paint('green', '✓');
  output.line(`${done} function for ${arch} in ${at}: ${megabytes(zippedBytes)} zipped (AWS allows 50 MB)`);
  output.line(`  and ${megabytes(bytes)} unzipped (250 MB)`);
  const warning = output.paint('yellow', '!');
  if (zippedBytes > ZIPPED_MAXIMUM || bytes > UNZIPPED_MAXIMUM)
    output.line(`${warning} This is too large for AWS. Remove dependencies, or deploy a container image.`);
  if (compiledFor === undefined) {
    output.line(
      `${warning} Its code is not compiled, so it needs 0.1 s more to start. To have it compiled, build it on Linux on ${arch}.`,
    );
  }
  const zip = `${basename(folder)}.zip`;
  output.line();
  output.line(`Next, with the runtime ${compiledFor ?? 'nodejs22.x'} and the handler index.handler:`);
  output.line(`  (cd ${at} && zip -qr ../${zip} .)`);
  output.line(
    `  aws lambda update-function-code --function-name NAME --zip-file fileb://${join(at, '..', zip)} --publish`,
  );
  output.line('  npx cadre deploy lambda --arn ARN');
  output.value({ ...built, arch });
  return EXIT.done;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1024 / 1024).toFixed(1)} MB`;
}
