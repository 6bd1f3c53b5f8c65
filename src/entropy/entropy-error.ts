import { RingletError } from "../base/errors.ts";

/**
 * What goes wrong on the entropy channel besides the bytes themselves (CodecError, codec/entropy-format.ts). `code`:
 *
 *   ENTROPY_KEY_UNREADABLE, ENTROPY_KEY_TOO_SHORT, ENTROPY_BAD_PEM     a file of the key or the iv cannot be used
 *   ENTROPY_NO_KEY                       there is no key, and plain streams are not allowed
 *   ENTROPY_BAD_SETTING                  settings of the channel do not fit together
 *   ENTROPY_TIMEOUT, ENTROPY_CUT         the other side took too long for a step; the connection was lost
 *   ENTROPY_BUSY, ENTROPY_NO_ROOM        too many connections, or too many bytes that wait for the rest of their stream
 *   ENTROPY_STAGING                      the disk did not keep a long stream until it was whole
 *   ENTROPY_NOT_A_SNAPSHOT, ENTROPY_BAD_RECORD   the plain bytes are no snapshot that this node can apply
 *   ENTROPY_DOES_NOT_FIT                 the node lacks the types or the memory that an import needs
 *   ENTROPY_NOT_APPLIED                  applying a whole stream broke off
 *   ENTROPY_REFUSED                      the receiver has said that it did not take a stream; its own code is in the message
 *   ENTROPY_SOURCE                       the snapshot could not be read to its end
 *   ENTROPY_SINK                         the program that snapshots go to has not taken one
 */
export class EntropyError extends RingletError {}
