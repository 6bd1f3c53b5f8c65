/** Queries seed providers for the cluster members, over HTTP or DNS. */

import { Resolver } from "node:dns/promises";
import { isIP } from "node:net";
import { formatHostPort, type HostPort } from "../../../base/host-port.ts";
import type { SeedLookup } from "../../../conf/ask-seeds.ts";
import { http } from "../net/http-module.ts";
import { lookUp, lookUpAhead } from "../net/name-lookups.ts";
import { clearTimeout, setTimeout } from "../real-time.ts";

/** The timeout of one query. */
const TIMEOUT_MS = 5000;
/**
 * The maximum length of an HTTP response, in characters. It allows for 1023 members, some with many
 * tokens.
 */
const MAX_BODY_LENGTH = 16 * 1024 * 1024;

export const nodeSeedLookup: SeedLookup = {
  http: ({ server, path }) => getText(server, path),
  dns: async ({ name, server }) => {
    const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
    if (server !== undefined) resolver.setServers([await addressOf(server)]);
    // A TXT record longer than 255 bytes is split into several strings.
    return (await resolver.resolveTxt(name)).map((parts) => parts.join(""));
  },
};

/**
 * Resolves a DNS server's host name with the system resolver, because setServers() needs an IP
 * address.
 */
async function addressOf(server: HostPort): Promise<string> {
  if (isIP(server.host) !== 0) return formatHostPort(server);
  return formatHostPort({ host: (await lookUp(server.host))[0]!.address, port: server.port });
}

async function getText({ host, port }: HostPort, path: string): Promise<string> {
  const resolved = await lookUpAhead(host);
  return new Promise((resolve, reject) => {
    const giveUp = (reason: string) => {
      reject(new Error(reason));
      request.destroy();
    };
    const request = http.get({ host, port, path, agent: false, ...resolved }, (response) => {
      if (response.statusCode !== 200) giveUp(`the response has status ${response.statusCode}`);
      let body = "";
      response.setEncoding("utf8").on("data", (text: string) => {
        body += text;
        if (body.length > MAX_BODY_LENGTH) giveUp("the response is too long");
      });
      response.on("end", () => resolve(body));
      response.on("error", reject);
    });
    const timer = setTimeout(() => giveUp(`no response within ${TIMEOUT_MS} ms`), TIMEOUT_MS);
    request.on("error", reject);
    request.on("close", () => clearTimeout(timer));
  });
}
