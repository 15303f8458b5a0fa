/** Replaces secret values in texts. The caller decides which values are secret. */
import { isRecord } from '../values/json';

/** Shorter values, such as `1` or `debug`, are not secret and occur in ordinary text. */
const MINIMUM_LENGTH = 8;

/** Matches the names of environment variables with secret values. */
export const SECRET_NAME = /KEY|TOKEN|SECRET|PASSWORD|CREDENTIAL/i;

export class Secrets {
  /** The replacement for each secret. */
  private readonly places = new Map<string, string>();

  /**
   * Adds a secret in its plain form and as it appears in JSON. Forms with fewer than 8 characters are
   * ignored.
   */
  add(secret: string, place: string): void {
    for (const form of [secret, JSON.stringify(secret).slice(1, -1)]) {
      if (form.length >= MINIMUM_LENGTH && !this.places.has(form)) this.places.set(form, place);
    }
  }

  /** Adds a secret and its parts between spaces, such as the token after `Bearer`. */
  addParts(secret: string, place: string): void {
    for (const part of [secret, ...secret.split(/\s+/)]) this.add(part, place);
  }

  /** Length of the longest secret, in characters. 0 if there is none. */
  get length(): number {
    return Math.max(0, ...Array.from(this.places.keys(), ({ length }) => length));
  }

  /** Returns `text` with all secrets replaced. */
  hide(text: string): string {
    // Replace the longest first, because one secret may be part of another.
    const longestFirst = [...this.places].toSorted(([one], [other]) => other.length - one.length);
    return longestFirst.reduce((rest, [secret, place]) => rest.replaceAll(secret, () => place), text);
  }

  /** Returns a JSON value with all secrets replaced. */
  hideIn(value: unknown): unknown {
    if (typeof value === 'string') return this.hide(value);
    if (Array.isArray(value)) return value.map((item) => this.hideIn(item));
    if (!isRecord(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [this.hide(key), this.hideIn(item)]),
    );
  }
}
