/** The reply formats of the web door: JSON, or raw RESP if the application requests it. */
import { type Advice, flagName } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import { FORMAT_HEADER, RESP3_PADDING } from "../../client/http/protocol.ts";
import type { Elements, ReplyMaker } from "../../client/reply-reader.ts";
import type { ClientCodec } from "../../codec/client-codec.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import { jsonElement, jsonReply } from "./json-reply.ts";
import { LongJsonString } from "./long-json-string.ts";
import type { Target } from "./path-command.ts";
import { joinPieces, type Piece, type WebBody, WrittenReply } from "./written-reply.ts";

/** The request header that selects base64 for the strings in JSON. */
const ENCODING = "upstash-encoding";

export interface ReplyFormat {
  readonly type: string;
  /** The version of RESP in which the commands must reply. Default: 2. */
  readonly protocol?: 2 | 3;
  /** Text that may precede a reply without changing its meaning; empty if the format has none. */
  readonly padding: string;
  /** Encodes a long reply incrementally as it arrives. */
  readonly maker: ReplyMaker<Piece>;
  /**
   * Encodes one reply. Like `all`, it throws RingletError REPLIES_TOO_LONG above the client's
   * output limit.
   */
  readonly one: (value: RespValue | WrittenReply) => WebBody;
  readonly all: (values: readonly (RespValue | WrittenReply)[]) => WebBody;
}

export const JSON_TYPE = "application/json";

/**
 * Returns the format that a request asks for. `mostBytes` limits the total size of its replies.
 * Throws RingletError BAD_REQUEST.
 */
export function formatOf(
  { path }: Pick<Target, "path">,
  headers: Pick<Headers, "get">,
  codec: Pick<ClientCodec, "writeReply">,
  mostBytes: number,
  advice?: Advice,
): ReplyFormat {
  const isBase64 = headers.get(ENCODING)?.toLowerCase() === "base64";
  // The response to a transaction is always JSON.
  const format =
    path === "/multi-exec" ? "json" : (headers.get(FORMAT_HEADER)?.toLowerCase() ?? "json");
  let total = 0;
  const count = (bytes: number) => {
    total += bytes;
    if (total <= mostBytes) return;
    throw new RingletError(
      "REPLIES_TOO_LONG",
      `the replies are longer than ${mostBytes} bytes (${flagName(advice, "--output-limit")}); the commands have been run`,
    );
  };
  if (format === "json") {
    const item = (value: RespValue | WrittenReply): Piece[] => {
      if (value.type === "error") return [errorJson(value.text)];
      const written = value.type === "written" ? value : jsonReply(value, isBase64);
      count(written.length);
      return ['{"result":', written, "}"];
    };
    const withComma = (pieces: Piece[], i: number) => (i === 0 ? pieces : [",", ...pieces]);
    return {
      type: JSON_TYPE,
      padding: " ",
      maker: {
        whole: (value) => jsonElement(value, isBase64),
        begin: () => listOf(mostBytes, { head: "[", between: ",", end: "]" }),
        beginString: () => new LongJsonString(isBase64, mostBytes),
      },
      one: (value) => joinPieces(item(value)),
      all: (values) =>
        joinPieces(["[", ...values.flatMap((value, i) => withComma(item(value), i)), "]"]),
    };
  }
  if ((format !== "resp2" && format !== "resp3") || isBase64) {
    throw new RingletError(
      "BAD_REQUEST",
      `${FORMAT_HEADER} is json, resp2 or resp3, and only json goes with ${ENCODING}`,
    );
  }
  const protocol = format === "resp3" ? 3 : 2;
  const all = (values: readonly (RespValue | WrittenReply)[]) => {
    const pieces = values.map((value) => {
      const written = value.type === "written" ? value : codec.writeReply(value, protocol);
      count(written.length);
      return written;
    });
    return joinPieces(pieces);
  };
  return {
    type: "application/octet-stream",
    protocol,
    padding: protocol === 3 ? RESP3_PADDING : "",
    maker: {
      whole: (value) => codec.writeReply(value, protocol),
      begin: (type, length) => {
        const heads = { array: `*${length}`, set: `~${length}`, map: `%${length / 2}` };
        const head = heads[protocol === 3 ? type : "array"];
        return listOf(mostBytes, { head: TEXT.encode(`${head}\r\n`) });
      },
      beginString: (length) => {
        const { add, end } = listOf(mostBytes, { head: `$${length}\r\n`, end: "\r\n" });
        return { add: (bytes) => add(new Uint8Array(bytes)), end };
      },
    },
    one: (value) => all([value]),
    all,
  };
}

/** Returns a writer that concatenates the elements of a list. */
function listOf(
  mostBytes: number,
  {
    head,
    between,
    end,
  }: { readonly head: Piece; readonly between?: string; readonly end?: string },
): Elements<Piece> {
  const written = new WrittenReply(mostBytes);
  written.add(head);
  let isFirst = true;
  return {
    add(element) {
      if (!isFirst && between !== undefined) written.add(between);
      isFirst = false;
      written.add(element);
    },
    end() {
      if (end !== undefined) written.add(end);
      return written;
    },
  };
}

const TEXT = new TextEncoder();

/** Encodes an error reply, which starts with its code, as JSON. */
export function errorJson(text: string): string {
  return `{"error":${JSON.stringify(text)}}`;
}
