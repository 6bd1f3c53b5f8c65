/** Errors that several parts of an offline page create, and their form in the store. */

import { RingletError } from "../base/errors.ts";
import { fromLatin1 } from "../base/latin1.ts";
import { quotedText } from "../base/shown-text.ts";
import { decodeUtf8 } from "../base/utf8.ts";

/** An error in a form that structuredClone() preserves. */
export interface PlainError {
  readonly code: string;
  readonly message: string;
}

export const plainError = ({ code, message }: PlainError): PlainError => ({ code, message });

export const revivedError = ({ code, message }: PlainError): RingletError =>
  new RingletError(code, message);

/** Quotes the start of a key or word that has one character per byte. */
export const shown = (word: string): string =>
  quotedText(decodeUtf8(fromLatin1(word.slice(0, 100))));

export const storeDeleted = (): RingletError =>
  new RingletError(
    "STORE_DELETED",
    "the page's storage was deleted, so the page accepts no more writes: open the page again. Its pending writes are reported as rejected, and may or may not have reached the server",
  );

export const pageClosed = (): RingletError =>
  new RingletError("CLOSED", "the page is closed; nothing was changed");

export const otherUser = (): RingletError =>
  new RingletError(
    "OTHER_USER",
    `the page's storage belongs to the ticket of another user: give each user another "name" option, or call destroy() at logout. The stored data and pending writes are unchanged`,
  );

export const deviceForgotten = (): RingletError =>
  new RingletError(
    "DEVICE_FORGOTTEN",
    "the server no longer has this device's record, so the page registers again. Writes that were sent and not confirmed may or may not have been applied, and are reported as rejected: check the data before you repeat them",
  );
