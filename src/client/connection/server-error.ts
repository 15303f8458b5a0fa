import { CadreError } from '../../core/errors/failures';
import { SERVICE_ERROR } from '../../util/sdk-internals/sdk-client';

/** The error of a request to Temporal, with the remedy for its cause. One failure type has several causes. */
export class ServerError extends CadreError {
  readonly #remedy: string | undefined;

  constructor(
    type: 'AccessDenied' | 'ServerUnreachable' | 'CallInvalid',
    message: string,
    { cause, fix }: { readonly cause: unknown; readonly fix?: string },
  ) {
    super(type, message, { cause });
    this.#remedy = fix;
  }

  /** Returns this error. Programs that catch `original` as a `ServiceError` also catch this one. */
  replacing(original: unknown): this {
    const isServiceError = original instanceof Error && Reflect.get(original, SERVICE_ERROR) === true;
    return isServiceError ? Object.defineProperty(this, SERVICE_ERROR, { value: true }) : this;
  }

  /** A step must not fail for good, and be undone, while an operator replaces a key. */
  override get retryable(): boolean {
    return true;
  }

  override get fix(): string {
    return this.#remedy ?? super.fix;
  }
}
