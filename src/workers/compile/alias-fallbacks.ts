/** Makes jiti, esbuild and webpack try {@link ProjectAliases} for an import that they cannot resolve. */
import type { BundleOptions } from '@temporalio/worker';
import type { Plugin } from 'esbuild';
import type { Jiti } from 'jiti' with { 'resolution-mode': 'import' };
import { ProjectAliases } from './project-aliases';
import { listTsconfigFiles } from './tsconfig';

type WebpackConfig = ReturnType<NonNullable<BundleOptions['webpackConfigHook']>>;
type WebpackPlugin = NonNullable<WebpackConfig['plugins']>[number];
type Load = (specifier: string, ...options: unknown[]) => unknown;

const MODULE = 'cadre:aliases';
/** Comments and directives, such as `"use strict";`, which must stay at the start of a module. */
const PROLOGUE = /^(?:\s|\/\/.*|\/\*[^]*?\*\/|(["'])[\w ]*\1;)*/;

/** Returns the virtual modules that the code of {@link addAliasFallback} needs. */
export function createAliasModules(aliases: ProjectAliases): Record<string, unknown> {
  const wrapLoaders = (jiti: Jiti, importer: string): unknown[] => {
    const select = (specifier: string): string => {
      const alias = aliases.resolve(specifier, importer);
      if (alias === undefined || specifier in (jiti.options.virtualModules ?? {})) return specifier;
      return jiti.esmResolve(specifier, { try: true }) ? specifier : alias;
    };
    const wrap =
      (load: unknown): Load =>
      (specifier, ...options) =>
        (load as Load)(select(specifier), ...options);
    const resolve = Object.assign(wrap(jiti.resolve), jiti.resolve);
    return [
      Object.assign(wrap(jiti), jiti, { resolve }),
      wrap(jiti.import.bind(jiti)),
      wrap(jiti.esmResolve.bind(jiti)),
    ];
  };
  return { [MODULE]: { wrapLoaders } };
}

/** Adds a statement to a module that jiti has compiled. Its functions and line numbers stay the same. */
export function addAliasFallback(code: string): string {
  const statement = `[require, jitiImport, jitiESMResolve] = require("${MODULE}").wrapLoaders(require, module.filename);`;
  return code.replace(PROLOGUE, (prologue) => prologue + statement);
}

export function createEsbuildFallback(): Plugin {
  return {
    name: 'project-aliases',
    setup(bundler) {
      const aliases = new ProjectAliases();
      bundler.onResolve({ filter: /^[^.]/, namespace: 'file' }, async (request) => {
        const { path, importer, kind, resolveDir } = request;
        // Plugins mark their own requests. Answering them would never end.
        if (request.pluginData !== undefined) return undefined;
        const alias = aliases.resolve(path, importer);
        if (alias === undefined) return undefined;
        const options = { importer, kind, resolveDir, pluginData: aliases };
        const { errors } = await bundler.resolve(path, options);
        return errors.length === 0 ? undefined : bundler.resolve(alias, options);
      });
    },
  };
}

export function createWebpackFallback(): WebpackPlugin {
  const aliases = new ProjectAliases();
  return (compiler) =>
    compiler.hooks.normalModuleFactory.tap('cadre', (factory) =>
      factory.hooks.beforeResolve.tapPromise('cadre', async (data) => {
        const { context, contextInfo, request, resolveOptions, dependencyType } = data;
        const alias = aliases.resolve(request, contextInfo.issuer);
        if (alias === undefined) return;
        const resolver = factory.getResolver('normal', { ...resolveOptions, dependencyType });
        const error = await new Promise((done) => resolver.resolve(contextInfo, context, request, {}, done));
        if (!error) return;
        data.request = alias;
        // A cached bundle is outdated if one of these files changes.
        data.fileDependencies.addAll(listTsconfigFiles([contextInfo.issuer]));
      }),
    );
}
