/** Names of the configuration file, by precedence. */
export const CONFIG_FILES: readonly string[] = [
  'cadre.config.ts',
  'cadre.config.js',
  'cadre.config.mjs',
  'cadre.config.cjs',
];
