/** Rewrites the messages of a starting member, which name flags, for a Durable Object. */
import { RingletError } from "../../base/errors.ts";
import type { LogFields, Logger } from "../../base/logger.ts";
import { optionOf } from "../../base/settings/flag.ts";
import { HOW_TO_JOIN } from "../../ring/membership/agreed-members.ts";
import { CLUSTER_READERS } from "../../ring/placement/cluster-readers.ts";
import { visibleLog } from "./ineffective-settings.ts";

const forObject = (text: string): string =>
  text
    .replace(HOW_TO_JOIN, "to join again, send the requests to an object with a new name")
    .replace(/; in createNode\(\).*?(?=\.?$)|, or use TLS certificates.*/, "")
    .replace(/RINGLET_\w+ or | \(or RINGLET_\w+\)| or RINGLET_\w+/g, "")
    .replace(/--bind(, --dyn-listen or --dyn-advertise)?/g, "--dyn-advertise")
    .replaceAll("data directory", "storage")
    .replace("another directory", "an object with a new name")
    // --dyn-listen is a flag of the other members.
    .replace(/(?<=^|[ (])--(?!dyn-listen)([a-z-]+)/g, (_, flag: string) => {
      const name = optionOf(flag.replace(/^(dyn|cluster)-|-file$/g, ""));
      return name in CLUSTER_READERS ? `cluster.${name}` : optionOf(flag);
    });

export function rethrowForObject(error: unknown): never {
  if (error instanceof RingletError) error.message = forObject(error.message);
  throw error;
}

/** Returns a logger whose warnings and errors are visible even without the option `log`. */
export function logForObject(log: Logger): Logger {
  const visible = visibleLog(log);
  const at =
    (level: "debug" | "info" | "warn" | "error") =>
    (message: string, ...fields: [LogFields?]) =>
      visible[level](forObject(message), ...fields);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}
