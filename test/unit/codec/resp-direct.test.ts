// Compares the replies that JavaScript reads directly with those of the WebAssembly parser.
import { isDeepStrictEqual } from "node:util";
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { createCodec } from "../../../src/codec/codec.ts";
import { CodecInstance } from "../../../src/codec/instance.ts";
import { type RespReplyExports, respReplyFace } from "../../../src/codec/resp-reply.ts";
import { readModule } from "../../../src/runtime/node/wasm/wasm-file.ts";
import { bareExports, codec } from "./codec-under-test.ts";

/** This codec decodes text with TextDecoder. */
const portable = createCodec(readModule("codec"));
/** Input that starts with a boolean is parsed entirely in WebAssembly. */
const BOOLEAN = "#t\r\n";

const SCALARS = [
  ...["+OK", "+", "+QUEUED", "_", "$-1", "$0\r\n", "$1\r\n1", "$10\r\n0123\r\n:789"],
  ...[":0", ":-0", ":007", ":-12", ":2147483648", ":999999999999999"],
  "$12\r\n\xef\xbb\xbf\xf0\x9f\x98a\xed\xa0\x80\xc0\xaf",
].map((reply) => `${reply}\r\n`);
const SERIES = [":1\r\n:-20\r\n:-0\r\n", ":1\r\n:999999999\r\n"];
const MIXED = [`${":7\r\n".repeat(17)}+a\r\n:8\r\n`, ":1\r\n:9223372036854775808\r\n:2\r\n"];

/** Returns the text with each single byte removed, replaced or inserted, and each prefix. */
function variantsOf(text: string): string[] {
  return [...text, ""].flatMap((_, at) => {
    const head = text.slice(0, at);
    const edits = ["", ..."09-+:/\r\n\xff"].flatMap((byte) => [
      head + byte + text.slice(at),
      head + byte + text.slice(at + 1),
    ]);
    return [head, ...edits];
  });
}

const METHODS = [
  ["parseReplies", "replyReader"],
  ["parseTextReplies", "textReplyReader"],
] as const;

function inWebAssembly(parse: (typeof METHODS)[number][0], text: string) {
  const result = portable[parse](fromLatin1(BOOLEAN + text));
  return { ...result, values: result.values.slice(1), end: result.end - BOOLEAN.length };
}

it.for(METHODS)("%s returns the values and errors of WebAssembly", ([parse]) => {
  const long = ["", ":12", ":-", ":x\r\n", "+a\r\n"].map((end) => ":-12\r\n".repeat(400) + end);
  const inputs = [
    ...new Set([...SCALARS, ...SERIES, ...MIXED].flatMap(variantsOf)),
    ...long,
    ":12345678\r\n".repeat(7000),
    `:1\r\n:${"0".repeat(70_000)}\r\n`,
  ];
  const differing = inputs.filter((text) => {
    const expected = inWebAssembly(parse, text);
    const shifted = codec[parse](fromLatin1(`::${text}`).subarray(1), 1);
    const results = [codec[parse](fromLatin1(text)), { ...shifted, end: shifted.end - 1 }];
    return !isDeepStrictEqual(results, [expected, expected]);
  });
  expect(differing).toEqual([]);
});

it.for(METHODS)("%s and %s agree on input that is split at any byte", ([parse, create]) => {
  for (const text of [...SCALARS, ...SERIES, ...MIXED]) {
    const { end: _, ...expected } = inWebAssembly(parse, text);
    for (let cut = 0; cut <= text.length; cut++) {
      const reader = codec[create]();
      const first = reader.read(fromLatin1(text.slice(0, cut)));
      const second = reader.read(fromLatin1(text.slice(cut)));
      expect({ ...second, values: [...first.values, ...second.values] }).toStrictEqual(expected);
    }
  }
});

it("applies maxMessageBytes to a single reply", () => {
  for (const bytes of SCALARS.map(fromLatin1)) {
    const read = (maxMessageBytes: number) => codec.replyReader({ maxMessageBytes }).read(bytes);
    expect(read(bytes.length).status).toBe("complete");
    expect(read(bytes.length - 1).error?.code).toBe("RESP_LONG_MESSAGE");
  }
});

it("reads a scalar or a series of integers without calling WebAssembly", () => {
  const replyIndex = () => expect.unreachable("WebAssembly");
  const face = respReplyFace(new CodecInstance({ ...bareExports<RespReplyExports>(), replyIndex }));
  for (const text of [...SCALARS, ...SERIES]) {
    expect(face.parseReplies(fromLatin1(text)).end).toBe(text.length);
    expect(face.parseReply(fromLatin1(text)).status).toBe("complete");
    expect(() => face.parseReplies(fromLatin1(BOOLEAN + text))).toThrow("WebAssembly");
  }
});
