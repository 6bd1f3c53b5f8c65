/** Validates the options of an instance whose data has its home in a bucket. */
import type { HostPort } from "../../../../base/host-port.ts";
import { SettingError } from "../../../../base/settings/setting-error.ts";
import { MIN_SECRET_LENGTH } from "../../../../cluster/placement/topology.ts";
import { readClusterFiles } from "../../cluster/complete-cluster.ts";
import { refuseNoSecret } from "../../cluster/require-secret.ts";
import { secretCommand } from "../../local-shell.ts";
import type { NodeOptions } from "../../node-options.ts";
import type { JoinClusterOptions } from "../instance-api.ts";

export interface HomeInstanceOptions {
  readonly secret: string;
  readonly previousSecret: string | undefined;
  readonly clusterName: string | undefined;
  /** The parts of the peer address that the user has set. */
  readonly listen: Partial<HostPort>;
  readonly advertise: HostPort | undefined;
}

/**
 * `node` holds the validated options, with a placeholder for the tokens. Throws SettingError, or
 * RingletError SECRET_UNREADABLE.
 */
export function readHomeOptions(given: JoinClusterOptions, node: NodeOptions): HomeInstanceOptions {
  if (!node.settings.bucket) throw new SettingError("bucket", NO_BUCKET);
  if (node.settings.dataFolder || node.redisFiles !== undefined) {
    throw new SettingError(node.redisFiles === undefined ? "data" : "dir", HAS_DATA);
  }
  const cluster = readClusterFiles(node.cluster!);
  const all: Record<string, unknown> = { ...given.cluster, ...given, ...cluster };
  for (const name of OF_SEVERAL_OWNERS) {
    const value = all[name];
    if (Array.isArray(value) ? value.length !== 0 : value !== undefined) {
      throw new SettingError(name, ONE_OWNER);
    }
  }
  const secret = cluster.secret?.trim() ?? "";
  if (secret.length < MIN_SECRET_LENGTH) throw new SettingError("secret", NO_SECRET);
  refuseNoSecret(cluster);
  const hasListen = (given.dynListen ?? given.cluster?.listen) !== undefined;
  const bound = given.bind === undefined ? {} : { host: cluster.listen.host };
  const listen = hasListen ? cluster.listen : bound;
  const { previousSecret, name, advertise } = cluster;
  return { secret, previousSecret, clusterName: name, listen, advertise };
}

const OF_SEVERAL_OWNERS = [
  ...["bootstrap", "replicas", "replaceAfterMs", "machine", "peers", "join", "seeds", "slices"],
  ...["seedProvider", "distribution", "datacenter", "rack", "hash", "hashTag"],
];

const NO_BUCKET = "another bucket option is set: also set bucket (--bucket), or remove that option";
const ONE_OWNER =
  "without discover, the bucket is the data's home, and there is exactly one owner: remove this option. For several owners with the bucket as their backup, set discover";
const HAS_DATA =
  "instances without discover store their data only in the bucket, and read no local files: remove data and dir, and any redis.conf. To back a data directory up, or to import Redis's files into the bucket, run a standalone node (createNode(), or ringlet serve without a cluster secret)";
const NO_SECRET = `instances that share a bucket need a secret of at least ${MIN_SECRET_LENGTH} characters, because anyone who reaches one could otherwise read and change the data. Create it with \`${secretCommand()}\`, and give it to all instances (for ringlet serve, in RINGLET_CLUSTER_SECRET)`;
