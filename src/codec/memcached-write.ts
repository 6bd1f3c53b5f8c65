/** Encodes requests and replies of the memcached text protocol (memcached, doc/protocol.txt). */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import { MEMCACHED } from "../base/layouts/codec.ts";
import { CodecError } from "./codec-error.ts";
import { concat } from "./concat.ts";
import type { MemcachedReply, MemcachedRequest } from "./memcached-message.ts";

/** Maximum line length that a parser accepts, in bytes. The limit is 64 KiB including the CR. */
const MAX_LINE_BYTES = 64 * 1024 - 1;

const CRLF = Uint8Array.of(13, 10);

/** See `MemcachedFace.writeMemcachedRequest`. */
export function writeMemcachedRequest(request: MemcachedRequest): Uint8Array {
  const { command } = request;
  const last = "noreply" in request && request.noreply ? ["noreply"] : [];
  switch (command) {
    case "get":
    case "gets":
      if (request.keys.length > MEMCACHED.maxGetKeys) {
        throw longLine(`${request.keys.length} keys`, MEMCACHED.maxGetKeys);
      }
      return line([command, ...request.keys.map(checkedKey)], MEMCACHED.maxGetLineBytes - 1);
    case "gat":
    case "gats":
      return line([command, seconds(request.exptime), ...request.keys.map(checkedKey)]);
    case "set":
    case "add":
    case "replace":
    case "append":
    case "prepend":
    case "cas": {
      const { key, flags, exptime, value } = request;
      const words = [command, checkedKey(key), `${flags}`, seconds(exptime), `${value.length}`];
      if (command === "cas") words.push(`${request.cas}`);
      return withData([...words, ...last], value);
    }
    case "incr":
    case "decr":
      return line([command, checkedKey(request.key), `${request.delta}`, ...last]);
    case "touch":
      return line([command, checkedKey(request.key), seconds(request.exptime), ...last]);
    case "delete":
      return line([command, checkedKey(request.key), ...last]);
    case "flush_all":
      return line([command, seconds(request.delay), ...last]);
    case "verbosity":
      return line([command, `${request.level}`, ...last]);
    case "stats":
      return line([command, ...request.tokens.map(checkedToken)]);
    case "version":
    case "quit":
    case "mn":
      return line([command]);
    case "ms": {
      const { key, value, tokens } = request;
      return withData(
        [command, checkedKey(key), `${value.length}`, ...tokens.map(checkedToken)],
        value,
      );
    }
    case "mg":
    case "md":
    case "ma":
    case "me":
      return line([command, checkedKey(request.key), ...request.tokens.map(checkedToken)]);
  }
}

/** See `MemcachedFace.writeMemcachedReply`. */
export function writeMemcachedReply(reply: MemcachedReply): Uint8Array {
  switch (reply.type) {
    case "status":
      return line([reply.status]);
    case "values": {
      const parts: Uint8Array[] = [];
      for (const { key, flags, value, cas } of reply.values) {
        const words = ["VALUE", checkedKey(key), String(flags), String(value.length)];
        if (cas !== null) words.push(String(cas));
        parts.push(withData(words, value));
      }
      return concat([...parts, line(["END"])]);
    }
    case "stats": {
      const parts = reply.stats.map(([name, value]) =>
        textLine(value === "" ? ["STAT", name] : ["STAT", name, value]),
      );
      return concat([...parts, line(["END"])]);
    }
    case "number":
      return line([String(reply.value)]);
    case "version":
      return textLine(["VERSION", reply.version]);
    case "error":
      return textLine(reply.text === "" ? [reply.kind] : [reply.kind, reply.text]);
    case "meta":
      return line([reply.code, ...reply.tokens.map(checkedToken)]);
    case "meta-value":
      return withData(
        ["VA", String(reply.value.length), ...reply.tokens.map(checkedToken)],
        reply.value,
      );
    case "meta-debug":
      return line(["ME", ...reply.tokens.map(checkedToken)]);
  }
}

function withData(words: string[], data: Uint8Array): Uint8Array {
  return concat([line(words), data, CRLF]);
}

/** Joins words with spaces and appends CRLF. An LF inside a word would end the line. */
function line(words: readonly string[], maxBytes = MAX_LINE_BYTES): Uint8Array {
  const text = words.join(" ").replaceAll("\n", " ");
  if (text.length > maxBytes) throw longLine(`${text.length} bytes`, maxBytes);
  return fromLatin1(`${text}\r\n`);
}

/** Like line(), for free text, in which each CR also becomes a space. */
function textLine(words: readonly string[]): Uint8Array {
  return line(words.map((word) => word.replaceAll("\r", " ")));
}

function longLine(size: string, limit: number): CodecError {
  return new CodecError(
    "MEMCACHED_LONG_LINE",
    `cannot write a line of ${size}, the limit is ${limit}: request fewer keys at once`,
  );
}

function seconds(time: number): string {
  return String(Math.trunc(time));
}

/** Validates a key and returns it as a string with one character per byte. */
function checkedKey(key: Uint8Array): string {
  const text = latin1(key);
  if (key.length === 0 || key.length > MEMCACHED.maxKeyBytes || !isWord(text)) {
    throw new CodecError(
      "MEMCACHED_BAD_KEY",
      `a key of ${key.length} bytes cannot be written: a key must have 1 to ${MEMCACHED.maxKeyBytes} bytes and no space, LF or NUL`,
    );
  }
  return text;
}

function checkedToken(token: string): string {
  if (token === "" || !isWord(token)) {
    throw new CodecError(
      "MEMCACHED_BAD_TOKEN",
      `the token ${JSON.stringify(token)} cannot be written: a token must be non-empty and have no space, LF or NUL`,
    );
  }
  return token;
}

/**
 * Returns true if `text` would be parsed back as one word: every character fits in a byte, and none
 * ends a word or a line.
 */
function isWord(text: string): boolean {
  return !/[\0\n \u0100-\uffff]/.test(text);
}
