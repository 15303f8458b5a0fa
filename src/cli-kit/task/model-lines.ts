import { chosenModel, modelConfigError } from '../../models/providers/providers';
import type { LoadedConfig } from '../../assembly/config';
import type { Output } from '../output';
import { withEnvFileHint } from '../../util/env/env-file';

/** Writes which model the embedded agents use. Writes nothing for a configured team. */
export function writeModel({ file }: LoadedConfig, output: Output): void {
  if (file !== undefined) return;
  const model = chosenModel();
  output.line(
    model === undefined
      ? withEnvFileHint('Embedded agents (no model); set CADRE_MODEL=provider/model to use one')
      : `Model ${model}`,
  );
}

/** Warns if the configuration of that model is incomplete. */
export function warnModelConfig({ file }: LoadedConfig, output: Output): void {
  const model = file === undefined ? chosenModel() : undefined;
  const problem = model === undefined ? undefined : modelConfigError(model);
  if (problem === undefined) return;
  output.warn(`${model} cannot be used: ${problem.message}. The embedded agents work without it.`);
  output.line(`  → ${problem.fix}`);
}
