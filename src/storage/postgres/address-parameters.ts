import { CadreError } from '../../core/errors/failures';

/** The query of a PostgreSQL address. It notes which parameters were read, so that none is ignored silently. */
export class AddressParameters {
  readonly warnings: string[] = [];
  private readonly readNames = new Set<string>();

  constructor(
    private readonly variable: string,
    private readonly query: URLSearchParams,
  ) {}

  /** Returns the last value, like libpq and the driver. An empty value counts as none. */
  read(name: string): string | undefined {
    this.readNames.add(name);
    return this.peek(name);
  }

  /** Returns the first value, which counts for Cadre's own parameters. */
  readFirst(name: string): string | undefined {
    this.readNames.add(name);
    if (new Set(this.query.getAll(name)).size > 1)
      this.warnings.push(`Cadre uses only the first \`${name}\` in ${this.variable}. Remove the others.`);
    return this.query.get(name) ?? undefined;
  }

  /** Returns the parameter or, without it, `fallback`. Throws InputInvalid if that is not one of `choices`. */
  readChoice<const Choice extends string>(
    name: string,
    choices: readonly Choice[],
    fallback?: string,
  ): Choice | undefined {
    const value = this.read(name) ?? fallback;
    if (!value) return undefined;
    const choice = choices.find((one) => one === value);
    if (choice !== undefined) return choice;
    throw this.invalid(`to have one of ${choices.join(', ')} as \`${name}\`, got ${this.quote(value)}`);
  }

  peek(name: string): string | undefined {
    return this.query.getAll(name).at(-1) || undefined;
  }

  wasRead(name: string): boolean {
    return this.readNames.has(name);
  }

  listUnread(): string[] {
    return [...new Set(this.query.keys())].filter((name) => !this.wasRead(name));
  }

  /** Formats a name or a value for a message, unless it may be part of an unescaped password. */
  quote(text: string): string {
    const mayBeSecret = this.query.has('password') || [...this.query].flat().join().includes('@');
    const isShown = /^[\w.-]{1,40}$/.test(text) && (!mayBeSecret || this.wasRead(text));
    return isShown ? `\`${text}\`` : 'a text that is not shown';
  }

  warn(name: string, remedy: string): void {
    this.warnings.push(`Cadre ignores ${this.quote(name)} in ${this.variable}. ${remedy}.`);
  }

  invalid(expected: string): CadreError {
    return new CadreError('InputInvalid', `Expected ${this.variable} ${expected}`);
  }
}
