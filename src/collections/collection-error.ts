/** The error that collections throw. It has a stable `code` and says whether a write took effect. */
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

interface Details extends ErrorOptions {
  /** Default: "none". */
  readonly outcome?: Outcome;
  readonly value?: unknown;
  readonly issues?: readonly SchemaIssue[];
}

/** The error of all calls on a collection. Check `outcome` before you retry a write. */
export class CollectionError extends RingletError {
  readonly outcome: Outcome;
  /**
   * The argument of the failed call, or an array if there were several. Use it to retry or save the
   * write. For COLLECTION_DECODING, it holds the stored bytes.
   */
  readonly value: unknown;
  /** For COLLECTION_VALIDATION: the reasons why the schema rejected the value. */
  readonly issues: readonly SchemaIssue[] | undefined;

  constructor(code: string, message: string, details: Details = {}) {
    super(code, message, details);
    this.outcome = details.outcome ?? "none";
    this.value = details.value;
    this.issues = details.issues;
  }

  /** An aborted call has the name "AbortError", like the aborted calls of the platform. */
  override get name(): string {
    return this.code === "COLLECTION_ABORTED" ? "AbortError" : super.name;
  }
}

/** The CollectionError with the code COLLECTION_CLOSED: the collection or its node was closed. */
export class ClosedError extends CollectionError {
  constructor(outcome: Outcome, details: Details = {}) {
    const fate = outcome === "none" ? "nothing was changed" : "the write may have been applied";
    const message = `the collection is closed: ${fate}. Open it again to continue.`;
    super("COLLECTION_CLOSED", message, { ...details, outcome });
  }
}

const FIXED_MESSAGES = {
  COLLECTION_OFFLINE:
    "this node cannot reach a leader of the collection's group; nothing was changed. Wait for when.online() and try again.",
  COLLECTION_BUSY:
    "this node has too many pending writes; nothing was changed. Wait for some of them to complete, then try again.",
  COLLECTION_TOO_MANY:
    "the group has reached its limit of collections (--group-max-collections); nothing was changed. Store related values in one map, or raise the limit.",
  COLLECTION_OUTCOME_UNKNOWN:
    "the group did not reply: the write may have been applied or may be applied later, but never twice. Check with a linearizable read before you try again.",
  COLLECTION_READ_ONLY:
    "the collection is read-only because it was opened with reader(); nothing was changed. Open it with writer().",
  COLLECTION_UNSUPPORTED:
    "the members of the group do not support this operation; nothing was changed. Check that all members run the same version.",
};

/** Returns the error for a code whose message is always the same. */
export function collectionError(
  code: keyof typeof FIXED_MESSAGES,
  details: Details,
): CollectionError {
  return new CollectionError(code, FIXED_MESSAGES[code], details);
}

/** Returns the error for a value that the collection's schema rejects. */
export function validationError(issues: readonly SchemaIssue[], value: unknown): CollectionError {
  const message = `the value does not match the schema: ${issues.map(describeIssue).join("; ")}. Nothing was changed.`;
  return new CollectionError("COLLECTION_VALIDATION", message, { value, issues });
}

/**
 * Returns the error for a write that exceeds a size limit. `limit` says whose limit it is. `size` is
 * undefined if only the member that rejected the write knows the sizes.
 */
export function tooLargeError(
  limit: "collection" | "group",
  size: { readonly bytes: number; readonly maxBytes: number } | undefined,
  details: Details,
): CollectionError {
  const bytes = size === undefined ? "" : ` (${size.bytes} bytes)`;
  const most = size === undefined ? "" : ` of ${size.maxBytes} bytes`;
  const remedy =
    limit === "collection"
      ? "maxEntryBytes in its definition"
      : "--group-max-command (groupMaxCommand) on the nodes that write, or the group's maxCommandBytes option";
  return new CollectionError(
    "COLLECTION_TOO_LARGE",
    `the write${bytes} exceeds the ${limit}'s limit${most}; nothing was changed. Split it into smaller writes, or raise ${remedy}.`,
    details,
  );
}

/**
 * Returns the error for a call that its signal has aborted. `cause` is the signal's reason.
 * `unavailableReason` explains why the group was unavailable, if that is known.
 */
export function abortError(details: Details, unavailableReason?: string): CollectionError {
  const fate =
    details.outcome === "unknown"
      ? "The write was already proposed: it may have been applied or may be applied later, but never twice."
      : "Nothing was changed.";
  const why = unavailableReason === undefined ? "" : `: ${unavailableReason}`;
  const message = `the call was aborted by its signal${why}. ${fate}`;
  return new CollectionError("COLLECTION_ABORTED", message, details);
}

/** Translates a GroupError into the error that users of the collection `name` receive. */
export function collectionErrorOf(error: GroupError, name: string, value?: unknown): Error {
  const details = { value, cause: error };
  switch (error.code) {
    case "GROUP_OFFLINE":
      return collectionError("COLLECTION_OFFLINE", details);
    case "GROUP_BUSY":
      return collectionError("COLLECTION_BUSY", details);
    case "GROUP_FULL":
      return collectionError("COLLECTION_TOO_MANY", details);
    case "GROUP_OUTCOME_UNKNOWN":
      return collectionError("COLLECTION_OUTCOME_UNKNOWN", { ...details, outcome: "unknown" });
    case "GROUP_TOO_LARGE":
      return tooLargeError("group", error.size, details);
    case "GROUP_MISMATCH":
    case "GROUP_NOT_MEMBER":
    case "GROUP_NO_TICKET":
    case "GROUP_REFUSED":
      return new CollectionError("COLLECTION_GROUP", `${error.message}.`, details);
    case "GROUP_TYPE_MISMATCH":
      return new CollectionError(
        "COLLECTION_TYPE_MISMATCH",
        `the collection "${name}" already exists with a different kind, type or codec; nothing was changed. All applications must define it in the same way. If its type has changed, use another name.`,
        details,
      );
    case "GROUP_CLOSED":
      return new ClosedError(error.outcome, details);
    default:
      return error;
  }
}
