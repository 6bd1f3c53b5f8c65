// Tests the errors of a WebSocket that cannot be opened.
import { expect, it } from "vitest";
import { dialWebSocket } from "../../../../src/runtime/web/web-socket.ts";

class RefusedSocket extends EventTarget {
  constructor() {
    super();
    const closed = Object.assign(new Event("close"), { code: 1006, reason: "" });
    queueMicrotask(() => this.dispatchEvent(closed));
  }
}

it.each([
  ["ws://:secret@node.example:8104", "DIAL_FAILED"],
  ["ws://user:secret@node.example:port", "BAD_URL"],
])("the error for %s names the host, but not the password", async (url, code) => {
  const error = await dialWebSocket(url, RefusedSocket as never).catch((thrown) => thrown);
  expect(error.code).toBe(code);
  expect(error.message).toContain("ws://***@node.example");
  expect(error.message).not.toContain("secret");
});
