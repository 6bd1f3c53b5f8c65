/**
 * Finds a short name in /etc/hosts under one of the resolver's search domains. The resolver applies
 * those domains only to DNS. Kubernetes lists only the full name of a pod in its /etc/hosts.
 */
import { hostname } from "node:os";
import { readOrEmpty } from "../cgroups.ts";
import { mayRead } from "../process-facts.ts";

interface DenoPermissions {
  querySync(permission: { name: "read"; path: string }): { state: string };
}

/** Returns no addresses for a name that the file lists as it is, because the resolver finds that. */
export function addressesInHostsFile(host: string, read = readSystemFile): string[] {
  const linesOf = (path: string) =>
    read(path)
      .toLowerCase()
      .split("\n")
      .map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
  const hosts = linesOf("/etc/hosts");
  const addressesOf = (name: string) =>
    hosts.filter((words) => words.includes(name, 1)).map(([address]) => address!);
  const name = host.toLowerCase();
  if (addressesOf(name).length > 0) return [];
  const search = linesOf("/etc/resolv.conf").findLast(([key]) => key === "search") ?? [];
  return search.slice(1).flatMap((domain) => addressesOf(`${name}.${domain.replace(/\.$/, "")}`));
}

/**
 * Returns "ringlet-1" for "ringlet-1.ringlet-peers" if this machine is a pod of the same headless
 * Service. deploy/kubernetes.yaml gives each pod a Service of that name, whose address never changes.
 */
export function podServiceOf(host: string): string | undefined {
  const [, pod, domain] = /^([\w-]+-\d+)(\..+)$/.exec(host) ?? [];
  if (pod === undefined || !mayRead("hostname")) return undefined;
  return addressesInHostsFile(hostname() + domain).length > 0 ? pod : undefined;
}

/** Returns "" instead of making Deno prompt for the permission. */
function readSystemFile(path: string): string {
  const { Deno } = globalThis as { Deno?: { permissions: DenoPermissions } };
  const state = Deno?.permissions.querySync({ name: "read", path }).state ?? "granted";
  return state === "granted" ? readOrEmpty(path) : "";
}
