// Prepares the text of users for messages, which end up in terminals and logs.

/** Control characters, invisible ones, and those that change the direction of text. */
export const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

const ALL_HIDDEN = /* @__PURE__ */ new RegExp(HIDDEN, "gu");

/** The maximum number of characters of a value that a message quotes. */
const SHOWN = 80;

/** Like JSON.stringify(), but also escapes the characters that JSON allows and terminals obey. */
export const quotedText = (text: string): string => escapeHidden(JSON.stringify(text));

/** Writes the hidden characters of a text as the escapes of JSON. */
export const escapeHidden = (text: string): string =>
  text.replace(ALL_HIDDEN, (character) => character.split("").map(escapeUnit).join(""));

const escapeUnit = (unit: string): string =>
  `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;

/** Hides the login of a URL, and the password of a connection string such as host,password=…. */
export const withoutPasswords = (text: string): string =>
  text.replace(/(password|pwd)\s*=.*/is, "$1=***").replace(/:\/\/.*@/s, "://***@");

/** Quotes a user's value for a message: on one line, truncated, and without passwords. */
export function shownText(text: string): string {
  const shown = withoutPasswords(text);
  return quotedText(shown.length > SHOWN ? `${shown.slice(0, SHOWN)}…` : shown);
}
