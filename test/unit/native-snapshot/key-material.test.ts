// Tests how the key of an entropy channel is read from text and PEM files.

import { describe, expect, it } from "vitest";
import { readMaterial } from "../../../src/native-snapshot/key-material.ts";
import { codeOf } from "../codec/codec-under-test.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const read = (text: string) =>
  new TextDecoder().decode(readMaterial("key", "recon_key.pem", bytes(text)));
const pem = (body: string, end = "-----END KEY-----") => `-----BEGIN KEY-----\n${body}\n${end}\n`;

describe("the key of an entropy channel", () => {
  it("is the first 16 bytes of a text file, without trailing white space", () => {
    expect(read("0123456789012345")).toBe("0123456789012345");
    expect(read("01234567890123456\r\n\t ")).toBe("0123456789012345");
    expect(read(" 123456789012345\n")).toBe(" 123456789012345");
  });

  it("is the first 16 decoded bytes of a PEM block, however its lines are wrapped", () => {
    const body = Buffer.from("abcdefghijklmnopqrst").toString("base64");
    expect(read(pem(body))).toBe("abcdefghijklmnop");
    expect(read(`text before\r\n${pem(`${body.slice(0, 9)}\r\n ${body.slice(9)}`)}`)).toBe(
      "abcdefghijklmnop",
    );
  });

  it.each([
    [
      "ENTROPY_KEY_TOO_SHORT",
      "012345678901234 \n",
      "expected at least 16 bytes of key material in recon_key.pem, got 15",
    ],
    ["ENTROPY_KEY_TOO_SHORT", "", "got 0"],
    ["ENTROPY_KEY_TOO_SHORT", pem(Buffer.from("short").toString("base64")), "got 5"],
    ["ENTROPY_BAD_PEM", pem("AAAA", ""), "no END marker"],
    ["ENTROPY_BAD_PEM", "-----BEGIN KEY-----", "no END marker"],
    ["ENTROPY_BAD_PEM", pem("!!!!"), "not base64"],
    ["ENTROPY_BAD_PEM", pem("AAA"), "not base64"],
  ])("is refused with %s for %j", (code, text, said) => {
    expect(codeOf(() => read(text))).toBe(code);
    expect(() => read(text)).toThrow(said);
  });
});
