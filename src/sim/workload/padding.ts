/**
 * Pads the values of simulated clients with binary data and with text that looks like a protocol,
 * so that a member which parses a value as replies or frames fails the run.
 */

/** One character per byte. It has neither of the characters that enclose the padding. */
const PATTERN =
  "\r\n$ ls\r\n-CLUSTERDOWN no leader\r\n\0\0\0\0*1\r\n$4\r\nPING\r\n\xf0\xff\xff\xff" +
  "+OK\r\nEND\r\n$4294967282\r\nHTTP/1.1 503\r\n\r\n\x80*-1\r\n";

/** Returns `name`, padded to `length` characters if it is shorter. */
export const padded = (name: string, length: number): string =>
  name.length < length ? `${`${name}_`.padEnd(length - 1, PATTERN)}\xfe`.slice(0, length) : name;

/** Removes the padding of all values from a text. */
export const withoutPadding = (text: string): string => text.replaceAll(/_[^_\xfe]*\xfe/g, "_");
