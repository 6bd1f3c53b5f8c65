import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { RegionLinks } from "../../../src/runtime/workers/regions/region-links.ts";

class Socket extends EventTarget {
  accept(): void {}
}

class SocketPair {
  readonly 0 = new Socket();
  readonly 1 = new Socket();
}

beforeEach(() => {
  vi.stubGlobal("WebSocketPair", SocketPair);
  // The Response of Node.js refuses the status 101.
  vi.stubGlobal("Response", class {});
});
afterEach(() => void vi.unstubAllGlobals());

it("a ticket opens one link, for the region that has asked for it", () => {
  const unused = () => expect.unreachable();
  const links = new RegionLinks("enam", {
    stub: unused,
    marksFor: unused,
    compare: unused,
    depth: { call: unused, noteEvent() {} },
  });
  const accepted: string[] = [];
  const answer = (ticket: string) => {
    const request = new Request("http://region/", { headers: { "ringlet-link-ticket": ticket } });
    return links.answer(request, ({ remoteAddress }) => accepted.push(remoteAddress));
  };
  const tickets = [links.issueTicket("weur"), links.issueTicket("apac")];
  for (const unknown of ["", crypto.randomUUID()]) expect(answer(unknown)).toBeUndefined();
  for (const ticket of tickets) {
    expect(answer(ticket)).toBeDefined();
    expect(answer(ticket)).toBeUndefined();
  }
  expect(accepted).toEqual(["weur:1", "apac:1"]);
});

it("records the depth of a request for a link that it refuses", () => {
  const [unused, noteEvent] = [() => expect.unreachable(), vi.fn()];
  const depth = { call: unused, noteEvent };
  const links = new RegionLinks("enam", { stub: unused, marksFor: unused, compare: unused, depth });
  for (const level of ["10", "-5", "deep"]) {
    const headers = {
      "ringlet-link-ticket": links.issueTicket("weur"),
      "ringlet-call-depth": level,
    };
    expect(links.answer(new Request("http://region/", { headers }), undefined)).toBeUndefined();
  }
  expect(noteEvent.mock.calls).toEqual([[10], [2], [2]]);
});
