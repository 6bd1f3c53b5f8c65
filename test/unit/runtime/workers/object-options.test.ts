/** Tests that a node in a Durable Object rejects unsupported options when it starts. */
import { expect, it } from "vitest";
import { readObjectOptions } from "../../../../src/runtime/workers/object-options.ts";

it.each([
  [{ strict: "all" }, /^strict: a Durable Object has no strict databases/],
  [{ strict: "0,1" }, /^strict: a Durable Object has no strict databases/],
  [{ data: "folder" }, /^data: a Durable Object has no files/],
  [{ maxBulkBytes: "1mb" }, /^maxBulkBytes: unknown option: use protoMaxBulkLen$/],
  [{ tlsCertFile: "cert.pem" }, /a Durable Object has no files/],
  [{ token: "secret" }, /^token: unknown option: use password$/],
])("%o is refused", (options, message) => {
  expect(() => readObjectOptions(options)).toThrow(
    expect.objectContaining({ code: "BAD_SETTING", message: expect.stringMatching(message) }),
  );
});

it("settings are parsed, and an empty strict option is accepted", () => {
  const { settings } = readObjectOptions({ strict: "", maxmemory: 2 ** 24 });
  expect(settings.maxMemoryBytes).toBe(2 ** 24);
});
