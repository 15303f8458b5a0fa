import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ScoreFunction, Scorer } from '../client/evaluation-options';
import { failureInfo } from '../../../core/errors/failure-info';
import { CadreError, inputInvalid } from '../../../core/errors/failures';
import { importModule } from '../../../workers/compile/load-module';

export interface ScorerFlags {
  readonly scorer?: string;
  readonly field?: readonly string[];
  readonly judge?: string;
}

/** Returns undefined for the default scorer. Throws InputInvalid. */
export async function scorerOf({ scorer, field, judge }: ScorerFlags): Promise<Scorer | undefined> {
  if (
    [scorer === 'fields' && field ? undefined : scorer, field, judge].filter((one) => one !== undefined)
      .length > 1
  )
    throw new CadreError('InputInvalid', 'An evaluation has one scorer: choose --scorer, --field or --judge');
  if (judge !== undefined) return { judge };
  if (field !== undefined) return { fields: field };
  return scorer === undefined || scorer === 'exact' || scorer === 'fields' ? scorer : importScorer(scorer);
}

async function importScorer(file: string): Promise<ScoreFunction> {
  if (!existsSync(file)) throw inputInvalid('--scorer', 'exact, fields, or the path of a module', file);
  const { exports } = await importModule(resolve(file)).catch((cause: unknown) => {
    throw new CadreError('InputInvalid', `Cannot load ${file}: ${failureInfo(cause).message}`, { cause });
  });
  const scorer = (exports as { default?: unknown } | undefined)?.default ?? exports;
  if (typeof scorer === 'function') return scorer as ScoreFunction;
  throw inputInvalid(`the default export of ${file}`, 'a function', scorer);
}
