import { expect, it } from "vitest";
import { decodeBase64, decodeBase64Url, encodeBase64 } from "../../../src/base/base64.ts";

it.each([0, 1, 2, 3, 256, 8193, 200_000])("converts %i bytes as Buffer does", (length) => {
  const bytes = Buffer.from(Uint8Array.from({ length }, (_, at) => 255 - at));
  expect(encodeBase64(bytes)).toBe(bytes.toString("base64"));
  expect(bytes.equals(decodeBase64(bytes.toString("base64"))!)).toBe(true);
  expect(bytes.equals(decodeBase64Url(bytes.toString("base64url"))!)).toBe(true);
});

it.each(["YQ", "YQ=", "Y===", "====", "Y Q=", "YQ=\n", "YQ==YQ==", "-_-_", "é123"])(
  "refuses %j as base64",
  (text) => expect(decodeBase64(text)).toBeUndefined(),
);

it.each(["Y", "YQ==", "Y Q", "YQ\n", "+/+/"])("refuses %j as base64url", (text) => {
  expect(decodeBase64Url(text)).toBeUndefined();
});
