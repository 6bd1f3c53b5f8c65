/**
 * The errors that collections throw. Each has a stable `code` and says whether a write took effect.
 */
import { RingletError } from "../base/errors.ts";
import type { GroupError } from "../group/error.ts";
import { describeIssue, type SchemaIssue } from "./standard-schema.ts";

/**
 * The effect of a failed write.
 *
 * - "none": nothing was changed, and nothing will be.
 * - "unknown": the write may have been applied or may be applied later, but at most once.
 */
export type Outcome = "none" | "unknown";

export interface CollectionErrorOptions extends ErrorOptions {
  /**
   * The argument of the failed call, an array if there were several, or undefined if there were
   * none.
   */
  readonly value?: unknown;
}

/** The base class of all collection errors. Check `outcome` before you retry a write. */
export abstract class CollectionError extends RingletError {
  readonly outcome: Outcome;
  /**
   * The argument of the failed call, or an array if there were several. Use it to retry or save the
   * write.
   */
  readonly value: unknown;

  constructor(code: string, message: string, outcome: Outcome, options: CollectionErrorOptions) {
    super(code, message, options);
    this.outcome = outcome;
    this.value = options.value;
  }
}

/** COLLECTION_OFFLINE: this node cannot reach a leader of the group. */
export class OfflineError extends CollectionError {
  constructor(options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_OFFLINE",
      "this node cannot reach a leader of the collection's group; nothing was changed. Wait for when.online() and try again.",
      "none",
      options,
    );
  }
}

/** COLLECTION_BUSY: too many writes from this node are already pending. */
export class BusyError extends CollectionError {
  constructor(options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_BUSY",
      "this node has too many pending writes; nothing was changed. Wait for some of them to complete, then try again.",
      "none",
      options,
    );
  }
}

/** COLLECTION_TOO_MANY: the group has reached its maximum number of collections. */
export class TooManyError extends CollectionError {
  constructor(options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_TOO_MANY",
      "the group has reached its limit of collections (--group-max-collections); nothing was changed. Store related values in one map, or raise the limit.",
      "none",
      options,
    );
  }
}

/**
 * COLLECTION_OUTCOME_UNKNOWN: the write was sent, but its result did not arrive, for example
 * because the leader failed.
 */
export class UnknownOutcomeError extends CollectionError {
  constructor(options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_OUTCOME_UNKNOWN",
      "the group did not reply: the write may have been applied or may be applied later, but never twice. Check with a linearizable read before you try again.",
      "unknown",
      options,
    );
  }
}

/** COLLECTION_ENCODING: the collection's codec cannot encode the value. */
export class EncodingError extends CollectionError {
  constructor(codec: string, options: CollectionErrorOptions & { readonly cause: unknown }) {
    const wrong = options.cause instanceof Error ? options.cause.message : String(options.cause);
    super(
      "COLLECTION_ENCODING",
      `${codec} cannot encode the value: ${wrong}. Nothing was changed.`,
      "none",
      options,
    );
  }
}

/** COLLECTION_DECODING: the codec cannot decode a stored value. `value` holds the stored bytes. */
export class DecodingError extends CollectionError {
  constructor(codec: string, options: CollectionErrorOptions) {
    super(
      "COLLECTION_DECODING",
      `${codec} cannot decode a value in the collection. The stored bytes are unchanged. Write the value again to replace them.`,
      "none",
      options,
    );
  }
}

/** COLLECTION_VALIDATION: the schema rejected the value. `issues` lists the reasons. */
export class ValidationError extends CollectionError {
  readonly issues: readonly SchemaIssue[];

  constructor(issues: readonly SchemaIssue[], options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_VALIDATION",
      `the value does not match the schema: ${issues.map(describeIssue).join("; ")}. Nothing was changed.`,
      "none",
      options,
    );
    this.issues = issues;
  }
}

/** COLLECTION_BAD_INDEX: a list index is not a non-negative integer. */
export class BadIndexError extends CollectionError {
  constructor(index: unknown, options: CollectionErrorOptions) {
    super(
      "COLLECTION_BAD_INDEX",
      `${String(index)} is not a valid list index: use a non-negative integer. Nothing was changed.`,
      "none",
      options,
    );
  }
}

/** COLLECTION_BAD_VERSION: the `from` option of changes() is not a valid version. */
export class BadVersionError extends CollectionError {
  constructor(version: unknown) {
    super(
      "COLLECTION_BAD_VERSION",
      `changes cannot be followed from ${typeof version === "object" ? "an object" : String(version)}: pass a version that the collection has returned, 0 for all changes, or no version for future changes only.`,
      "none",
      { value: version },
    );
  }
}

/** COLLECTION_BAD_OPTION: an option is unknown or has an invalid value. */
export class BadOptionError extends CollectionError {
  constructor(cause: Error) {
    super("COLLECTION_BAD_OPTION", `${cause.message}. Nothing was changed.`, "none", { cause });
  }
}

/** COLLECTION_TOO_LARGE: the write exceeds the size limit of the collection or of its group. */
export class TooLargeError extends CollectionError {
  /**
   * `limit` says whose limit was exceeded. `size` is undefined if only the member that rejected the
   * write knows the sizes.
   */
  constructor(
    limit: "collection" | "group",
    size: { readonly bytes: number; readonly maxBytes: number } | undefined,
    options: CollectionErrorOptions = {},
  ) {
    const bytes = size === undefined ? "" : ` (${size.bytes} bytes)`;
    const most = size === undefined ? "" : ` of ${size.maxBytes} bytes`;
    const [exceeded, remedy] =
      limit === "collection"
        ? [`the collection's limit${most}`, "maxEntryBytes in its definition"]
        : [
            `the group's limit${most}`,
            "--group-max-command (groupMaxCommand) on the nodes that write, or the group's maxCommandBytes option",
          ];
    super(
      "COLLECTION_TOO_LARGE",
      `the write${bytes} exceeds ${exceeded}; nothing was changed. Split it into smaller writes, or raise ${remedy}.`,
      "none",
      options,
    );
  }
}

/** COLLECTION_GROUP: this node cannot use the collection's group. The message gives the reason. */
export class GroupUnusableError extends CollectionError {
  constructor(options: CollectionErrorOptions & { readonly cause: GroupError }) {
    super("COLLECTION_GROUP", `${options.cause.message}.`, "none", options);
  }
}

/** COLLECTION_CLOSED: the collection or its node was closed. */
export class ClosedError extends CollectionError {
  constructor(outcome: Outcome, options: CollectionErrorOptions = {}) {
    const fate = outcome === "none" ? "nothing was changed" : "the write may have been applied";
    super(
      "COLLECTION_CLOSED",
      `the collection is closed: ${fate}. Open it again to continue.`,
      outcome,
      options,
    );
  }
}

/** COLLECTION_READ_ONLY: a write was attempted on a collection that was opened with reader(). */
export class ReadOnlyError extends CollectionError {
  constructor(options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_READ_ONLY",
      "the collection is read-only because it was opened with reader(); nothing was changed. Open it with writer().",
      "none",
      options,
    );
  }
}

/**
 * COLLECTION_TYPE_MISMATCH: a collection with this name exists, but with a different kind, type or
 * codec.
 */
export class TypeMismatchError extends CollectionError {
  constructor(name: string, options: CollectionErrorOptions) {
    super(
      "COLLECTION_TYPE_MISMATCH",
      `the collection "${name}" already exists with a different kind, type or codec; nothing was changed. All applications must define it in the same way. If its type has changed, use another name.`,
      "none",
      options,
    );
  }
}

/** COLLECTION_UNSUPPORTED: the members of the group do not support this operation. */
export class UnsupportedError extends CollectionError {
  constructor(options: CollectionErrorOptions = {}) {
    super(
      "COLLECTION_UNSUPPORTED",
      "the members of the group do not support this operation; nothing was changed. Check that all members run the same version.",
      "none",
      options,
    );
  }
}

/** COLLECTION_ABORTED: the call was aborted by its signal. `cause` is the signal's reason. */
export class AbortError extends CollectionError {
  /** `unavailableReason` explains why the group was unavailable, if that is known. */
  constructor(outcome: Outcome, options: CollectionErrorOptions, unavailableReason?: string) {
    const fate =
      outcome === "none"
        ? "Nothing was changed."
        : "The write was already proposed: it may have been applied or may be applied later, but never twice.";
    const why = unavailableReason === undefined ? "" : `: ${unavailableReason}`;
    super(
      "COLLECTION_ABORTED",
      `the call was aborted by its signal${why}. ${fate}`,
      outcome,
      options,
    );
  }
}

/** Translates a GroupError into the error that users of the collection `name` receive. */
export function collectionErrorOf(error: GroupError, name: string, value?: unknown): Error {
  const options = { value, cause: error };
  switch (error.code) {
    case "GROUP_OFFLINE":
      return new OfflineError(options);
    case "GROUP_BUSY":
      return new BusyError(options);
    case "GROUP_FULL":
      return new TooManyError(options);
    case "GROUP_OUTCOME_UNKNOWN":
      return new UnknownOutcomeError(options);
    case "GROUP_TOO_LARGE":
      return new TooLargeError("group", error.size, options);
    case "GROUP_MISMATCH":
    case "GROUP_NOT_MEMBER":
    case "GROUP_NO_TICKET":
    case "GROUP_REFUSED":
      return new GroupUnusableError({ value, cause: error });
    case "GROUP_TYPE_MISMATCH":
      return new TypeMismatchError(name, options);
    case "GROUP_CLOSED":
      return new ClosedError(error.outcome, options);
    default:
      return error;
  }
}
