// Adapts deploy/haproxy.cfg to members on this machine. Only addresses are replaced.

import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";

export interface MemberAddress {
  readonly host?: string;
  readonly port: number;
  readonly statsPort: number;
  readonly webPort?: number;
}

export interface Addresses {
  /** The port for clients, on 127.0.0.1. */
  readonly port: number;
  readonly members: readonly MemberAddress[];
  /** The port of a name server on 127.0.0.1. It is asked only about hosts that are names. */
  readonly dnsPort?: number;
}

/** Returns the path of HAProxy, or undefined. Debian's folder for it is only on the PATH of root. */
export function findHaproxy(): string | undefined {
  return [...(process.env.PATH ?? "").split(delimiter), "/usr/sbin"]
    .map((folder) => join(folder, "haproxy"))
    .find((path) => existsSync(path));
}

/** Returns the text of deploy/haproxy.cfg in the checkout `root`, with other addresses. */
export function haproxyConfig(root: string, { port, members, dnsPort }: Addresses): string {
  let text = readFileSync(join(root, "deploy/haproxy.cfg"), "utf8");
  const replace = (address: string, replacement: string) => {
    if (!text.includes(address)) throw new Error(`deploy/haproxy.cfg lacks "${address}"`);
    text = text.replaceAll(address, () => replacement);
  };
  replace("bind :8100", `bind 127.0.0.1:${port}`);
  if (dnsPort !== undefined) replace("parse-resolv-conf", `nameserver local 127.0.0.1:${dnsPort}`);
  for (const [i, { host = "127.0.0.1", port, statsPort, webPort }] of members.entries()) {
    const name = `MEMBER${i + 1}`;
    replace(`presetenv ${name} ringlet${i + 1}`, `setenv ${name} ${host}`);
    replace(`{${name}}:8102" check port 22222`, `{${name}}:${port}" check port ${statsPort}`);
    if (webPort !== undefined) replace(`{${name}}:8104"`, `{${name}}:${webPort}"`);
  }
  return text;
}
