import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

const ROOT = join(__dirname, '..', '..');

function made(): string {
  return mkdtempSync(join(tmpdir(), 'cadre-test-'));
}

/** Temporary folder of a test. */
export class TemporaryFolder {
  private current = made();

  /** Makes a new folder for each test of the file or `describe` block. Call it outside of tests. */
  static ofEachTest(): TemporaryFolder {
    const folder = new TemporaryFolder();
    afterEach(() => {
      folder.remove();
      folder.current = made();
    });
    afterAll(() => folder.remove());
    return folder;
  }

  get path(): string {
    return this.current;
  }

  /** Writes a file, and creates its folders. Returns its path. */
  write(name: string, text: string): string {
    const path = join(this.path, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  /** Writes a program for /bin/sh. */
  script(name: string, ...lines: string[]): string {
    const path = this.write(name, ['#!/bin/sh', ...lines, ''].join('\n'));
    chmodSync(path, 0o755);
    return path;
  }

  /** Installs packages like npm does: Cadre, and some packages that it depends on. */
  install(...packages: string[]): void {
    const modules = join(this.path, 'node_modules');
    mkdirSync(modules, { recursive: true });
    symlinkSync(ROOT, join(modules, 'cadre'));
    for (const name of packages) symlinkSync(join(ROOT, 'node_modules', name), join(modules, name));
  }

  removeFile(name: string): void {
    rmSync(join(this.path, name));
  }

  /** A process that is ending may still add a file. Node's own retries do not list the folder again. */
  remove(): void {
    for (let tries = 1; ; tries += 1) {
      try {
        return rmSync(this.path, { recursive: true, force: true });
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY' || tries === 50) throw error;
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
      }
    }
  }
}
