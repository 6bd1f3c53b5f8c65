/** Maps regions to the members of their ring. Each region is a datacenter with one member. */
import { formatHostPort, type HostPort } from "../base/host-port.ts";
import type { ClusterOptions } from "../cluster/placement/cluster-options.ts";
import type { Member } from "../cluster/placement/topology.ts";
import type { RingPort } from "../cluster/ring-api.ts";
import type { RegionName } from "./places.ts";

type Members = Pick<RingPort, "topology">;

/** Links run over stubs, so the port has no meaning. */
const addressOf = (region: RegionName): HostPort => ({ host: region, port: 1 });

/** Returns the name by which RINGLET MEMBER knows a region. */
export const memberNameOf = (region: RegionName): string => formatHostPort(addressOf(region));

export const regionOf = ({ datacenter }: Member): RegionName => datacenter as RegionName;

export const memberIn = ({ topology }: Members, region: RegionName): Member | undefined =>
  topology.members.find(({ datacenter }) => datacenter === region);

export const othersIn = ({ topology }: Members): Member[] =>
  topology.members.filter((member) => member !== topology.self);

/** Returns the options of a region's member. They never depend on the list of regions. */
export function clusterOptionsOf(region: RegionName, primary: RegionName): ClusterOptions {
  const address = addressOf(region);
  const place = { datacenter: region, rack: "region", listen: address, advertise: address };
  return region === primary
    ? { ...place, tokens: "0" }
    : { ...place, tokens: [], join: [memberNameOf(primary)] };
}
