import { compileFunction } from 'node:vm';
import * as version6 from 'ai';
import { buildSync } from 'esbuild';

let version7: unknown;

/** Returns the package `ai`, without types, so that one test serves both versions. Jest cannot load version 7 unless it is bundled. */
// oxlint-disable-next-line typescript/no-explicit-any -- the settings of the two versions have no common type.
export function loadSdk(version: 6 | 7): any {
  if (version === 6) return version6;
  if (version7 !== undefined) return version7;
  const { outputFiles } = buildSync({
    stdin: { contents: "export * from 'ai-7'", resolveDir: __dirname },
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    logLevel: 'error',
  });
  const loaded = { exports: {} };
  compileFunction(outputFiles[0]?.text ?? '', ['module', 'require'], { parsingContext: globalThis })(
    loaded,
    require,
  );
  return (version7 = loaded.exports);
}
