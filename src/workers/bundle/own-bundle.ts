/**
 * Caches the bundle of a project's own workflows, which `cadre build` creates. It is valid until one of its
 * files changes.
 */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buildId } from '../build-id';
import { bundleOwnWorkflows } from './own-workflows';
import { sdkVersion } from '../../client/sdk';
import { BUILT, replaceFile } from './workflow-bundle';
import type { TemporalExtensions } from '../../storage/temporal-extensions';
import { bundledModules, changesBundle } from '../extensions/bundle-extensions';
import { digest } from '../../util/digest';

interface Manifest {
  /** The source files of the bundle. */
  readonly files: readonly string[];
  /** Digest of these files, the SDK's version and Cadre's build. */
  readonly digest: string;
}

/** File extension of a module that is already a bundle. */
export const BUNDLED = '.bundle.js';

/**
 * Returns the code of the cached bundle, or of a new one if the cache is out of date. Throws like
 * {@link bundleOwnWorkflows}.
 */
export async function ownWorkflowBundle(
  workflowsPath: string | undefined,
  extensions: TemporalExtensions = {},
): Promise<string> {
  if (workflowsPath?.endsWith(BUNDLED)) return readFile(workflowsPath, 'utf8');
  const file = fileOf(workflowsPath, extensions);
  try {
    const { files, digest: known } = JSON.parse(await readFile(`${file}on`, 'utf8')) as Manifest;
    if ((await digestOf(files)) === known) return await readFile(file, 'utf8');
  } catch {
    // There is no cached bundle, or one of its source files is gone.
  }
  return (await bundleOwnWorkflows(workflowsPath, extensions)).code;
}

/** Bundles a project's own workflows and stores the bundle in the installed package. Returns its file. */
export async function buildOwnWorkflowBundle(
  workflowsPath: string | undefined,
  extensions: TemporalExtensions = {},
): Promise<string> {
  const { code, files } = await bundleOwnWorkflows(workflowsPath, extensions);
  const file = fileOf(workflowsPath, extensions);
  const manifest: Manifest = { files, digest: await digestOf(files) };
  await replaceFile(file, code);
  await replaceFile(`${file}on`, JSON.stringify(manifest));
  return file;
}

function fileOf(workflowsPath: string | undefined, extensions: TemporalExtensions): string {
  const plugins = extensions.plugins?.map(({ name }) => name);
  const added = changesBundle(extensions) ? JSON.stringify([bundledModules(extensions), plugins]) : '';
  return join(BUILT, `own-${digest(`${workflowsPath}${added}`, 16)}.js`);
}

async function digestOf(files: readonly string[]): Promise<string> {
  const hash = createHash('sha256').update(`${sdkVersion()} ${buildId()}`);
  const contents = await Promise.all(files.map((file) => readFile(file)));
  for (const [index, content] of contents.entries())
    hash.update(`\n${files[index]} ${content.length}\n`).update(content);
  return hash.digest('hex');
}
