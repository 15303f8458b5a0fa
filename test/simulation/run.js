// Runs the simulation on the sources. It needs its own process, because it replaces the clock.
//   --schedules N [--from SCENARIO]   prints a report; `--scenarios N` also limits the number of scenarios
//   --seed SEED                       prints the trace of one schedule
//   --endings N                       prints how the rows of the first N scenarios end without faults
const { readFileSync } = require('node:fs');
const { transformSync } = require('@swc/core');

const OPTIONS = { jsc: { parser: { syntax: 'typescript' }, target: 'es2022' }, module: { type: 'commonjs' } };

require.extensions['.ts'] = (loaded, path) =>
  loaded._compile(transformSync(readFileSync(path, 'utf8'), OPTIONS).code, path);

const { simulate } = require('./simulate.ts');

// Stack traces of scripted failures only cost time.
Error.stackTraceLimit = 0;
void simulate((line) => process.stdout.write(`${line}\n`)).then((holds) => {
  process.exitCode = holds ? 0 : 1;
});
