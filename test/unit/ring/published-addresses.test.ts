import { expect, it } from "vitest";
import { publishedAddresses } from "../../../src/cluster/report/published-addresses.ts";
import { consoleUrlOf } from "../../../src/console/overview/console-url.ts";

const at = (host: string) => ({ clients: { host, port: 1 }, stats: { host, port: 2 } });

it("replaces a wildcard host with the host of the peer address", () => {
  expect(publishedAddresses("fd00::1", { ...at("::"), statsTls: true })).toEqual({
    clientAddress: "[fd00::1]:1",
    consoleUrl: "https://[fd00::1]:2/",
  });
});

it("omits a console on the loopback interface unless the peer address is there too", () => {
  expect(publishedAddresses("10.0.0.1", at("127.0.0.1"))).toEqual({ clientAddress: "127.0.0.1:1" });
  expect(publishedAddresses("127.0.0.1", at("127.0.0.1")).consoleUrl).toBe("http://127.0.0.1:2/");
});

it.each(["javascript:alert(1)//http://", "data:text/html,x", "//host", undefined])(
  "the console makes no link to %s",
  (consoleUrl) => {
    expect(consoleUrlOf({ index: 1, consoleUrl }, { self: 0, members: [] })).toBeUndefined();
  },
);
