// Divides the file descriptors of a process among its connections and files.

export interface DescriptorBudget {
  /** The highest value of `maxclients`. */
  readonly clients: number;
  /** Client sockets beyond `clients`, which are in a TLS handshake or are reading their refusal. */
  readonly surplus: number;
  /** Connections to the HTTP endpoints for operators. */
  readonly operators: number;
  /** All inbound connections, including those of members. The rest is for files and the runtime. */
  readonly inbound: number;
}

/** The purposes for which the nodes of a process need descriptors. */
export interface DescriptorNeeds {
  /** True if there are links to members, backends, buckets or the peers of snapshots. */
  readonly hasLinks: boolean;
  /** True if there are HTTP endpoints for operators. */
  readonly hasOperators: boolean;
  /** The `maxclients` that the user has set, for which the reserves shrink. 0 if it is the default. */
  readonly explicitClients: number;
}

export const ALL_NEEDS: DescriptorNeeds = {
  hasLinks: true,
  hasOperators: true,
  explicitClients: 0,
};

/** Each reserve is this fraction of the limit, up to `most`. It may shrink to `least`. */
const RESERVES = {
  files: { divisor: 2, most: 64, least: 32 },
  links: { divisor: 8, most: 448, least: 16 },
  operators: { divisor: 16, most: 256, least: 8 },
  surplus: { divisor: 16, most: 256, least: 8 },
} as const;

/**
 * Returns the budget for `limit` descriptors, which may be Infinity. Up to `forwarded` clients need
 * a second descriptor, for their own connection to a backend or to another instance.
 */
export function budgetOf(limit: number, forwarded = 0, needs = ALL_NEEDS): DescriptorBudget {
  const { files, operators, surplus, sockets } = reservesOf(limit, needs);
  const inbound = limit - files.full;
  const rest = inbound - sockets.full;
  const usual = Math.max(1, rest > 2 * forwarded ? rest - forwarded : Math.floor(rest / 2));
  const wanted = needs.explicitClients;
  // A value that cannot be served anyway leaves the reserve for files whole.
  const granted = wanted <= mostClients(limit, needs) ? wanted : inbound - sockets.least;
  const clients = Math.max(usual, granted);
  if (clients <= rest)
    return { clients, surplus: surplus.full, operators: operators.full, inbound };
  const spare = Math.max(0, inbound - clients - sockets.least);
  const share = spare / Math.max(1, sockets.full - sockets.least);
  const shrunk = ({ full, least }: Reserve) => least + Math.floor((full - least) * share);
  return {
    clients,
    surplus: shrunk(surplus),
    operators: shrunk(operators),
    inbound: Math.max(inbound, clients + sockets.least),
  };
}

/** Returns the highest explicit `maxclients`, for which all reserves are at their minimum. */
export function mostClients(limit: number, needs: DescriptorNeeds): number {
  const { files, sockets } = reservesOf(limit, needs);
  return Math.max(1, limit - files.least - sockets.least);
}

/** Returns a limit whose budget has room for `clients` and the full reserves. */
export function limitFor(clients: number, forwarded: number, needs: DescriptorNeeds): number {
  const { files, sockets } = reservesOf(Number.POSITIVE_INFINITY, needs);
  return clients + Math.min(clients, forwarded) + files.full + sockets.full;
}

interface Reserve {
  readonly full: number;
  readonly least: number;
}

/** `sockets` is the sum of the reserves that the process needs for connections. */
function reservesOf(limit: number, { hasLinks, hasOperators }: DescriptorNeeds) {
  const reserve = (name: keyof typeof RESERVES): Reserve => {
    const { divisor, most, least } = RESERVES[name];
    const full = Math.min(Math.ceil(limit / divisor), most);
    return { full, least: Math.min(full, least) };
  };
  const [links, operators, surplus] = [reserve("links"), reserve("operators"), reserve("surplus")];
  const sum = (size: keyof Reserve) =>
    surplus[size] + (hasLinks ? links[size] : 0) + (hasOperators ? operators[size] : 0);
  const sockets = { full: sum("full"), least: sum("least") };
  return { files: reserve("files"), operators, surplus, sockets };
}
