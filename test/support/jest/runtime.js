/** Jest's runtime, except that test files share packages, and that a worker compiles each module once. */
const { isBuiltin } = require('node:module');
const { sep } = require('node:path');
const { default: Runtime } = require('jest-runtime');
const { requirePackage } = require('./realm');

const conditions = ['require', 'default', 'node', 'node-addons'];
const compiled = new Map();

/** Jest's own packages hold the state of one test file. */
function isShared(file) {
  return file.includes(`${sep}node_modules${sep}`) && !/node_modules[\\/](@?jest|expect)/.test(file);
}

module.exports = class extends Runtime {
  constructor(config, environment, resolver, ...rest) {
    super(config, environment, resolver, ...rest);
    this.resolvePackage = (from, name) => resolver.resolveModule(from, name, { conditions });
    // `executor` is private to Jest, whose version is locked.
    const compile = this.executor.compile.bind(this.executor);
    this.executor.compile = (source, filename) => {
      if (compiled.get(filename)?.source !== source)
        compiled.set(filename, { source, run: compile(source, filename) });
      return compiled.get(filename).run;
    };
  }

  requireModule(from, name, options, isActual) {
    if (name !== undefined && !options?.isInternalModule && !isBuiltin(name) && name[0] !== '.') {
      const file = this.resolvePackage(from, name);
      if (isShared(file)) return requirePackage(file, this.resolvePackage);
    }
    return super.requireModule(from, name, options, isActual);
  }
};
