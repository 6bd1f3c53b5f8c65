/** What the methods of collections reject with. */
import { RingletError } from "../base/errors.ts";
import type { GroupError } from "../group/error.ts";
import { describeIssue, type SchemaIssue } from "./standard-schema.ts";

/** "none": nothing was changed, and nothing will be. "unknown": it may have been done, or may be later, but never more than once. */
export type Outcome = "none" | "unknown";

export interface CollectionErrorOptions extends ErrorOptions {
  /** What the method was given: its argument, or an array of them where there are several. undefined where it takes none. */
  readonly value?: unknown;
}

export abstract class CollectionError extends RingletError {
  readonly outcome: Outcome;
  /** What the method was given, to be tried again or kept: its argument, or an array of them where there are several. */
  readonly value: unknown;

  constructor(code: string, message: string, outcome: Outcome, options: CollectionErrorOptions) {
    super(code, message, options);
    this.outcome = outcome;
    this.value = options.value;
  }
}

/** The group has no leader that this node can reach. COLLECTION_OFFLINE */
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

/** Too much of this node waits already. COLLECTION_BUSY */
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

/** The group has as many collections as it may. COLLECTION_TOO_MANY */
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

/** The leader was lost with the answer. COLLECTION_OUTCOME_UNKNOWN */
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

/** The value has no bytes in the collection's codec. COLLECTION_ENCODING */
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

/** What is held cannot be read: it is the bytes that `value` is. COLLECTION_DECODING */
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

/** The schema refuses the value. COLLECTION_VALIDATION */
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

/** What can be no place in a list. COLLECTION_BAD_INDEX */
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

/** What can be no version of a collection. COLLECTION_BAD_VERSION */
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

/** What a call was told besides its values is unknown, or cannot be. COLLECTION_BAD_OPTION */
export class BadOptionError extends CollectionError {
  constructor(cause: Error) {
    super("COLLECTION_BAD_OPTION", `${cause.message}. Nothing was changed.`, "none", { cause });
  }
}

/** COLLECTION_TOO_LARGE */
export class TooLargeError extends CollectionError {
  /** `limit`: what sets `maxBytes`, the collection or its group; `size`: undefined where only a member knows it. */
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

/** This node cannot use the group that the collection is in; the message says why. COLLECTION_GROUP */
export class GroupUnusableError extends CollectionError {
  constructor(options: CollectionErrorOptions & { readonly cause: GroupError }) {
    super("COLLECTION_GROUP", `${options.cause.message}.`, "none", options);
  }
}

/** The collection, or its node, was closed. COLLECTION_CLOSED */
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

/** A reader was told to write, which its type does not allow. COLLECTION_READ_ONLY */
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

/** There is a collection of that name, and it is another one. COLLECTION_TYPE_MISMATCH */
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

/** The members did not understand the change. COLLECTION_UNSUPPORTED */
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

/** The signal ended the waiting; its reason is the `cause`. COLLECTION_ABORTED */
export class AbortError extends CollectionError {
  /** `hindrance`: what was missing, where that is known. */
  constructor(outcome: Outcome, options: CollectionErrorOptions, unavailableReason?: string) {
    const fate =
      outcome === "none"
        ? "Nothing was changed."
        : "The change was already on its way: it may have been made, or may still be made, but never twice.";
    const why = unavailableReason === undefined ? "" : `: ${unavailableReason}`;
    super("COLLECTION_ABORTED", `the signal ended the wait${why}. ${fate}`, outcome, options);
  }
}

/** What a group says, as what it means for who uses the collection of that name. */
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
