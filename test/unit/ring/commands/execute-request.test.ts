// Tests the requests with which one node asks another to run a command.
import { describe, expect, it } from "vitest";
import { RingletError } from "../../../../src/base/errors.ts";
import { fromLatin1 } from "../../../../src/base/latin1.ts";
import {
  decodeExecute,
  encodeExecute,
} from "../../../../src/ring/commands/requests/execute-request.ts";

describe("a request to run a command", () => {
  const options = { database: 3, protocol: 3, noTouch: true, level: "DC_SAFE_QUORUM" } as const;
  const id = { counter: 2n ** 40n, epoch: "mine", executorEpoch: "its", isRetry: true };
  const args = ["set", "k", "v".repeat(1000)].map(fromLatin1);
  const watched = [{ database: 1, key: fromLatin1("w"), version: "1.2.3" }];
  const REQUESTS = [
    { kind: "read", options, args },
    { kind: "write", options, id, args },
    { kind: "transaction", options, id, watched, commands: [{ database: 2, args }] },
    { kind: "versions", options, keys: args },
  ] as const;

  it.each(REQUESTS)("round-trips through encoding and decoding: $kind", (request) => {
    expect(decodeExecute(encodeExecute(request))).toEqual(request);
  });

  it.each(REQUESTS)("is refused if it is truncated or has trailing bytes: $kind", (request) => {
    const body = encodeExecute(request);
    const codeOf = (bytes: Uint8Array) => {
      try {
        decodeExecute(bytes);
      } catch (error) {
        return error instanceof RingletError ? error.code : String(error);
      }
      return "none";
    };
    for (let length = 0; length < body.length; length += 1 + (length >> 4)) {
      expect(codeOf(body.slice(0, length)), `${length} bytes`).toBe("MALFORMED_REQUEST");
    }
    expect(codeOf(Uint8Array.of(...body, 0))).toBe("MALFORMED_REQUEST");
  });
});
