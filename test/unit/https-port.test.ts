// The URLs that a member in a Worker dials. Members on Node.js make the same choice.
import { afterEach, expect, it, vi } from "vitest";
import { WorkerTransport } from "../../src/runtime/workers/transport.ts";

afterEach(() => void vi.unstubAllGlobals());

/** Dials an address at which every attempt is refused. Returns the URLs and the error. */
async function dial(host: string, port: number) {
  const urls: string[] = [];
  vi.stubGlobal("fetch", async (url: string) => {
    urls.push(url);
    return { status: url.startsWith("https:") ? 502 : 403, webSocket: null };
  });
  const error = await new WorkerTransport().dial({ host, port }, 60_000).catch(String);
  return { urls, error };
}

it("tries TLS first on port 443, and reports the error of that attempt", async () => {
  expect(await dial("member.test", 443)).toEqual({
    urls: ["https://member.test:443/", "http://member.test:443/"],
    error: expect.stringMatching(/HTTP status 502\)$/),
  });
});

it("uses no TLS on other ports, and explains a refused IP address", async () => {
  expect(await dial("127.0.0.1", 7101)).toEqual({
    urls: ["http://127.0.0.1:7101/"],
    error: expect.stringContaining("cannot connect to an IP address"),
  });
});
