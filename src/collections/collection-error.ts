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
      "the group of this collection has no leader that can be reached; nothing was changed. Wait for when.online() and try again.",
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
      "too many changes of this node wait for its group; nothing was changed. Wait for some of them before making more.",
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
      "the group has reached its limit of collections (--group-max-collections); nothing was changed. Keep related values in one map.",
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
      "the group did not answer: the change may have been made, or may still be made, but never twice. Read with consistency linearizable before you try again.",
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
      `${codec} cannot hold the value: ${wrong}. Nothing was changed.`,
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
      `the collection holds bytes that ${codec} cannot read. They stay as they are. Write the value again.`,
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
      `the value does not fit the schema: ${issues.map(describeIssue).join("; ")}. Nothing was changed.`,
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
      `${String(index)} is not a place in a list: give a whole number from 0 on. Nothing was changed.`,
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
      `changes cannot be followed from ${typeof version === "object" ? "an object" : String(version)}: give a version that the collection has reported, 0 for all changes since its beginning, or nothing for changes from now on.`,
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
    const bytes = size === undefined ? "more bytes" : `${size.bytes} bytes`;
    const most = size === undefined ? "" : ` ${size.maxBytes}`;
    const [taken, remedy] =
      limit === "collection"
        ? [`this collection takes${most || " fewer"}`, "maxEntryBytes in its definition"]
        : [
            `its group takes${most || " fewer"}`,
            "--group-max-command (groupMaxCommand) on the nodes that write, or maxCommandBytes of a group of its own",
          ];
    super(
      "COLLECTION_TOO_LARGE",
      `the change has ${bytes}, and ${taken}; nothing was changed. Split it into several, or raise ${remedy}.`,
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
    const fate = outcome === "none" ? "nothing was changed" : "the change may have been made";
    super(
      "COLLECTION_CLOSED",
      `this collection was closed here: ${fate}. Open it again to go on.`,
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
      "this collection was opened by reader(), which cannot change it; nothing was changed. Open it by writer().",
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
      `the collection "${name}" exists with another kind, type or codec; nothing was changed. All programs must define it in the same way. If its type has changed, use another name.`,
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
      "the members of the group do not know this kind of change; nothing was changed. Do all run the same version?",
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
        : "The change was already on its way: it may have been made, or may still be made, but never twice.";
    const why = unavailableReason === undefined ? "" : `: ${unavailableReason}`;
    super("COLLECTION_ABORTED", `the signal ended the wait${why}. ${fate}`, outcome, options);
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
