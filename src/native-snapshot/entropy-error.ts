// The error type of the entropy channel, which transfers snapshots between nodes.

import { RingletError } from "../base/errors.ts";

/**
 * An error on the entropy channel. Errors in the wire format are CodecErrors instead (see
 * codec/entropy-format.ts). The codes are:
 *
 * - ENTROPY_KEY_UNREADABLE, ENTROPY_KEY_TOO_SHORT, ENTROPY_BAD_PEM: the key file or IV file is
 *   unusable.
 * - ENTROPY_NO_KEY: there is no key, and unencrypted streams are not allowed.
 * - ENTROPY_BAD_SETTING: the channel's settings are invalid or inconsistent.
 * - ENTROPY_TIMEOUT: the other side took too long for a step.
 * - ENTROPY_CUT: the connection was lost.
 * - ENTROPY_BUSY: there are too many connections.
 * - ENTROPY_NO_ROOM: incomplete streams hold too many bytes.
 * - ENTROPY_STAGING: buffering a long stream on disk failed.
 * - ENTROPY_NOT_A_SNAPSHOT, ENTROPY_BAD_RECORD: the data is not a snapshot that this node can
 *   apply.
 * - ENTROPY_DOES_NOT_FIT: the node lacks the data types or the memory that an import needs.
 * - ENTROPY_NOT_APPLIED: applying a complete stream failed partway.
 * - ENTROPY_NO_QUORUM: too few replicas can store or confirm the records of an import.
 * - ENTROPY_WOULD_DELETE: a flush in the file would delete keys of the target.
 * - ENTROPY_REFUSED: the receiver refused a stream. The message contains its error code.
 * - ENTROPY_INCOMPLETE: a member that has some of the keys cannot be reached, or keys are moving.
 * - ENTROPY_SOURCE: the snapshot could not be read to the end.
 * - ENTROPY_SINK: the receiving application failed to apply a snapshot.
 */
export class EntropyError extends RingletError {}
