// The base class of Ringlet's errors.

/**
 * The error that Ringlet throws. Branch on `code`, which is stable. The message explains what
 * happened and what to do, and `cause` holds the underlying error, if any.
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: The interface adds only an optional property.
export class RingletError extends Error {
  /**
   * A stable upper-case code, such as `CAP_TRUNCATED`. Messages may change between versions, but
   * codes do not.
   */
  readonly code: string;

  constructor(code: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }

  override get name(): string {
    return this.constructor.name;
  }
}

// A field of the class would show up as undefined in the log of every other error.
export interface RingletError {
  /** The name of the command in upper case, if the error comes from a call such as execute(). */
  readonly command?: string;
}

/** Returns the message of an error, or any other thrown value as a string. */
export const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** Returns true for a RingletError with this code. */
export const hasCode = (error: unknown, code: string): error is RingletError =>
  error instanceof RingletError && error.code === code;
