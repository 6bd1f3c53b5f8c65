/** Maps flags to the options of a Durable Object. Servers also use it, to answer a joining object. */
import { optionOf } from "./flag.ts";

/** The flags whose options are inside the option `cluster`. */
const IN_CLUSTER: Readonly<Record<string, string>> = {
  "--bind": "advertise",
  "--cluster-name": "name",
  "--datacenter": "datacenter",
  "--dyn-advertise": "advertise",
  "--dyn-seeds": "seeds",
  "--hash": "hash",
  "--hash-tag": "hashTag",
  "--join": "join",
  "--peers": "peers",
  "--rack": "rack",
  "--replicas": "replicas",
};

/** Returns the option for a flag, such as `cluster.hashTag` for `--hash-tag`. */
export function objectOptionFor(flag: string): string {
  const name = IN_CLUSTER[flag];
  return name === undefined ? optionOf(flag.slice(2)) : `cluster.${name}`;
}
