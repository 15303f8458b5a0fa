import { CadreError } from '../../core/failures';

/** The error of a request to Temporal, with the remedy for its cause. One failure type has several causes. */
export class ServerError extends CadreError {
  readonly #remedy: string | undefined;

  constructor(
    type: 'AccessDenied' | 'ServerUnreachable',
    message: string,
    { cause, fix }: { readonly cause: unknown; readonly fix?: string },
  ) {
    super(type, message, { cause });
    this.#remedy = fix;
  }

  /** A step must not fail for good, and be undone, while an operator replaces a key. */
  override get retryable(): boolean {
    return true;
  }

  override get fix(): string {
    return this.#remedy ?? super.fix;
  }
}
